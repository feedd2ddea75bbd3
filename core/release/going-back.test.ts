import { describe, expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { toSlot } from './occupied-members.ts';

const NAMES = ['a-1', 'b-1', 'b-2'];
const STAGES = [stageOf('a', { pause: {}, onFailure: 'abort' }), stageOf('b', { pause: {} })];

/** Version 1 has completed, and `passed` stages have passed version 2. */
function releaseAfter(passed: number) {
  const release = new ReleaseScenario(STAGES, NAMES).editSpec({ version: '1' });
  release.set(NAMES, { version: '1', template: 'r1', state: 'Current', gate: undefined }).settle().commit('2');
  for (let stage = 0; stage < passed; stage += 1) release.finishAll().send('resume');
  return release;
}

describe('one member under the same version', () => {
  test.each([0, 1, 2])('halts the release after %i stages, and returns', (passed) => {
    const release = releaseAfter(passed);
    release.sent.length = 0;
    release.editMember('a-1', '2', 'r1').settle().finishAll();
    expect([release.status.phase, release.sent]).toEqual(['Halted', ['admit a-1', 'confirm a-1']]);
    expect(release.message).toMatch(/taken back from a-1.*holdfast rollback release\/shards -n games --version 2/);
    for (const verb of ['resume', 'retry'] as const) expect(release.send(verb)).toContain('rejected');
    release.send('skip');
    expect(release.status.phase).not.toBe('Halted');
  });

  test.each<[string, (release: ReleaseScenario) => unknown]>([
    ['is scaled', (release) => release.set('a-1', { state: 'Pending', template: undefined })],
    ['is restarted', (release) => release.editMember('a-1', '2')],
    ['gets the next version first', (release) => release.editMember('a-1', '3')],
    ['is deleted', (release) => release.members.shift()],
    ['is read from an old cache', (release) => release.set('a-1', { template: 'r2', generation: 3 })],
  ])('keeps the release halted if it %s', (_, change) => {
    const release = releaseAfter(1).editMember('a-1', '2', 'r1').settle().finish();
    change(release);
    expect([release.settle().position, release.named('Updating')]).toEqual(['b MemberReverted', []]);
  });

  test('is not passed by a skip that was meant for a window, but by the version on that member', () => {
    const release = releaseAfter(1).editMember('a-1', '2', 'r1').settle().finish();
    expect(release.send('skip', { waitingFor: 'WaitingForWindow' })).toContain(
      'is MemberReverted, not WaitingForWindow',
    );
    expect(release.editMember('a-1', '2', 'r2').settle().finish().position).toBe('a PausedByStage');
  });

  test('returns after those of later stages', () => {
    const release = releaseAfter(2).editMember('a-1', '2', 'r1').editMember('b-1', '2', 'r1').settle();
    expect(release.named('Updating')).toEqual(['b-1']);
    expect(release.finish().named('Updating')).toEqual(['a-1']);
  });

  test('waits during a freeze', () => {
    const release = releaseAfter(2);
    release.send('pause');
    expect(release.editMember('a-1', '2', 'r1').settle().named('Waiting')).toEqual(['a-1']);
    release.send('resume', { version: '2' });
    expect([release.position, release.named('Updating')]).toEqual(['- MemberReverted', ['a-1']]);
  });

  test('keeps its change from later stages under a new name of the version too', () => {
    const release = releaseAfter(0).finish().editMember('a-1', '2', 'r1').settle().finish();
    release.set(NAMES, { version: '3' }).editSpec({ version: '3' }).settle();
    expect(release.message).toContain('taken back there, but still waits in b-1, b-2');
    expect(release.editMember('a-1', '3', 'fix').settle().finish().message).toContain(
      'game:r2, which is an image of b-1',
    );
  });

  test('stops admissions without a failure if its annotation went back too', () => {
    const release = releaseAfter(1).editMember('a-1', '1', 'r1').finish();
    expect([release.position, release.named('Waiting')]).toEqual(['b VersionMismatch', ['a-1', 'b-2']]);
  });

  test('is not admitted to the revision of a version that never passed', () => {
    const release = releaseAfter(0).commit('3').editMember('b-1', '3', 'r2').settle();
    expect([release.position, release.named('Updating')]).toEqual(['a MemberReverted', ['a-1']]);
  });
});

describe('a rollback', () => {
  test.each([
    [1, '1'],
    [2, '1'],
    [2, '3'],
  ])(
    'after %i stages, as version %s, takes the last stage first, and keeps only maxConcurrent and a freeze',
    (passed, version) => {
      const release = releaseAfter(passed).finishAll();
      const checks = { hook: { templateName: 'check' }, windows: [{ start: '04:00', minutes: 1 }] };
      release.send('pause');
      release.editSpec({ stages: STAGES.map((stage) => ({ ...stage, ...checks })) }).commit(version, 'r1');
      expect([release.status.rollback, release.named('Waiting')]).toEqual([true, NAMES]);
      release.send('resume');
      for (const name of ['b-1', 'b-2', 'a-1']) {
        expect(release.named('Updating')).toEqual([name]);
        release.finish();
      }
      expect([release.position, release.hookRuns]).toEqual(['- ReleaseCompleted', []]);
      expect(release.commit('2').status.rollback).toBeUndefined();
    },
  );

  test("skips the members' own steps, but not a pause of their owner", () => {
    const release = releaseAfter(2).commit('1', 'r1').set('b-1', { step: 0, cause: 'PausedByUser' }).settle();
    expect(release.sent.at(-1)).toBe('admit b-1');
    expect(release.set('b-1', { cause: undefined }).settle().sent.at(-1)).toBe('promote b-1');
  });

  test('runs its checks after all if a new revision arrives late', () => {
    const release = releaseAfter(2)
      .editSpec({ version: '1' })
      .editMember('b-1', '1', 'r1')
      .editMember('b-2', '1', 'r1');
    expect(release.settle().finishAll().position).toBe('a VersionMismatch');
    expect(release.editMember('a-1', '1', 'r9').settle().finish().position).toBe('a PausedByStage');
    release.send('resume');
    expect(release.position).toBe('b PausedByStage');
  });

  test('halts when it fails, whatever onFailure says', () => {
    const release = releaseAfter(1).commit('1', 'r1').finish().finish().set('a-1', { state: 'Failed' }).settle();
    expect([release.position, release.sent.at(-1)]).toEqual(['a MembersFailed', 'admit a-1']);
  });

  test('of an unfinished version returns all members of each stage at once on abort', () => {
    const release = releaseAfter(1).finishAll();
    release.send('pause');
    release.commit('1', 'r1').send('abort');
    expect(release.named('Updating')).toEqual(['b-1', 'b-2']);
    expect(release.finish().named('Updating')).toEqual(['a-1']);
    expect([release.finish().position, release.status.freeze]).toEqual(['- ReleaseCompleted', expect.anything()]);
  });

  test('that an abort has sped up goes on beside a failed member, and is held by a later pause', () => {
    const release = releaseAfter(1).finishAll().commit('1', 'r1').set('b-1', { state: 'Failed' }).settle();
    release.send('abort');
    expect([release.position, release.named('Updating')]).toEqual(['b MembersFailed', ['b-2']]);
    release.send('pause');
    expect([release.finish(['b-1', 'b-2']).position, release.named('Waiting')]).toEqual(['b PausedByUser', ['a-1']]);
  });

  test.each(['1', '3'])('as version %s keeps the first stage waiting, although its member arrives first', (version) => {
    const release = releaseAfter(2).editSpec({ version }).settle().editMember('a-1', version, 'r1').settle();
    expect([release.condition('Ready')?.reason, release.named('Updating')]).toEqual(['VersionMismatch', []]);
    release.editMember('b-1', version, 'r1').editMember('b-2', version, 'r1').settle();
    expect(release.status.stages?.map(({ phase }) => phase)).toEqual(['Pending', 'Updating']);
    const log = release.finishAll().status.log!.map(({ message }) => message);
    expect(log.slice(log.findIndex((line) => line.includes('the last stage goes first')) + 1, -1)).toEqual([
      ...['Stage b begins', 'Stage b has passed'],
      ...['Stage a begins', 'Stage a has passed'],
    ]);
  });

  test('that began at the first stage, as under 0.9.0, finishes the others from the last', () => {
    const release = new ReleaseScenario(
      ['a', 'b', 'c'].map((name) => stageOf(name)),
      [...NAMES, 'c-1'],
    );
    release.set([...NAMES, 'c-1'], { version: '1', template: 'r1', state: 'Current', gate: undefined });
    release.editSpec({ version: '1' }).settle().commit('2').finishAll().send('pause');
    const { status } = release.commit('1', 'r1').set('a-1', { state: 'Current', gate: undefined, stable: 'r1' });
    const [a, b] = status.stages!;
    Object.assign(a!, { phase: 'Passed', unchecked: true, startTime: status.startTime });
    Object.assign(b!, { phase: 'Updating', startTime: status.startTime });
    status.admitted = [toSlot(release.members[1]!)];
    delete status.freeze;
    release.sent.length = 0;
    expect(release.settle().finishAll().position).toBe('- ReleaseCompleted');
    expect(release.sent.filter((each) => each.startsWith('admit'))).toEqual(['admit c-1', 'admit b-1', 'admit b-2']);
  });

  test('is not held by a later stage that has nothing to return, and is down because of the version', () => {
    const release = releaseAfter(0).finish().editSpec({ version: '1' }).editMember('a-1', '1', 'r1');
    release.set(['b-1', 'b-2'], {
      version: '1',
      template: 'r1',
      state: 'Current',
      gate: undefined,
      isAvailable: false,
    });
    expect(release.settle().named('Updating')).toEqual(['a-1']);
  });

  test.each<[string, object]>([
    ['has failed', { version: '1', template: 'r1', state: 'Failed', gate: undefined }],
    ['has yet to get the revert', {}],
  ])('is not held by a stage that the version never reached, whose member %s', (_, fields) => {
    const release = releaseAfter(0).finish().editSpec({ version: '1' }).editMember('a-1', '1', 'r1');
    expect(release.set(['b-1', 'b-2'], fields).settle().named('Updating')).toEqual(['a-1']);
  });

  test('is held by a stage that an earlier unfinished version has reached', () => {
    const release = releaseAfter(1).finishAll().commit('3').editSpec({ version: '1' }).editMember('a-1', '1', 'r1');
    expect([release.settle().position, release.named('Waiting')]).toEqual(['b VersionMismatch', NAMES]);
  });

  test('takes a template that arrives after its annotation', () => {
    const release = releaseAfter(2)
      .editSpec({ version: '1' })
      .editMember('a-1', '1', 'r1')
      .editMember('b-1', '1', 'r1');
    release.set('b-2', { version: '1' }).settle().editMember('b-2', '1', 'r1').settle().finishAll();
    expect([release.position, release.named('Current')]).toEqual(['- ReleaseCompleted', NAMES]);
  });

  test.each(['1', '3'])('to version %s is not stopped by an abort that overtakes its members', (version) => {
    const release = releaseAfter(1).editSpec({ version });
    release.send('abort');
    expect(release.editMember('a-1', version, 'r1').settle().named('Failed')).toEqual(['b-1']);
    expect(release.set('b-1', { cause: undefined }).commit(version, 'r1').named('Updating')).toEqual(['b-1', 'b-2']);
    expect(release.finish().named('Updating')).toEqual(['a-1']);
  });

  test('leaves a VM alone that waits for an upgrade', () => {
    const release = releaseAfter(1)
      .editSpec({ version: '1' })
      .editMember('a-1', '1', 'r1')
      .editMember('b-1', '1', 'r1');
    release.set('b-2', { kind: 'ComputeNode', version: '1', template: 'r1', gate: undefined, cause: 'AgentOutdated' });
    expect([release.settle().finishAll().position, release.named('Waiting')]).toEqual(['- ReleaseCompleted', ['b-2']]);
  });

  test('returns to an edit that a user let through between two versions', () => {
    const release = releaseAfter(2).set('a-1', { template: 'fix', stable: 'fix' }).settle().commit('3').finish();
    expect(release.editSpec({ version: '2' }).editMember('a-1', '2', 'fix').settle().status.rollback).toBe(true);
  });

  test('of a completed version is stopped by abort', () => {
    const release = releaseAfter(2).commit('1', 'r1');
    release.send('abort');
    expect([release.position, release.named('Failed')]).toEqual(['b ReleaseAborted', ['b-1', 'b-2']]);
  });
});

describe('an abort of several stages', () => {
  /** A user has let b-1 go ahead. */
  function abortBoth(fields = {}) {
    const release = releaseAfter(0).editSpec({ stages: [STAGES[0]!, stageOf('b', fields)] });
    release.finish(['a-1', 'b-1']).set('b-1', { remains: 'pods' }).send('abort');
    return release;
  }

  test('takes the first one back once the second has no pod of the version', () => {
    const release = abortBoth();
    expect(release.named('Failed')).toEqual(['b-1']);
    expect(release.message).toContain('Stage b returns first. Not yet aborted: a-1');
    expect(release.set('b-1', { remains: 'matches' }).settle().named('Failed')).toEqual(['a-1', 'b-1']);
    expect(release.status.abort?.delivered).toBe(true);
  });

  test('waits for its matches too with waitForMatches, until skip', () => {
    const release = abortBoth({ waitForMatches: true }).set('b-1', { remains: 'matches' }).settle();
    expect([release.named('Failed'), release.status.commands?.verbs]).toEqual([['b-1'], ['pause', 'skip', 'retry']]);
    expect(release.send('skip', { waitingFor: 'ReleaseAborted' })).toContain('the wait for the return of stage b');
    expect(release.named('Failed')).toEqual(['a-1', 'b-1']);
    expect(release.send('skip')).toContain('rejected: The release is aborted');
  });
});

describe('a member that rolls back in a version that takes others forward', () => {
  function start() {
    const stages = [stageOf('a', { onFailure: 'abort', maxConcurrent: 2 })];
    return new ReleaseScenario(stages, ['a-1', 'a-2']).set('a-1', { isRollingBack: true }).settle();
  }
  const listAborts = ({ sent }: ReleaseScenario) => sent.filter((command) => command.startsWith('abort'));

  test('is left alone by an automatic abort', () => {
    const release = start().set('a-2', { state: 'Failed', cause: 'HookFailed' }).settle();
    expect([release.status.phase, listAborts(release)]).toEqual(['Aborted', ['abort a-2']]);
  });

  test("is aborted by a user's", () => {
    const release = start();
    release.send('abort');
    expect(listAborts(release)).toEqual(['abort a-1', 'abort a-2']);
  });
});

test('an automatic abort halts instead if a member has worlds, until a person aborts', () => {
  const release = new ReleaseScenario([stageOf('a', { onFailure: 'abort', maxConcurrent: 2 })], ['a-1', 'a-2']);
  release.set('a-1', { hasWorlds: 'any' }).settle().set('a-2', { state: 'Failed', cause: 'HookFailed' }).settle();
  expect(release.status).toMatchObject({ phase: 'Halted', membersWithWorlds: expect.stringContaining('a-1') });
  expect(release.message).toMatch(/not aborted, because worlds of \S*a-1 could go back/);
  release.send('abort');
  expect(release.sent.filter((command) => command.startsWith('abort'))).toEqual(['abort a-1', 'abort a-2']);
});
