import { describe, expect, it } from 'vitest';
import type { Condition } from '../../../crds/kubernetes.ts';
import { CONDITION_CASES } from '../../../test/support/fixtures/condition-cases.ts';
import { makeConditions, makeInput, makeView, NOW_MS, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
import { BLOCKER_REASONS } from '../../reasons.ts';
import { utf8ByteLength } from '../../util/status-message.ts';
import { SUSPEND_ANNOTATION } from '../../well-known-keys.ts';
import type { Blocker } from '../plan/types.ts';

describe('computeConditions', () => {
  it.each(CONDITION_CASES)('%s', (_name, input, ready, available, progressing, paused, degraded, stalled) => {
    const actual = Object.fromEntries(
      makeConditions(input).map(({ type, status, reason }) => [type, `${status}/${reason}`]),
    );
    expect(actual).toEqual({
      Ready: ready,
      Available: available,
      Progressing: progressing,
      Paused: paused,
      Degraded: degraded,
      ...(stalled === undefined ? {} : { Stalled: stalled }),
    });
  });

  it.each(CONDITION_CASES)('messages are single lines of at most 1 KiB: %s', (_name, input) => {
    for (const { message = '', observedGeneration } of makeConditions(input)) {
      expect(message).toMatch(/^[^\n]+[.!?…]$/);
      expect(utf8ByteLength(message)).toBeLessThanOrEqual(1024);
      expect(observedGeneration).toBe(7);
    }
  });
});

it.each([
  [0, 'The workload is scaled to zero and no rollout is open.'],
  [1, 'The pod is available and no rollout is open.'],
  [5, 'All 5 pods are available and no rollout is open.'],
])('formats the Ready message for %i available pods', (replicas, want) => {
  const input = makeInput({ resolved: { replicas }, counts: { replicas, available: replicas } });
  expect(makeConditions(input)[0]).toMatchObject({ type: 'Ready', status: 'True', message: want });
});

it.each([
  [1, 0, 'False'],
  [1, 1, 'True'],
  [0, 0, 'True'],
])('with maxUnavailable 1, %i replicas and %i available pods, Available is %s', (replicas, available, status) => {
  const input = makeInput({ resolved: { replicas, maxUnavailable: 1 }, counts: { replicas, available } });
  expect(makeConditions(input)[1]).toMatchObject({ type: 'Available', status });
});

it.each(['GateFailed', 'GateWaiting', 'PodsNotReady'] as const)('%s includes its start time', (reason) => {
  const sinceMs = Date.parse('2026-11-30T05:00:00Z');
  const input = makeInput({
    counts: { available: 2 },
    blockers: [{ reason, message: 'Pod a waits.', pod: 'a', sinceMs }],
  });
  const matching = makeConditions(input).filter((condition) => condition.reason === reason);
  const message = 'Pod a waits (since 2026-11-30T05:00:00Z).';
  expect(matching.length).toBeGreaterThan(0);
  for (const condition of matching) expect(condition.message).toBe(message);
});

it('a failing node sets Degraded, and leaves the workload Ready', () => {
  const blockers = [{ reason: 'NodeFailing', message: 'On node a.', isNotice: true } as const];
  const statuses = Object.fromEntries(
    makeConditions(makeInput({ blockers })).map(({ type, status }) => [type, status]),
  );
  expect(statuses).toMatchObject({ Ready: 'True', Degraded: 'True' });
});

it('an invalid template does not hide who holds the volume', () => {
  const trouble = { reason: 'WaitsForVolume', message: 'Pod backup mounts it.' } as const;
  const invalid = { revision: 'lobby-new', message: 'No.', sinceMs: NOW_MS };
  const input = makeInput({ blockers: [trouble] }, { invalid });
  expect(makeConditions({ ...input, plan: { ...input.plan, trouble } })).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ type: 'Stalled', reason: 'InvalidTemplate' }),
      expect.objectContaining({ type: 'Degraded', status: 'True', ...trouble }),
    ]),
  );
});

describe('the start time in a condition message', () => {
  const reasons = Object.keys(BLOCKER_REASONS).filter(
    (reason) => reason !== 'HotPatchRestarted' && reason !== 'NodeFailing',
  ) as Blocker['reason'][];

  it.each(reasons)('is the first-seen time for %s', (reason) => {
    const annotations: Record<string, string> = reason === 'Suspended' ? { [SUSPEND_ANNOTATION]: 'true' } : {};
    const blockers = [{ reason, message: 'Pod a waits.', pod: 'a' }];
    const input = makeInput({ annotations, blockers }, { since: { [reason]: NOW_MS - 60_000 } });
    const ready = makeConditions(input).find(({ type }) => type === 'Ready');
    expect(ready).toMatchObject({ reason, message: expect.stringMatching(/ \(since 2026-11-30T05:59:00Z\)\.$/) });
  });

  it('is included for an invalid template and an exceeded deadline', () => {
    const invalid = { revision: 'lobby-new', message: 'No.', sinceMs: NOW_MS - 60_000 };
    const blocked = { reason: 'ProgressDeadlineExceeded' as const, message: 'It waits', sinceMs: NOW_MS - 60_000 };
    const messages = [makeInput(ROLLOUT_DUE, { invalid }), makeInput(ROLLOUT_DUE, { view: makeView({ blocked }) })].map(
      (input) => makeConditions(input).find(({ type }) => type === 'Stalled')?.message,
    );
    const hint =
      'the rollout keeps trying: change the template, or roll back with `holdfast abort gamedeployment/lobby -n games --revision lobby-new --step 0`';
    const since = '(since 2026-11-30T05:59:00Z).';
    expect(messages).toEqual([`No ${since}`, `It waits; ${hint} ${since}`]);
  });
});

describe('lastTransitionTime', () => {
  const before = (status: 'True' | 'False'): Condition[] => [
    { type: 'Ready', status, reason: 'Old', lastTransitionTime: '2020-01-01T00:00:00Z' },
  ];

  it.each([
    ['is kept if only the reason changes', 'True' as const, '2020-01-01T00:00:00Z'],
    ['is updated when the status changes', 'False' as const, '2026-11-30T06:00:00Z'],
  ])('%s', (_name, status, want) => {
    expect(makeConditions(makeInput(), before(status))[0]).toMatchObject({ type: 'Ready', lastTransitionTime: want });
  });
});
