import { expect, test } from 'vitest';
import { NOT_OBSERVED, type RolloutOutcome } from '../../../core/outcome/outcome.ts';
import type { RolloutView } from '../../../core/rollout/types.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import { makeView, paused } from '../../../test/support/fixtures/status.ts';
import type { RolloutReport } from '../../../workflows/rollout/query.ts';
import type { WorkloadView } from '../workload/view.ts';
import { followRollout, type RolloutObservation } from './follow.ts';
import type { RolloutLookup } from './lookup.ts';

const seen = (state: RolloutOutcome['state'], reason: string, template = 'a'): RolloutObservation => ({
  workload: { spec: { template }, status: { updateRevision: 'r2', currentStepIndex: 1 } } as unknown as WorkloadView,
  outcome: { state, reason, message: '' },
});
const MOVING = seen('progressing', 'RolloutInProgress');
const PAUSED = seen('paused', 'PausedByCanaryPauseStep');
const DONE = seen('completed', 'AllPodsAvailable');
const NO_TEMPORAL: RolloutLookup = { from: 'status', why: 'unreachable' };
const running = (view: RolloutView, toRevision = 'r2'): RolloutLookup => ({
  from: 'run',
  startedAt: '',
  report: { view, toRevision } as RolloutReport,
});

/** `timeline` maps seconds to what is read from then on. Returns the outcome and when it was reported. */
async function follow(
  timeline: Record<number, RolloutObservation | Error>,
  rollout: RolloutLookup = NO_TEMPORAL,
  revision?: string,
) {
  let nowMs = 0;
  const { outcome } = await followRollout(
    {
      async observe() {
        const [, next] = Object.entries(timeline).findLast(([second]) => Number(second) * 1000 <= nowMs)!;
        if (next instanceof Error) throw next;
        return next;
      },
      listRevisions: async () =>
        [
          { name: 'r0', outcome: 'Completed' },
          { name: 'r1', outcome: 'Superseded' },
        ] as never,
      readRollout: async () => rollout,
      onProgress: () => undefined,
      async sleep(ms) {
        nowMs += ms;
      },
      monotonicMs: () => nowMs,
    },
    60_000,
    revision,
  );
  return `${outcome.state} ${outcome.reason} after ${nowMs / 1000} s`;
}

test('ends when the rollout completes, or at the timeout', async () => {
  expect(await follow({ 0: MOVING, 9: DONE })).toBe('completed AllPodsAvailable after 9 s');
  expect(await follow({ 0: MOVING })).toBe('progressing RolloutInProgress after 60 s');
});

test('reports a pause at once if the workflow confirms it', async () => {
  const rollout = running(paused('PausedByCanaryPauseStep'));
  expect(await follow({ 0: PAUSED }, rollout)).toBe('paused PausedByCanaryPauseStep after 0 s');
});

test.each([
  ['resumed', PAUSED, running(makeView({ stepIndex: 2 }))],
  ['paused at a later step', PAUSED, running({ ...paused('PausedByCanaryPauseStep'), stepIndex: 3 })],
  ['for another revision', PAUSED, running(paused('PausedByCanaryPauseStep'), 'r1')],
  ['retried', seen('failed', 'RolloutAborted'), running(makeView())],
])('does not trust the status if the workflow is %s', async (_, stale, rollout) => {
  expect(await follow({ 0: stale, 20: DONE }, rollout)).toBe('completed AllPodsAvailable after 20 s');
  expect(await follow({ 0: stale }, rollout)).toBe('progressing NotObserved after 60 s');
});

test.each([PAUSED, seen('failed', 'GateFailed')])('without the workflow, $outcome.reason must last', async (stale) => {
  expect(await follow({ 0: stale, 5: MOVING, 9: DONE })).toBe('completed AllPodsAvailable after 9 s');
  expect(await follow({ 0: stale })).toBe(`${stale.outcome.state} ${stale.outcome.reason} after 6 s`);
});

test("does not report the completion of someone else's template", async () => {
  expect(await follow({ 0: MOVING, 2: seen('completed', 'AllPodsAvailable', 'b') })).toBe(
    'failed Superseded after 2 s',
  );
});

test('waits through an API server outage, but not for a deleted workload', async () => {
  const outage = new ApiError('connection refused', { reason: 'network', sent: false });
  expect(await follow({ 0: MOVING, 1: outage, 30: DONE })).toBe('completed AllPodsAvailable after 30 s');
  await expect(follow({ 0: MOVING, 1: new Error('There is no lobby') })).rejects.toThrow('There is no lobby');
});

test.each([
  ['is current', 'r2', 'completed AllPodsAvailable after 0 s'],
  ['is yet to come', 'r3', 'completed AllPodsAvailable after 9 s'],
  ['a revert brings back', 'r0', 'completed AllPodsAvailable after 9 s'],
  ['was superseded', 'r1', 'failed Superseded after 0 s'],
])('follows a named revision that %s', async (_, revision, want) => {
  const later = { ...DONE, workload: { ...DONE.workload, status: { updateRevision: revision } } };
  expect(await follow({ 0: DONE, 9: later }, NO_TEMPORAL, revision)).toBe(want);
});

test('follows the first contents that the controller reports, until others replace them', async () => {
  const at = (hash: string, { outcome }: RolloutObservation): RolloutObservation => {
    const contents = [{ configMap: 'rules', hash }];
    const workload = { spec: { template: {}, config: contents }, status: { config: { contents } } };
    return { workload: workload as unknown as WorkloadView, outcome };
  };
  const start = { 0: at('a', { ...DONE, outcome: NOT_OBSERVED }), 5: at('b', MOVING) };
  expect(await follow({ ...start, 9: at('b', DONE) })).toBe('completed AllPodsAvailable after 9 s');
  expect(await follow({ ...start, 9: at('c', DONE) })).toBe('failed Superseded after 9 s');
});
