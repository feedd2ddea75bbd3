import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../../test/support/fixtures/release.ts';
import { type Commanded, findKnownFailure } from './known-failure.ts';

const listAsking = (object: Commanded): string =>
  ['pause', 'resume', 'skip', 'retry', 'abort', 'promote'].filter((verb) => findKnownFailure(object, verb)).join(' ');

test.each([
  ['PausedByCanaryPauseStep', ''],
  ['PodsFailing', 'resume skip promote'],
  ['ProgressDeadlineExceeded', 'resume skip promote'],
  ['AReasonOfALaterVersion', 'resume skip promote'],
  ['PausedByStepBasedHook', 'skip promote'],
  ['HookFailed', 'skip promote'],
  ['GateFailed', 'skip promote'],
  ['RolloutAborted', ''],
])('a workload with the verdict %s asks before "%s"', (reason, verbs) => {
  const conditions = [{ type: 'NeedsAttention', status: 'True', reason, message: 'Broken.' }] as const;
  expect(listAsking({ kind: 'GameDeployment', status: { conditions } })).toBe(verbs);
});

const start = (fields = {}, names = ['a-1', 'b-1']) =>
  new ReleaseScenario([stageOf('a', { pause: {}, ...fields }), stageOf('b')], names).settle();
const halted = () => start().set('a-1', { state: 'Failed', cause: 'ProgressDeadlineExceeded' }).settle();
const after = (release: ReleaseScenario, verb: 'skip' | 'abort') => {
  release.send(verb);
  return release;
};
const UNTESTED = 'No pod of stage a is known to run version 2.';

test.each([
  ['is at a pause', () => start().finish(), '', undefined],
  ['is aborted', () => after(halted(), 'abort'), '', undefined],
  ['has a new version', () => halted().editSpec({ version: '3' }), '', undefined],
  [
    'has halted',
    halted,
    'skip promote',
    `A member of stage a failed, and maxFailed is 0: a-1 (ProgressDeadlineExceeded). ${UNTESTED}`,
  ],
  [
    'has skipped its only member',
    () => after(halted(), 'skip'),
    'resume skip promote',
    `Failed members in stage a: 1 of 1. ${UNTESTED}`,
  ],
  [
    'has a failure within maxFailed',
    () => start({ maxFailed: 1 }, ['a-1', 'a-2', 'b-1']).finish().set('a-2', { state: 'Failed' }).settle(),
    'resume skip promote',
    'Failed members in stage a: 1 of 2.',
  ],
  [
    'has only just been blocked',
    () => start().set('a-1', { isServing: false }).finish(),
    'skip',
    'No available pod of stage a runs version 2: none in a-1.',
  ],
  [
    'has a stuck member',
    () => start().finish().set('a-1', { trouble: 'A pod crashes' }).settle(),
    'resume skip promote',
    'Stuck at a-1: A pod crashes.',
  ],
])('a Release that %s', (_, create, verbs, message) => {
  const { release } = create();
  expect([listAsking(release), findKnownFailure(release, 'skip')?.message]).toEqual([verbs, message]);
});
