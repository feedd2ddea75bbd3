import { expect, test } from 'vitest';
import { decisionOf, isRolloutBehind, memoryOf, withKnownSequences } from './behind.ts';
import { applyCommand } from './commands.ts';
import { applyReached, applySent } from './events.ts';
import { createRolloutState } from './initial-state.ts';
import { ROLLOUT_VERSION, type RolloutStart, type RolloutState } from './state.ts';
import { toSteps } from './steps-hash.ts';
import type { RolloutCommand } from './types.ts';

const STARTED_MS = 100_000;
const START: RolloutStart = {
  ...{ rulesVersion: ROLLOUT_VERSION, workload: 'gamedeployment/default/lobby', number: 1 },
  ...{ fromRevision: 'r1', toRevision: 'r2', rolledBack: false, stepsHash: 'h', pausedByUser: false },
  steps: toSteps({
    updateStrategy: { canary: { steps: [{ partition: 1 }, { pause: {} }, { partition: 0 }] } },
  } as never),
  handedOverAtMs: STARTED_MS,
};

const send = (state: RolloutState) => applySent(state, state.sequence);
const begin = (nowMs: number) => withKnownSequences(createRolloutState(START, nowMs), STARTED_MS);
const reach = (state: RolloutState, nowMs: number) =>
  send(
    applyReached(state, { number: 1, sequence: state.sequence, observedGeneration: 2, partition: 1 } as never, nowMs),
  );
const command = (state: RolloutState, verb: RolloutCommand, nowMs: number) =>
  send((applyCommand(state, verb, {}, nowMs) as { state: RolloutState }).state);
const stored = (state: RolloutState, from = 'r1') => decisionOf({ from, to: 'r2' }, state);

const first = begin(STARTED_MS + 10);
const paused = reach(first, 110_000);
const aborted = command(paused, 'abort', 120_000);
const resumed = command(paused, 'resume', 120_000);

test.each([
  ['is ahead of the object', aborted, stored(paused), false],
  ['is ahead of an object that has the first allowance', paused, stored(first), false],
  ['repeats a workflow task that timed out', reach(first, 125_000), stored(paused), false],
  ['has lost an abort', paused, stored(aborted), true],
  ['has moved on without that abort', command(paused, 'resume', 200_000), stored(aborted), true],
  ['starts again from its first task', send(begin(200_000)), stored(aborted), true],
  ['has an abort that was retried since', aborted, stored(command(aborted, 'retry', 130_000)), true],
  ['has been aborted since the restore', command(paused, 'abort', 200_000), stored(resumed), false],
  [
    'would abort to a revision that is no longer stable',
    command(paused, 'abort', 200_000),
    stored(resumed, 'r3'),
    true,
  ],
])('judges a rollout that %s', (_, state, decision, expected) => {
  expect(isRolloutBehind(memoryOf(state), decision)).toBe(expected);
});
