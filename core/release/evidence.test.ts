import { describe, expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';

const hook = { templateName: 'check' };
const [IDLE, SERVING] = [{ isServing: false }, { isServing: true }];
const twoStages = (checks = {}, names = ['a-1', 'b-1']) =>
  new ReleaseScenario([stageOf('a', checks), stageOf('b')], names);

describe('pods', () => {
  test('a stage without one blocks until skip, also after promote', () => {
    const release = twoStages().set('a-1', IDLE).settle().finish();
    release.send('promote');
    expect([release.position, release.sent]).toEqual(['a VersionNotRunning', ['admit a-1']]);
    expect(release.send('skip')).toContain('Skipped the check for pods in stage a');
    expect(release.sent.at(-1)).toBe('admit b-1');
  });

  test.each([
    ['an idle member passes if another runs its image', {}, '- ReleaseCompleted'],
    ['a member with another image does not stand in for it', { images: ['lobby:2'] }, 'a VersionNotRunning'],
    [
      'nor does one that the version leaves unchanged',
      { template: 'r1', state: 'Current', gate: undefined },
      'a VersionNotRunning',
    ],
  ] as const)('%s', (_, other: object, position) => {
    const release = twoStages({}, ['a-1', 'a-2', 'b-1']).set('a-1', IDLE).set('a-2', other);
    expect(release.settle().finishAll().position).toBe(position);
  });

  test('maxFailed does not pass a stage in which every member failed', () => {
    const release = twoStages({ maxFailed: 1 }).settle().set('a-1', { state: 'Failed' });
    expect(release.settle().position).toBe('a VersionNotRunning');
  });

  test('deleting the member that was to test an image does not pass that image', () => {
    const release = twoStages({}, ['a-1', 'a-2', 'b-1'])
      .set('a-2', { images: ['lobby:2'] })
      .settle();
    release.members.shift();
    expect(release.settle().finish().message).toContain('runs game:r2, which is an image of b-1');
  });

  test('the time without pods does not count for a pause, also during a freeze', () => {
    const release = twoStages({ pause: { duration: 60 } })
      .settle()
      .finish();
    release.send('pause');
    release.set('a-1', IDLE).settle().advanceTime(600).set('a-1', SERVING).send('resume');
    expect(release.events).toContain('ChecksInterrupted');
    expect([release.advanceTime(59).position, release.advanceTime(1).position]).toEqual([
      'a PausedByStage',
      'b UpdatingMembers',
    ]);
  });

  test.each([
    ['Successful', 'a RunningHook', 2],
    ['Failed', 'a HookFailed', 1],
  ] as const)('a hook that was %s while they were missing leads to %s', (phase, position, runs) => {
    const release = twoStages({ hook })
      .settle()
      .finish()
      .set('a-1', IDLE)
      .settle()
      .set('a-1', SERVING)
      .finishHook(phase);
    expect([release.position, release.hookRuns.length]).toEqual([position, runs]);
  });
});

describe('edits under the same version', () => {
  test('that of a later stage waits, and retry begins at the first stage', () => {
    const release = twoStages({ hook }).settle().finish().finishHook('Successful').editMember('b-1', '2').settle();
    expect([release.position, release.named('Waiting')]).toEqual(['b NewVersionNeeded', ['b-1']]);
    release.send('retry');
    expect([release.position, release.named('Waiting')]).toEqual(['a RunningHook', ['b-1']]);
    expect(release.finishHook('Successful').finish().position).toBe('- ReleaseCompleted');
  });

  test('a fix in the first stage does not pass the image that it replaced', () => {
    const release = twoStages({ hook }).settle().finish().finishHook('Failed').editMember('a-1', '2', 'fix');
    expect(release.settle().finish().position).toBe('a VersionNotRunning');
    expect(release.editMember('b-1', '2', 'fix').settle().finishHook('Successful').named('Updating')).toEqual(['b-1']);
  });

  test('nor for a member that gets that image after the stage has passed', () => {
    const release = twoStages().set('b-1', { version: '1' }).settle().editMember('a-1', '2', 'fix').settle().finish();
    expect(release.set('b-1', { version: '2' }).settle().position).toBe('a VersionNotRunning');
  });
});

test('a completed release is not ready while members wait for the next version', () => {
  const release = twoStages().settle().finishAll().editMember('b-1', '3').settle();
  expect([release.position, release.condition('Stalled')]).toEqual(['- VersionMismatch', undefined]);
});
