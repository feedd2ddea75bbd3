import { expect, test } from 'vitest';
import { withRecord } from '../../../core/deployment/rollout-record.ts';
import { resumePointOf } from '../../../core/rollout/initial-state.ts';
import { computeStatus } from '../../../core/workload/status/status.ts';
import { ReleaseScenario, stageOf } from '../../../test/support/fixtures/release.ts';
import { RolloutScenario } from '../../../test/support/fixtures/rollout.ts';
import { makeInput, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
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

const STEPS = [{ partition: 2, hook: { templateName: 'errors' }, pause: {} }, { pause: { durationSeconds: 600 } }];
const atHook = () => new RolloutScenario(STEPS).reach(2);

function send(rollout: RolloutScenario, ...verbs: Parameters<RolloutScenario['send']>[0][]): RolloutScenario {
  for (const verb of verbs) rollout.advanceTime(2).send(verb, { by: 'ana' });
  return rollout;
}

const afterSkip = () => send(atHook().finishHook('Failed'), 'skip').reach(2);
const toGameWorkload = ({ state: { view } }: RolloutScenario): Commanded => ({
  kind: 'GameDeployment',
  status: computeStatus(makeInput(ROLLOUT_DUE, { view })),
});

test.each([
  ['nothing else', afterSkip],
  ['an edit of its step', () => afterSkip().edit([{ ...STEPS[0], partition: 3 }, STEPS[1]!])],
  ['80 commands', () => send(afterSkip(), 'resume').reach(2), 40],
  ['the loss of the workflow', () => new RolloutScenario(STEPS, { resumeAt: resumePointOf(afterSkip().state.view) })],
])('a skipped failure is known after %s, for a Deployment too', (_, create, pauses = 0) => {
  const rollout = create();
  for (let count = 0; count < Number(pauses); count += 1) send(rollout, 'pause', 'resume');
  const conditions = withRecord([], { from: 'a', to: 'b', rolledBack: false, spec: '', last: rollout.state }, 0);
  for (const object of [toGameWorkload(rollout), { kind: 'Deployment', status: { conditions } }]) {
    expect(listAsking(object)).toBe('resume skip promote');
    expect(findKnownFailure(object, 'resume')?.message).toBe('A check failed at step 0, and ana skipped it.');
  }
});

test.each([
  ['a hook that fails during a pause command', () => send(atHook(), 'pause').finishHook('Failed'), 'skip promote'],
  ['a retried hook', () => send(atHook().finishHook('Failed'), 'retry'), ''],
  ['an abort after a skipped failure', () => send(afterSkip(), 'abort'), ''],
  ['the next attempt after a skipped failure', () => send(afterSkip(), 'abort', 'retry'), ''],
])('%s', (_, create, verbs) => {
  expect(listAsking(toGameWorkload(create()))).toBe(verbs);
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
    'has skipped a failed hook',
    () =>
      after(
        start({ hook: { templateName: 'check' } })
          .finish()
          .finishHook('Failed'),
        'skip',
      ),
    'resume skip promote',
    'The hook of stage a failed, and someone skipped it.',
  ],
  [
    'has skipped a running hook',
    () => after(start({ hook: { templateName: 'check' } }).finish(), 'skip'),
    '',
    undefined,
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
