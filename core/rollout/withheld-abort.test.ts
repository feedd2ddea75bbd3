import { expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { resumePointOf } from './initial-state.ts';
import { findPass } from './passed.ts';
import type { Safeguards, Step } from './types.ts';

const STEPS: Step[] = [{ partition: 4, hook: { templateName: 'check' }, onFailure: 'abort' }];
const AUTOMATIC: Safeguards = {
  progressDeadlineAbort: true,
  backgroundHook: { templateName: 'errors', hash: 'a', onFailure: 'abort' },
};
const safeguards = { ...AUTOMATIC, keepsWorlds: {} };
const start = () => new RolloutScenario(STEPS, { safeguards, progressDeadlineSeconds: 60 });
const PAUSED = { revision: 'lobby-new', partition: 4, paused: true };
const BACK = { revision: 'lobby-old', partition: 0, paused: false };

test.each<[string, (rollout: RolloutScenario) => RolloutScenario]>([
  ['a step hook', (rollout) => rollout.reach().finishHook('Failed')],
  ['the background hook', (rollout) => rollout.reach().finishHook('Failed', 'value 3', 'background-1')],
  ['a crash', (rollout) => rollout.crash()],
  ['the deadline', (rollout) => rollout.advanceTime(61)],
])('%s only pauses, and never lets a pod go back', (_, fail) => {
  const { state, allowance, sent } = fail(start());
  expect([allowance, state.view.phase, state.view.pause?.reason]).toEqual([PAUSED, 'Paused', 'PausedForWorlds']);
  expect(sent.map((each) => each.allowance.revision)).not.toContain('lobby-old');
});

test('the message names the worlds and the failure, and only retry and abort go on', () => {
  const rollout = start()
    .crash()
    .revise({ safeguards: { ...AUTOMATIC, keepsWorlds: { names: 'the claim data-0' } } });
  expect(rollout.state.view.message).toMatch(
    /wrote to the claim data-0\. The failure: pod lobby-a crashed.*retry.*abort/,
  );
  for (const verb of ['resume', 'skip', 'promote', 'pause'] as const) expect(rollout.send(verb)).toContain('rejected');
  rollout.send('abort', { by: 'ann' });
  expect([rollout.allowance, rollout.state.view.phase, rollout.state.view.abortedBecause]).toEqual([
    BACK,
    'Aborted',
    undefined,
  ]);
  const retried = start().crash();
  retried.send('retry');
  expect(retried.allowance).toEqual({ ...PAUSED, paused: false });
});

test('the abort goes on once no world has to be kept, and stops if one turns up', () => {
  const rollout = start().advanceTime(61).revise({ safeguards: AUTOMATIC });
  expect(rollout.allowance).toEqual(BACK);
  expect(rollout.revise({ safeguards }).allowance).toEqual(PAUSED);
});

test('a run that replaces a lost one stays paused', () => {
  const resumeAt = resumePointOf(start().crash().state.view);
  expect(new RolloutScenario(STEPS, { resumeAt }).state.view.pause?.reason).toBe('PausedForWorlds');
});

test('a member of a Release keeps its pods while a retry waits for admission', () => {
  const rollout = new RolloutScenario(STEPS, { safeguards: { ...safeguards, release: 'shards' } });
  rollout.sendFromRelease('admit');
  rollout.crash().send('retry');
  expect(rollout.state.view.pause?.reason).toBe('PausedByRelease');
  expect(rollout.sent.map((each) => each.allowance.revision)).not.toContain('lobby-old');
});

test('a revision that fails after its last step has not passed', () => {
  const rollout = new RolloutScenario([{ partition: 0 }], {
    safeguards: { progressDeadlineAbort: true, keepsWorlds: {} },
    progressDeadlineSeconds: 60,
  });
  rollout.send('promote');
  expect(findPass(rollout.state.view)).toBe('checked');
  expect(findPass(rollout.advanceTime(61).state.view)).toBeUndefined();
});
