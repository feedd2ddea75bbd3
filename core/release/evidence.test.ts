import { describe, expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';

const hook = { templateName: 'check' };
const [IDLE, SERVING] = [{ isServing: false }, { isServing: true }];
const twoStages = (checks = {}, names = ['a-1', 'b-1']) =>
  new ReleaseScenario([stageOf('a', checks), stageOf('b')], names);

describe('a stage that was skipped', () => {
  const UNTESTED = /^No pod of stage a is known to run version 2\. The stage is paused until/;
  const FAILED = { state: 'Failed', cause: 'ProgressDeadlineExceeded' } as const;
  const atPause = (names?: string[]) => twoStages({ pause: {} }, names).settle();

  test.each([
    ['its only member failed', () => atPause().set('a-1', FAILED), 0],
    [
      'its only member lost its pods',
      () =>
        atPause()
          .finish()
          .set('a-1', { ...IDLE, isDown: true }),
      0,
    ],
    ['it has no replicas', () => atPause().set('a-1', IDLE).finish(), 1],
  ])('is untested if %s, also once the release has completed', (_, create, updated) => {
    const release = create().settle();
    release.send('skip');
    expect(release.message).toMatch(UNTESTED);
    expect(release.status.stages?.[0]).toMatchObject({ untested: true, updated });
    release.send('resume');
    expect(release.finishAll().message).toContain('It is untested in stage a');
    expect(release.status.log?.map(({ message }) => message)).toContain('Stage a has passed, untested');
    expect(release.commit('3').status.stages?.[0]?.untested).toBeUndefined();
  });

  test('is updated after all if the member recovers', () => {
    const release = atPause().set('a-1', FAILED).settle();
    release.send('skip');
    expect(release.finish(['a-1']).message).toMatch(/^Stage a is updated, and paused/);
    expect(release.status.stages?.[0]?.untested).toBeUndefined();
  });

  test('names the failed member if another runs the version', () => {
    const release = atPause(['a-1', 'a-2', 'b-1']).finish().set('a-2', FAILED).settle();
    release.send('skip');
    expect(release.message).toMatch(/^Stage a is updated except for a-2 \(ProgressDeadlineExceeded\), and paused/);
  });
});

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
