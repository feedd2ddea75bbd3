import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';

const OCCUPIED = { waitsForPlayers: true };
const EMPTY = { waitsForPlayers: false };

const isles = (maxConcurrent = 1) => new ReleaseScenario([stageOf('a', { maxConcurrent })], ['a-1', 'a-2', 'a-3']);
/** The first member is admitted, and nothing else has been sent. */
function admitted() {
  const release = isles().settle();
  release.sent.length = 0;
  return release;
}

test('empty members go first, and then the Release says whose players it waits for', () => {
  const release = isles().set('a-1', OCCUPIED).settle();
  expect(release.message).toMatch(/^Stage a is updating a-2, and waits for the players of a-1/);
  release.finish().finish();
  expect(release.sent).toEqual(['admit a-2', 'admit a-3', 'admit a-1']);
  expect([release.position, release.status.phase]).toEqual(['a WaitingForPlayers', 'Progressing']);
  expect(release.message).toMatch(/^Stage a waits for the players of a-1/);
  expect(release.set('a-1', EMPTY).finish().position).toBe('- ReleaseCompleted');
});

test('a member that gets a player after its admission gives way, and then leads those that have not begun', () => {
  const release = admitted().set('a-1', OCCUPIED).settle();
  expect(release.sent).toEqual(['withdraw a-1', 'admit a-2']);
  release.set('a-1', EMPTY).settle();
  expect(release.named('Updating')).toEqual(['a-2']);
  expect(release.finish().named('Updating')).toEqual(['a-1']);
});

test('a member keeps its turn while all others are occupied too, and gives way to the first that empties', () => {
  const release = admitted().set(['a-1', 'a-2', 'a-3'], OCCUPIED).settle();
  expect(release.sent).toEqual([]);
  expect(release.set('a-3', EMPTY).settle().sent).toEqual(['withdraw a-1', 'admit a-3']);
});

test('a member whose player leaves during the withdrawal keeps its slot', () => {
  const release = admitted();
  release.deliversAtOnce = false;
  release.set('a-1', OCCUPIED).settle().set('a-1', EMPTY).deliver().settle().deliver();
  expect([release.sent, release.named('Updating')]).toEqual([['withdraw a-1', 'admit a-1'], ['a-1']]);
});

test('a member that gets its canary during the withdrawal keeps its slot', () => {
  const release = admitted();
  release.deliversAtOnce = false;
  release.set('a-1', { ...OCCUPIED, step: 0 }).settle();
  release.set('a-1', { hasUpdatedPods: true }).deliver().settle();
  expect(release.sent).toEqual(['withdraw a-1', 'admit a-1']);
});

test('a cache that still shows the wait before the admission frees no slot', () => {
  const release = isles().set(['a-1', 'a-2', 'a-3'], OCCUPIED);
  const [stale] = release.members;
  release.settle().deliversAtOnce = false;
  release.set('a-2', EMPTY).settle().sync(release.members.with(0, stale!));
  expect(release.sent).toEqual(['admit a-1', 'withdraw a-1']);
});

test('a withdrawal that is rejected frees no slot, and blocks nothing', () => {
  const release = admitted();
  release.deliversAtOnce = false;
  release.set('a-1', OCCUPIED).settle().deliver('refused').settle();
  expect([release.sent, release.position]).toEqual([['withdraw a-1'], 'a WaitingForPlayers']);
});

test('updated pods keep the slot until they have passed the canary steps of their member', () => {
  const release = admitted()
    .set('a-1', { ...OCCUPIED, hasUpdatedPods: true, step: 1 })
    .settle();
  expect(release.sent).toEqual([]);
  expect(release.set('a-1', { step: undefined }).settle().sent).toEqual(['withdraw a-1', 'admit a-2']);
});

test('a member that has recovered from a failure gives way too', () => {
  const release = admitted().set('a-1', { state: 'Failed' }).settle();
  expect(release.set('a-1', { ...OCCUPIED, state: 'Updating' }).settle().sent).toEqual(['withdraw a-1', 'admit a-2']);
});

test('no more admissions are withdrawn than members can use', () => {
  const release = isles(2).settle().set(['a-1', 'a-2'], OCCUPIED).settle();
  expect(release.named('Updating')).toEqual(['a-2', 'a-3']);
});
