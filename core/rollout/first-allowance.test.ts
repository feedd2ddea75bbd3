/** The workload and its rollout must agree on whether the first allowance is signaled, and on its content. */
import { expect, it } from 'vitest';
import { RolloutScenario, SCENARIO_START_MS } from '../../test/support/fixtures/rollout.ts';
import { applyReached } from './events.ts';
import { firstAllowanceOf } from './initial-state.ts';
import type { RolloutStart } from './state.ts';
import type { Step } from './types.ts';

function start(steps: Step[], changes: Partial<RolloutStart> = {}, delayMs = 300) {
  const input = { handedOverAtMs: SCENARIO_START_MS, ...changes };
  const rollout = new RolloutScenario(steps, input, SCENARIO_START_MS + delayMs);
  return { rollout, first: firstAllowanceOf({ ...rollout.state, pausedByUser: false, ...input }) };
}

it.each<[Step[]]>([[[]], [[{ partition: 3 }, { pause: {} }]]])('is handed over for the steps %j', (steps) => {
  const { rollout, first } = start(steps);
  const { sequence, allowance, view } = rollout.state;
  expect([first, rollout.sent]).toEqual([{ sequence, allowance, view }, []]);
  const next = applyReached(rollout.state, { number: rollout.state.number, sequence, partition: 0 }, rollout.nowMs);
  expect(next.sequence).toBeGreaterThan(sequence);
});

it.each<[string, Step[], Partial<RolloutStart>]>([
  ['a paused spec', [], { pausedByUser: true }],
  ['a run that replaces a lost one', [], { resumeAt: { stepIndex: 0, paused: false, aborted: false } }],
  ['a run that was restarted', [], { handedOverAtMs: undefined }],
])('is signaled for %s', (_, steps, changes) => {
  const { rollout, first } = start(steps, changes);
  expect([first, rollout.sent.length]).toEqual([undefined, 1]);
});

it('is signaled again, with a higher sequence number, by a run that starts late or was reset', () => {
  const { rollout, first } = start([], {}, 60_000);
  expect(rollout.sent).toMatchObject([{ allowance: first?.allowance }]);
  expect(rollout.sent[0]?.sequence).toBeGreaterThan(first!.sequence);
});
