import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { resumePointOf } from './initial-state.ts';
import type { Revise } from './messages.ts';
import { applyRevise } from './spec-changes.ts';
import type { RolloutStart } from './state.ts';

const STEPS = [{ partition: 2, hook: { templateName: 'errors' }, pause: {} }];
const safeguards = { backgroundHook: { templateName: 'crashes', hash: 'h' } };
const REJECTED = /^rejected: A resume does not pass a failure: use retry or skip/;

const atHook = (start: Partial<RolloutStart> = {}): RolloutScenario =>
  new RolloutScenario(STEPS, { safeguards, ...start }).reach(2);

const FAILURES: [string, (rollout: RolloutScenario) => RolloutScenario][] = [
  ['step hook', (rollout) => rollout.finishHook('Failed')],
  ['background hook', (rollout) => rollout.finishHook('Successful').finishHook('Failed', '', 'background-1')],
  ['hook of a pod', (rollout) => rollout.finishHook('Successful').block('PostInplaceHookFailed')],
];

describe.each(FAILURES)('after a failed %s', (_, fail) => {
  test.each([{}, { step: 0 }, { revision: 'lobby-new' }])('resume with %j is rejected', (input) => {
    expect(fail(atHook()).send('resume', input)).toMatch(REJECTED);
  });

  test('resume ends a pause command, and leaves the failure', () => {
    const rollout = atHook();
    rollout.send('pause');
    expect(fail(rollout).send('resume')).toMatch(/^Resumed at step 0/);
    expect(fail(rollout.reach(2)).advanceTime(2).send('resume')).toMatch(REJECTED);
  });

  test.each<[string, boolean, (startedAtMs: number) => Partial<Revise>]>([
    ['the annotation', false, () => ({ resumeToken: 'lobby-new/0' })],
    ["clearing a game workload's paused", true, () => ({ pauseLifted: true })],
    ["clearing a Deployment's paused", true, () => ({})],
    ['clearing the pause that Holdfast wrote', false, (startedAtMs) => ({ liftedPause: { step: 0, startedAtMs } })],
  ])('%s changes nothing, and the user is told', (_route, pausedByUser, edit) => {
    const { state, nowMs } = fail(atHook({ pausedByUser }));
    const warnings: string[] = [];
    const change = { pausedByUser: false, safeguards, ...edit(state.view.pause!.startedAtMs) };
    const after = applyRevise(state, change, nowMs + 2_000, (text) => warnings.push(text));
    expect([after.allowance, after.view.pause]).toEqual([state.allowance, state.view.pause]);
    expect(warnings).toEqual([expect.stringMatching(/did not resume the rollout.*use retry or skip/)]);
  });
});

test.each(FAILURES.slice(0, 2))('the run that replaces a lost one rejects resume after a failed %s', (_, fail) => {
  const resumeAt = resumePointOf(fail(atHook()).state.view);
  expect(new RolloutScenario(STEPS, { safeguards, resumeAt }).send('resume')).toMatch(REJECTED);
});

test('a refused annotation does not end the pause that follows a retry', () => {
  const annotation = { resumeToken: 'lobby-new/0' };
  const rollout = atHook().finishHook('Failed').revise(annotation).advanceTime(2);
  rollout.send('retry');
  expect(rollout.reach(2).finishHook('Successful').revise(annotation).position).toBe('0 pause paused');
});
