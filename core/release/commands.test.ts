import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { ROLLOUT_COMMANDS } from '../rollout/types.ts';

const STAGES = [
  stageOf('a', { hook: { templateName: 'check' }, pause: {} }),
  stageOf('b', { windows: [{ start: '04:00', minutes: 60 }] }),
];

const updating = () => new ReleaseScenario(STAGES, ['a-1', 'a-2', 'b-1']).settle();
const inHook = () => updating().finishAll();
const inPause = () => inHook().finishHook('Successful');
function after(release: ReleaseScenario, ...commands: (typeof ROLLOUT_COMMANDS)[number][]) {
  for (const command of commands) expect(release.send(command)).not.toMatch(/^rejected/);
  return release;
}

/** The position after pause, resume, skip, retry, abort and promote. `-` is a rejection. */
test.each<[string, () => ReleaseScenario, string]>([
  ['updating', updating, 'a PausedByUser|-|-|-|a ReleaseAborted|a UpdatingMembers'],
  ['in the hook', inHook, 'a PausedByUser|-|a PausedByStage|-|a ReleaseAborted|b UpdatingMembers'],
  [
    'after a failed hook',
    () => inHook().finishHook('Failed'),
    'a HookFailed|-|a PausedByStage|a RunningHook|a ReleaseAborted|b UpdatingMembers',
  ],
  [
    'after a failed member',
    () => updating().set('a-1', { state: 'Failed' }).settle(),
    'a MembersFailed|-|a UpdatingMembers|a UpdatingMembers|a ReleaseAborted|a MembersFailed',
  ],
  [
    'in the pause',
    inPause,
    'a PausedByUser|b WaitingForWindow|b WaitingForWindow|-|a ReleaseAborted|b UpdatingMembers',
  ],
  ['frozen in the pause', () => after(inPause(), 'pause'), '-|a PausedByStage|-|-|a ReleaseAborted|a PausedByUser'],
  [
    'before the window',
    () => after(inPause(), 'resume'),
    'b PausedByUser|-|b UpdatingMembers|-|b ReleaseAborted|b UpdatingMembers',
  ],
  ['aborted', () => after(inPause(), 'abort'), 'a ReleaseAborted|-|-|a UpdatingMembers|-|-'],
  ['completed', () => after(inPause(), 'promote').finish(), '- ReleaseCompleted|-|-|-|-|-'],
])('%s', (_, create, expected) => {
  const results = ROLLOUT_COMMANDS.map((command) => {
    const release = create();
    return release.send(command).startsWith('rejected') ? '-' : release.position;
  });
  expect(results.join('|')).toBe(expected);
});

test('a freeze admits nothing, and outlasts the version', () => {
  const release = after(updating(), 'pause').finish().editSpec({ version: '3' }).editMember('a-2', '3').settle();
  expect([release.position, release.sent]).toEqual(['a PausedByUser', ['admit a-1']]);
  expect(after(release, 'resume').sent.at(-1)).toBe('admit a-2');
});

test('retry after an abort admits the members one by one, and runs the hook again', () => {
  const release = after(inPause(), 'abort', 'retry');
  expect(release.sent.slice(2)).toEqual(['abort a-1', 'abort a-2', 'retry a-1', 'retry a-2', 'admit a-1']);
  expect([release.finishAll().position, release.hookRuns.length]).toEqual(['a RunningHook', 2]);
});

test('retry waits for the aborts that are on their way', () => {
  const release = inPause();
  release.deliversAtOnce = false;
  expect(after(release, 'abort').send('retry')).toMatch(/^rejected: .*Not yet aborted: a-1, a-2/);
});

test('a member that retry does not help halts the release again, and can be retried again', () => {
  const release = updating().set('a-1', { state: 'Failed' }).settle();
  release.deliversAtOnce = false;
  expect(after(release, 'retry').deliver('Nothing to retry').advanceTime(6).position).toBe('a MembersFailed');
  expect(after(release, 'retry').sent).toEqual(['admit a-1', 'retry a-1', 'retry a-1']);
});

test.each([
  [{ step: 1 }, 'The release is at stage 0 (a), not at stage 1'],
  [{ version: '1' }, 'The release is of version 2, not 1'],
  [{ pod: 'p' }, 'pod does not apply to a Release: send the command to the member'],
])('%j is rejected', (input, rejection) => {
  expect(inPause().send('resume', input)).toBe(`rejected: ${rejection}`);
});

test('the log has the sender and the reason', () => {
  const release = inPause();
  release.send('resume', { reason: 'looks good', commandUid: 'uid' });
  expect(release.status.log?.find(({ reason }) => reason === 'resume')).toMatchObject({
    ...{ stage: 'a', by: 'ana', commandUid: 'uid' },
    message: 'Ended the pause of stage a (looks good)',
  });
});

test('a resume that names its version and stage is refused elsewhere, and never passes a failure', () => {
  const stages = [stageOf('a', { hook: { templateName: 'check' }, pause: {} })];
  const release = new ReleaseScenario(stages, ['a-1']).settle().finish().finishHook('Successful');
  expect(release.message).toContain(
    '`holdfast resume release/shards -n games --version 2 --stage a --waiting-for PausedByStage`',
  );
  expect(release.send('resume', { version: '2', stage: 'b' })).toContain('at stage a, not at stage b');
  release.commit('3').finish().finishHook('Failed');
  expect(release.send('resume', { version: '2', stage: 'a' })).toContain('of version 3, not 2');
  for (const input of [{}, { step: 0 }, { version: '3', stage: 'a' }])
    expect(release.send('resume', input)).toMatch(/^rejected: A resume does not pass a failure: use retry or skip/);
  expect(release.send('skip')).toContain('Skipped the hook');
});

test('resume ends a freeze, and leaves the failed member behind it', () => {
  const release = inPause();
  release.send('pause');
  release.set('a-1', { state: 'Failed', cause: 'ProgressDeadlineExceeded' }).settle();
  expect(release.send('resume')).toMatch(/^Resumed/);
  expect(release.send('resume')).toMatch(/^rejected: A resume does not pass a failure/);
  expect(release.position).toBe('a MembersFailed');
});

test("resume ends the members' current pause steps, and skip those of the whole stage", () => {
  const release = new ReleaseScenario([stageOf('a', { maxConcurrent: 2 }), stageOf('b')], ['a-1', 'a-2', 'a-3', 'b-1']);
  const pauseAt = (step: number) =>
    release.set(release.named('Updating'), { step, cause: 'PausedByCanaryPauseStep' }).settle();
  release.settle();
  pauseAt(1).send('resume');
  expect(release.members[1]?.lastCommand?.spec).toMatchObject({
    verb: 'resume',
    revision: 'r2',
    step: 1,
  });
  expect(pauseAt(3).position).toBe('a PausedByMember');
  release.send('skip');
  release.finish();
  expect(pauseAt(1).sent.at(-1)).toBe('resume a-3');
  release.finish();
  expect(pauseAt(1).position).toBe('b PausedByMember');
});

const toPause = (release: ReleaseScenario) => release.settle().finishAll().finishHook('Successful');

test.each<[string, (release: ReleaseScenario) => ReleaseScenario]>([
  ['at once', (release) => release.commit('9')],
  ['members first', (release) => release.editMember('a-1', '9', 'r9').settle().commit('9')],
  ['through another version', (release) => release.commit('8').settle().commit('9')],
])('an approval must name a version that has replaced a waiting one: %s', (_, replace) => {
  const release = toPause(replace(inPause()));
  for (const verb of ['resume', 'skip', 'promote'] as const)
    expect(release.send(verb, { stage: 'a' })).toMatch(
      new RegExp(`^rejected.*holdfast ${verb} .* --version 9 --stage a`),
    );
  expect(after(release, 'pause', 'resume').position).toBe('a PausedByStage');
  expect(release.send('resume', { version: '9' })).toMatch(/^Ended the pause/);
});

test('a bare resume works if the previous version was not waiting for approval', () => {
  for (const previous of [inHook(), after(inPause(), 'abort'), after(inPause(), 'resume')])
    expect(toPause(previous.commit('9')).send('resume')).toMatch(/^Ended the pause/);
});
