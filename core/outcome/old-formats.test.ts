import { expect, test } from 'vitest';
import { makeInput, ROLLOUT_DUE } from '../../test/support/fixtures/status.ts';
import type { RolloutView } from '../rollout/types.ts';
import { computeStatusEvents } from '../workload/status/events.ts';
import { computeStatus } from '../workload/status/status.ts';
import { withoutAttention } from './attention.ts';
import { readViewText } from './old-formats.ts';

/** From a history of 0.3.0. */
const VIEW: RolloutView = {
  ...{ number: 1, phase: 'Paused', stepIndex: 1, stepCount: 5, stepsHash: '84gbwll', movesSinceMs: 1798430900631 },
  pause: { reason: 'PausedByCanaryPauseStep', startedAtMs: 1798430904052 },
  message: `Step 1 is paused since 2026-12-28T04:08:24Z until someone resumes it; resume with holdfast resume, with temporal workflow signal -w gamedeployment/finished-1/lobby/rollout --name resume --input '{"step":1}', or with the annotation holdfast.dev/resume: lobby-hslkgcg/1`,
};

test('a view of 0.3.0 shows its whole message, and gives a complete status', () => {
  expect(readViewText(VIEW)).toEqual({ summary: VIEW.message, cause: VIEW.message });
  expect(computeStatus(makeInput(ROLLOUT_DUE, { view: VIEW })).waiting).toMatchObject([{ verbs: ['resume'] }]);
});

test.each([
  ['GateFailed', makeInput({ blockers: [{ reason: 'GateFailed', message: 'No' }] })],
  ['Suspended', makeInput({ annotations: { 'holdfast.dev/suspend': 'true' } })],
])('the verdict %s has an event, unless a status of 0.3.0 has reported its cause', (reason, input) => {
  const next = computeStatus(input);
  const old = { ...next, waiting: undefined, commands: undefined, conditions: withoutAttention(next.conditions) };
  expect(computeStatusEvents(old, next)).toEqual([]);
  expect(computeStatusEvents(computeStatus(makeInput()), next)).toMatchObject([{ reason }]);
});
