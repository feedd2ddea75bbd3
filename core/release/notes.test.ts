import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { MAX_NOTED_MEMBERS } from './member-notes.ts';
import { listReleaseNotes, startCursor } from './notes.ts';

/** Each call of the result returns the notes since the last one, as a sync does. */
function follow(scenario: ReleaseScenario): () => string[] {
  let cursor = startCursor(scenario.status, scenario.nowMs);
  return () => {
    const next = listReleaseNotes(scenario.release, scenario.input().clusters, JSON.parse(JSON.stringify(cursor)));
    cursor = next.cursor;
    return next.notes;
  };
}

test('notes each event once, although all have the same time', () => {
  const scenario = new ReleaseScenario([stageOf('a', { pause: {}, clusters: ['eu'] })], ['eu/a-1'], ['eu']);
  scenario.set('eu/a-1', { id: 'eu/gamedeployment/a-1' });
  const managedFields = [{ manager: 'flux', fieldsV1: { 'f:spec': { 'f:version': {} } } }];
  Object.assign(scenario.release.metadata, { managedFields });
  const take = follow(scenario);
  scenario.crash();
  expect(take()).toEqual(['version `2` began, set by field manager `flux`', 'version `2`: `Stage a begins`']);
  scenario.settle();
  expect(take()).toEqual([
    'member run `gamedeployment/games/a-1/rollout` in cluster `eu`, run ID `eu/gamedeployment/a-1@2`',
  ]);
  scenario.clusters.eu = { state: 'connecting' };
  expect(take()).toEqual([]);
  scenario.clusters.eu = { state: 'ready' };
  scenario.finish().send('resume');
  expect(take()).toEqual([
    'member `eu/gamedeployment/a-1` completed',
    'version `2`, PausedByStage: `Stage a is updated, and paused until someone resumes it`',
    'version `2`: `Stage a has passed`',
    expect.stringMatching(/^version `2`, ReleaseCompleted: `/),
  ]);
  expect(take()).toEqual([]);
  expect(follow(scenario.advanceTime(3600))()).toEqual([]);
});

test('names a rollout that the next version supersedes before any sync has seen its admission', () => {
  const scenario = new ReleaseScenario([stageOf('a')], ['a-1']);
  const take = follow(scenario);
  scenario.deliversAtOnce = false;
  scenario.settle();
  take();
  scenario.deliver().editMember('a-1', '3', 'r3').editSpec({ version: '3' });
  scenario.crash();
  expect(take()).toEqual([
    'member run `gamedeployment/games/a-1/rollout`, run ID `a-1@2`',
    'member `a-1` was superseded',
    'version `2` was superseded by version `3`',
    'version `3` began, set by an unknown field manager',
    'version `3`: `Stage a begins`',
  ]);
  expect(take()).toEqual([]);
});

test('says once that a member failed, and then that it was aborted or deleted', () => {
  const scenario = new ReleaseScenario([stageOf('a', { maxConcurrent: 2 })], ['a-1', 'a-2']);
  const take = follow(scenario.settle());
  take();
  scenario.set('a-1', { state: 'Failed', cause: 'ProgressDeadlineExceeded' });
  expect([take(), take()]).toEqual([['member `a-1` failed: `ProgressDeadlineExceeded`'], []]);
  scenario.set('a-1', { isAborted: true }).members.pop();
  expect(take()).toEqual(['member `a-1` was aborted', 'member `a-2` was deleted, or left the Release']);
});

test('beyond the limit, it names only members that fail', () => {
  const names = Array.from({ length: MAX_NOTED_MEMBERS + 5 }, (_, index) => `a-${index}`);
  const scenario = new ReleaseScenario([stageOf('a', { maxConcurrent: names.length })], names);
  const take = follow(scenario.settle());
  const notes = take();
  expect(notes.filter((note) => note.startsWith('member run'))).toHaveLength(MAX_NOTED_MEMBERS);
  expect(notes.at(-1)).toBe('over 50 members in version `2`: only failed ones follow');
  scenario.set('a-54', { state: 'Failed' });
  expect(take()).toEqual([expect.stringContaining('a-54/rollout'), 'member `a-54` failed']);
});

test('says that a member was aborted, although it has the next version by then', () => {
  const scenario = new ReleaseScenario([stageOf('a')], ['a-1']);
  const take = follow(scenario.settle());
  take();
  scenario.send('abort');
  scenario.editMember('a-1', '3', 'r3').editSpec({ version: '3' }).crash();
  expect(take().filter((note) => note.startsWith('member'))).toEqual(['member `a-1` was aborted']);
});
