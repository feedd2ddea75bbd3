/** Checks the rollout invariants after seeded random sequences of commands, signals, spec changes and delays. */
import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { allowanceOf } from './allowance.ts';
import { ROLLOUT_COMMANDS, type Safeguards, type Step } from './types.ts';
import { viewOf } from './view.ts';

const SEEDS = 600;
const ACTIONS_PER_SEED = 40;
const STEPS: Step[] = [
  { canaryPods: 1 },
  { partition: 4 },
  { pause: {} },
  { partition: 2, hook: { templateName: 'check' }, pause: { durationSeconds: 30 } },
  { hook: { templateName: 'last' } },
];

const SAFEGUARDS: (Safeguards | undefined)[] = [
  undefined,
  { backgroundHook: { templateName: 'errors', hash: 'a' } },
  { backgroundHook: { templateName: 'errors', hash: 'a', onFailure: 'abort' } },
  { backgroundHook: { templateName: 'latency', hash: 'b', fromStep: 1 }, progressDeadlineAbort: true },
];

/** A small seeded pseudorandom number generator. */
function createRandom(seed: number): (below: number) => number {
  let state = seed * 2_654_435_761 + 1;
  return (below) => {
    state = (Math.imul(state ^ (state >>> 15), 2_246_822_519) + 0x9e3779b9) >>> 0;
    return state % below;
  };
}

type Pick = (below: number) => number;

const ACTIONS: ((rollout: RolloutScenario, pick: Pick) => unknown)[] = [
  (rollout) => rollout.reach(0),
  (rollout) => rollout.reach(0),
  (rollout, pick) => rollout.reach(0, pick(20)),
  (rollout, pick) => rollout.send(ROLLOUT_COMMANDS[pick(ROLLOUT_COMMANDS.length)]!),
  (rollout, pick) => rollout.send('resume', { step: pick(5) }),
  (rollout, pick) => rollout.advanceTime(pick(40)),
  (rollout) => rollout.finishHook('Successful'),
  (rollout) => rollout.finishHook('Failed'),
  (rollout, pick) => rollout.revise({ pausedByUser: pick(2) === 0, pauseLifted: pick(4) === 0 }),
  (rollout, pick) => rollout.edit(STEPS.slice(0, pick(5))),
  (rollout, pick) => rollout.revise({ progressDeadlineSeconds: pick(4) === 0 ? null : 1 + pick(200) }),
  (rollout, pick) => rollout.revise({ resumeToken: `lobby-new/${pick(5)}` }),
  (rollout, pick) => rollout.block(pick(2) === 0 ? 'GateFailed' : ''),
  (rollout, pick) => rollout.revise({ safeguards: SAFEGUARDS[pick(SAFEGUARDS.length)] }),
  (rollout, pick) => rollout.finishHook(pick(4) ? 'Failed' : 'Successful', '', rollout.state.background?.hookRun),
];

function expectInvariants(rollout: RolloutScenario): void {
  const { state, sent } = rollout;
  expect(JSON.parse(JSON.stringify(state))).toEqual(state);
  expect(state.stepIndex).toBeLessThanOrEqual(state.steps.length);
  const sequences = sent.map(({ sequence }) => sequence);
  expect(sequences).toEqual([...new Set(sequences)].sort((a, b) => a - b));
  expect(sent.at(-1)?.allowance).toEqual(allowanceOf(state));
  expect(sent.at(-1)?.view).toEqual(viewOf(state));
  if (state.pause || state.hold) expect(state.allowance.paused || state.aborted !== undefined).toBe(true);
  if (state.closed) expect(rollout.result?.steps.every(({ endedAt }) => endedAt !== undefined)).toBe(true);
  if (state.closed) expect(state.reached?.partition).toBe(0);
  if (state.background?.failure) expect([state.allowance.paused, state.closed]).toEqual([true, undefined]);
  if (state.closed || state.aborted) expect(state.background?.hookRun).toBeUndefined();
  const attempts = rollout.created.map(({ stepIndex, attempt }) => `${stepIndex}/${attempt}`);
  expect(new Set(attempts).size).toBe(attempts.length);
}

describe('random simulations', () => {
  test(`the invariants hold for ${SEEDS} seeds`, () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const pick = createRandom(seed);
      const rollout = new RolloutScenario(STEPS, { progressDeadlineSeconds: 60 });
      for (let index = 0; index < ACTIONS_PER_SEED; index += 1) ACTIONS[pick(ACTIONS.length)]!(rollout, pick);
      expectInvariants(rollout);
    }
  });
});
