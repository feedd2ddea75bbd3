import { expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { rolloutLeavesApproval } from './approval.ts';
import { resumePointOf } from './initial-state.ts';
import type { RolloutCommand, Step } from './types.ts';

const STEPS: Step[] = [{ partition: 3 }, { pause: {} }, { partition: 2 }, { pause: {} }];
const revision = 'lobby-new';

const paused = (steps = STEPS) => new RolloutScenario(steps).reach(3);
const replace = ({ state }: RolloutScenario, start = {}) =>
  new RolloutScenario(STEPS, { followsUnapproved: rolloutLeavesApproval(state.view, null), ...start });
function after(rollout: RolloutScenario, command: RolloutCommand, input = {}): RolloutScenario {
  expect(rollout.send(command, input)).not.toMatch(/^rejected/);
  return rollout.advanceTime(2);
}

test.each(['resume', 'skip', 'promote'] as const)('%s must name a revision that has replaced a waiting one', (verb) => {
  const rollout = replace(paused()).reach(3);
  const command = `holdfast ${verb} gamedeployment/lobby -n default --revision lobby-new --step 1`;
  expect(rollout.send(verb)).toContain(command);
  expect(rollout.send(verb, { step: 1 })).toContain(`--name ${verb} --input '{"revision":"lobby-new","step":1}'`);
  expect(rollout.state.stepIndex).toBe(1);
  expect(after(rollout, verb, { revision }).state.stepIndex).toBeGreaterThan(1);
});

test.each<[string, boolean, () => RolloutScenario]>([
  ['was at a pause', true, paused],
  ['had replaced a waiting one', true, () => replace(paused())],
  ['was updating pods', false, () => new RolloutScenario(STEPS)],
  ['was at a timed pause', false, () => paused([{ partition: 3 }, { pause: { durationSeconds: 60 } }])],
  [
    'had failed',
    false,
    () =>
      paused([{ partition: 3 }, { hook: { templateName: 'a' } }])
        .reach(3)
        .finishHook('Failed'),
  ],
  ['was aborted', false, () => after(replace(paused()).reach(3), 'abort')],
  ['was approved by name', false, () => after(replace(paused()).reach(3), 'promote', { revision })],
])('if the predecessor %s, a bare resume is refused: %s', (_, isRefused, create) => {
  const rollout = replace(create()).reach(3);
  for (const step of [1, 3]) {
    expect(rollout.state).toMatchObject({ stepIndex: step, part: 'pause' });
    expect(rollout.send('resume').startsWith('rejected')).toBe(isRefused);
    if (isRefused) rollout.send('resume', { revision });
    rollout.advanceTime(2).reach(2);
  }
});

test('a run that replaces a lost one refuses it too', () => {
  const resumeAt = resumePointOf(replace(paused()).reach(3).state.view);
  expect(new RolloutScenario(STEPS, { resumeAt }).send('resume')).toContain('an approval must name it');
});

test('the annotation names the revision, and clearing paused does not', () => {
  const rollout = replace(paused()).reach(3);
  expect(rollout.revise({ pauseLifted: true }).state.stepIndex).toBe(1);
  expect(rollout.state.notices.at(-1)?.text).toContain('--revision lobby-new --step 1');
  expect(rollout.revise({ resumeToken: 'lobby-new/1' }).state.stepIndex).toBe(2);
});

test('a rollback has no pause to pass', () => {
  expect(after(replace(paused(), { rolledBack: true }), 'pause').send('resume')).toMatch(/^Resumed/);
});
