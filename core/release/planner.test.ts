import { describe, expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { planRelease } from './planner.ts';

const hook = { templateName: 'check' };
const CURRENT = { state: 'Current', gate: undefined } as const;
const STALLED = { state: 'Failed', cause: 'ProgressDeadlineExceeded' } as const;
const ring = (name: string, count: number) => Array.from({ length: count }, (_, index) => `${name}-${index + 1}`);

describe('stages', () => {
  test('members are updated, checked and confirmed before the next stage begins', () => {
    const stages = [stageOf('a', { hook, pause: { duration: '1m' } }), stageOf('b')];
    const release = new ReleaseScenario(stages, ['b-1', 'a-10', 'a-2']).settle();
    expect([release.sent, release.finish().sent.at(-1)]).toEqual([['admit a-2', 'admit a-10'], 'admit a-10']);
    expect(release.finish().position).toBe('a RunningHook');
    expect(release.hookRuns[0]?.spec.args).toContainEqual({ name: 'StageName', value: 'a' });
    expect(release.finishHook('Successful').advanceTime(59).position).toBe('a PausedByStage');
    expect(release.advanceTime(1).sent.slice(2)).toEqual(['confirm a-2', 'confirm a-10', 'admit b-1']);
    expect([release.finish().position, release.condition('Ready')?.status]).toEqual(['- ReleaseCompleted', 'True']);
    expect(release.events.join(' ')).toBe(
      'ReleaseStarted StageStarted PausedByStage StagePassed StageStarted StagePassed ReleaseCompleted',
    );
  });

  test.each([
    [undefined, 1],
    [3, 3],
    ['10%', 2],
    ['100%', 11],
  ])('maxConcurrent %s of 11 is %i', (maxConcurrent, count) => {
    const release = new ReleaseScenario([stageOf('a', { maxConcurrent })], ring('a', 11)).settle();
    expect(release.named('Updating')).toEqual(ring('a', count));
  });

  test('an admission on its way keeps its slot from a member that arrives later', () => {
    const release = new ReleaseScenario([stageOf('a')], ring('a', 2)).set('a-1', { ...CURRENT, version: '1' });
    release.deliversAtOnce = false;
    expect(release.settle().editMember('a-1', '2').advanceTime(5).sent).toEqual(['admit a-2']);
  });

  test('a member whose rollout has yet to report its gate keeps its turn', () => {
    const release = new ReleaseScenario([stageOf('a')], ring('a', 2)).set('a-1', { state: 'Pending', gate: undefined });
    expect([release.settle().position, release.sent]).toEqual(['a UpdatingMembers', []]);
    expect(release.editMember('a-1', '2').settle().sent).toEqual(['admit a-1']);
  });

  test('a member that a user has let go counts against maxConcurrent', () => {
    const release = new ReleaseScenario([stageOf('a')], ring('a', 2)).set('a-2', { state: 'Updating', gate: 'Passed' });
    expect(release.settle().sent).toEqual([]);
  });

  test('a member that is created again does not inherit its slot', () => {
    const release = new ReleaseScenario([stageOf('a')], ring('a', 2)).settle();
    expect(
      release
        .set('a-1', { ...CURRENT, uid: 'new', generation: 1 })
        .settle()
        .sent.at(-1),
    ).toBe('admit a-2');
  });

  test("a member's own pause pauses the release once nothing else is updating", () => {
    const release = new ReleaseScenario([stageOf('a', { maxConcurrent: 2 })], ring('a', 2)).settle();
    expect(release.set('a-1', { cause: 'PausedByCanaryPauseStep' }).settle().position).toBe('a UpdatingMembers');
    expect([release.finish(['a-2']).position, release.events.at(-1)]).toEqual(['a PausedByMember', 'PausedByMember']);
  });

  test('Commands go out in batches', () => {
    const release = new ReleaseScenario([stageOf('a', { maxConcurrent: '100%' })], ring('a', 120));
    release.deliversAtOnce = false;
    expect([release.settle().sent.length, release.deliver().settle().sent.length]).toEqual([50, 100]);
  });

  test('a version that changes no member completes without hooks and pauses', () => {
    const release = new ReleaseScenario([stageOf('a', { hook, pause: {} }), stageOf('b')], ['a-1', 'b-1']);
    release.set(['a-1', 'b-1'], { ...CURRENT, template: 'r1' });
    expect(release.set('b-1', { state: 'Pending' }).settle().position).toBe('a UpdatingMembers');
    expect([release.set('b-1', CURRENT).settle().position, release.hookRuns]).toEqual(['- ReleaseCompleted', []]);
  });

  test('an unchanged stage still runs its checks if a later one changes', () => {
    const release = new ReleaseScenario([stageOf('a', { pause: {} }), stageOf('b')], ['a-1', 'b-1']);
    expect(release.set('a-1', CURRENT).settle().position).toBe('a PausedByStage');
  });

  test('a member that is unavailable at the end of the pause keeps the stage open', () => {
    const release = new ReleaseScenario([stageOf('a', { pause: { duration: 5 } })], ['a-1']).settle().finish();
    expect(release.set('a-1', { isAvailable: false }).advanceTime(5).position).toBe('a MemberUnavailable');
    expect(release.sent).toEqual(['admit a-1']);
  });
});

describe('windows', () => {
  const windows = [{ start: '04:00', minutes: 60 }];

  test('members are admitted only inside, and may finish outside', () => {
    const release = new ReleaseScenario([stageOf('a', { windows })], ring('a', 2)).settle();
    expect([release.position, release.sent]).toEqual(['a WaitingForWindow', []]);
    expect(release.advanceTime(4 * 3600).sent).toEqual(['admit a-1']);
    expect(release.advanceTime(3600).finish().status.stages?.[0]?.nextWindowTime).toBe('2026-01-02T04:00:00Z');
    expect(release.sent).toEqual(['admit a-1']);
  });

  test('an admission expires with its window', () => {
    const release = new ReleaseScenario([stageOf('a', { windows })], ['a-1']);
    release.nowMs += 5 * 3_600_000 - 2_000;
    expect(planRelease(release.input()).commands[0]?.spec.notAfter).toBe('2026-01-01T05:00:00Z');
  });

  test('the wait names a member that was forgotten, and does not change with time', () => {
    const release = new ReleaseScenario([stageOf('a', { windows })], ring('a', 2)).set('a-2', { version: '1' });
    expect(release.settle().message).toContain('a-2 (it has "1")');
    release.nowMs += 3_600_000;
    expect(release.sync()).toBe(false);
  });
});

describe('failures', () => {
  test('a failed member halts admissions until it recovers', () => {
    const release = new ReleaseScenario([stageOf('a')], ring('a', 2)).settle().set('a-1', STALLED).settle();
    expect([release.position, release.condition('Stalled')?.status]).toEqual(['a MembersFailed', 'True']);
    expect(release.set('a-1', { state: 'Pending', hadFailed: true }).settle().sent).toEqual(['admit a-1']);
    expect(release.set('a-1', { hadFailed: false }).finish(['a-1']).sent.at(-1)).toBe('admit a-2');
  });

  test('failures within maxFailed are passed, named, and confirmed if they recover', () => {
    const release = new ReleaseScenario([stageOf('a', { maxFailed: '50%' })], ring('a', 3)).settle();
    expect(release.set('a-1', STALLED).settle().finishAll().message).toMatch(/passed all stages.*a-1 \(ProgressD/);
    expect(release.finish(['a-1']).sent.at(-1)).toBe('confirm a-1');
  });

  test('onFailure: abort undoes its own stage only', () => {
    const stages = [stageOf('a'), stageOf('b', { hook, onFailure: 'abort' }), stageOf('c')];
    const release = new ReleaseScenario(stages, ['a-1', 'b-1', 'b-2', 'c-1']).settle().finishAll().finishHook('Failed');
    expect([release.named('Failed'), release.named('Waiting')]).toEqual([['b-1', 'b-2'], ['c-1']]);
    expect(release.message).toMatch(/aborted in stage b.*failed: value 3 \(HookRun \S+ is Failed\)/);
    expect(release.events.filter((reason) => /Fail|Abort/.test(reason))).toEqual(['ReleaseAborted']);
  });

  test('an abort does not hit the next edit, and the next version does not inherit the failure', () => {
    const release = new ReleaseScenario([stageOf('a', { onFailure: 'abort' })], ring('a', 2)).settle();
    release.set('a-1', STALLED).settle().editMember('a-1', '2').settle();
    expect(release.named('Waiting')).toEqual(['a-1']);
    expect(release.editSpec({ version: '3' }).settle().position).toBe('a VersionMismatch');
    expect(release.editMember('a-1', '3').editMember('a-2', '3').settle().finishAll().position).toMatch(/Completed/);
  });

  test('a template that the last version aborted blocks the next one, and does not abort it', () => {
    const release = new ReleaseScenario([stageOf('a', { onFailure: 'abort' })], ring('a', 2)).settle();
    release.set('a-1', STALLED).settle().editSpec({ version: '3' }).set('a-1', { version: '3' }).editMember('a-2', '3');
    expect([release.settle().finish().position, release.named('Updated')]).toEqual(['a MemberAborted', ['a-2']]);
    release.send('retry');
    expect(release.finish().position).toBe('- ReleaseCompleted');
  });

  test('an abort also undoes the stage in which the last version was superseded', () => {
    const release = new ReleaseScenario([stageOf('a'), stageOf('b'), stageOf('c')], ['a-1', 'b-1', 'c-1']);
    release.settle().finish().editSpec({ version: '3' });
    for (const id of ['a-1', 'b-1', 'c-1']) release.editMember(id, '3');
    release.settle().send('abort');
    expect(release.named('Failed')).toEqual(['a-1', 'b-1']);
  });

  test('a later stage is still watched while an earlier one runs again', () => {
    const stages = [stageOf('a', { pause: {} }), stageOf('b', { onFailure: 'abort' })];
    const release = new ReleaseScenario(stages, ['a-1', 'b-1']).settle().finish();
    release.send('resume');
    release.editMember('a-1', '2').settle().set('b-1', STALLED).settle();
    expect(release.message).toMatch(/aborted.*member of stage b failed/);
  });

  test('a member that crashes now and then during the pause does not pass, and fails in the end', () => {
    const stages = [stageOf('a', { pause: { duration: 60 }, onFailure: 'abort' })];
    const release = new ReleaseScenario(stages, ['a-1']).settle().finish();
    for (let round = 0; round < 13; round += 1) {
      release.set('a-1', { isDown: true, isAvailable: false }).settle().advanceTime(40);
      release.set('a-1', { isDown: false, isAvailable: true }).settle().advanceTime(10);
    }
    expect([release.sent, release.position]).toEqual([['admit a-1', 'abort a-1'], 'a ReleaseAborted']);
  });

  test('a member whose pod was replaced passes once it has been up for a minute', () => {
    const release = new ReleaseScenario([stageOf('a', { pause: { duration: 10 } })], ['a-1']).settle().finish();
    release.set('a-1', { isDown: true }).settle().set('a-1', { isDown: false }).settle();
    expect(release.advanceTime(59).message).toContain('a-1 (it lost all its pods)');
    expect(release.advanceTime(1).position).toBe('- ReleaseCompleted');
  });

  test('a cluster without a controller does not keep an abort from the others', () => {
    const names = [...ring('eu/a', 60), 'us/a-99'];
    const release = new ReleaseScenario([stageOf('a', { clusters: ['eu', 'us'] })], names, ['eu', 'us']);
    release.deliversAtOnce = false;
    release.send('abort');
    expect(release.sent).toContain('abort us/a-99');
  });

  test('a confirmation that keeps failing can be skipped, and then blocks no other stage', () => {
    const release = new ReleaseScenario([stageOf('a'), stageOf('b')], ['a-1', 'b-1']).settle();
    release.deliversAtOnce = false;
    expect(release.finish().deliver('refused').settle().position).toBe('a CommandFailed');
    release.send('skip');
    expect([release.position, release.message]).toEqual(['b UpdatingMembers', expect.stringContaining('refused')]);
  });

  test('a retry that gets no answer ends', () => {
    const release = new ReleaseScenario([stageOf('a')], ['a-1']).settle().set('a-1', STALLED).settle();
    release.deliversAtOnce = false;
    release.send('retry');
    expect(release.advanceTime(70).position).toBe('a MembersFailed');
  });

  test('an abort reaches a cluster that was unreachable', () => {
    const release = new ReleaseScenario([stageOf('a', { clusters: ['eu'] })], ['eu/a-1'], ['eu']).settle();
    release.clusters.eu = { state: 'failed', reason: 'ClusterUnreachable', message: 'no answer' };
    expect(release.send('abort')).toContain('Not yet aborted: cluster eu');
    release.clusters.eu = { state: 'ready' };
    expect(release.settle().named('Failed')).toEqual(['eu/a-1']);
  });

  test.each([
    [
      'is rejected',
      (release: ReleaseScenario) => release.deliver('The policy is missing').settle(),
      'policy is missing',
    ],
    ['gets no answer', (release: ReleaseScenario) => release.advanceTime(60), 'no controller has answered'],
  ])('a Command that %s is named and sent again', (_, fail, cause) => {
    const release = new ReleaseScenario([stageOf('a')], ring('a', 2));
    release.deliversAtOnce = false;
    expect(fail(release.settle()).message).toMatch(new RegExp(`admit for a-1 failed: .*${cause}`));
    expect([release.advanceTime(10).sent, release.position]).toEqual([['admit a-1', 'admit a-1'], 'a CommandFailed']);
    expect(release.deliver().settle().position).toBe('a UpdatingMembers');
  });
});

describe('edits', () => {
  const stages = [stageOf('a', { hook }), stageOf('b', { pause: {} }), stageOf('c')];
  const inSecondPause = () =>
    new ReleaseScenario(stages, ['a-1', 'b-1', 'c-1']).settle().finish().finishHook('Successful').finish();

  test('a new version starts at the first stage', () => {
    const release = inSecondPause().editSpec({ version: '3' }).editMember('c-1', '3').settle();
    expect([release.position, release.named('Updating')]).toEqual(['a VersionMismatch', []]);
    expect(release.status.history).toMatchObject([{ version: '2', outcome: 'Superseded' }]);
  });

  test('a member that gets the next version first does not disturb the release', () => {
    expect(inSecondPause().editMember('a-1', '3').settle().position).toBe('b PausedByStage');
  });

  test('an edit without a new version runs the stage and its hook again', () => {
    const release = inSecondPause().editMember('a-1', '2').settle().finish();
    expect([release.position, release.hookRuns.length]).toEqual(['a RunningHook', 2]);
    expect(release.finishHook('Successful').position).toBe('b PausedByStage');
  });

  test('a superseded HookRun is terminated', () => {
    const release = new ReleaseScenario([stageOf('a', { hook })], ['a-1']).settle().finish();
    expect(release.editMember('a-1', '2').settle().hookRuns[0]?.spec.terminate).toBe(true);
  });

  test('after completion, an edit waits and is named', () => {
    const release = new ReleaseScenario([stageOf('a')], ['a-1']).settle().finish().editMember('a-1', '2').settle();
    expect([release.position, release.named('Waiting')]).toEqual(['- NewVersionNeeded', ['a-1']]);
    expect(release.message).toMatch(/since then wait: a-1.*holdfast retry release\/shards -n games/);
    expect(
      release
        .set('a-1', CURRENT)
        .settle()
        .events.filter((reason) => reason === 'ReleaseCompleted'),
    ).toHaveLength(1);
  });
});
