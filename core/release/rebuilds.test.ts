import { expect, test } from 'vitest';
import { Pool } from '../../test/model/release/pool.ts';
import { stageOf } from '../../test/support/fixtures/release.ts';
import { describePhase } from './text.ts';

const NAMES = ['a-1', 'b-1', 'b-2', 'b-3'];
const HOOK = { hook: { templateName: 'check' } };
const poolOf = (a: object, b: object = {}, unprobed: string[] = []) =>
  new Pool([stageOf('a', a), stageOf('b', b)], NAMES, unprobed);
const listPhases = ({ release }: Pool) => release.status.stages?.map(describePhase);

test('a failed canary returns, no other VM takes the image at a restart, and retry ships it', () => {
  const pool = poolOf({ ...HOOK, onFailure: 'abort' });
  const { release } = pool.commit('2').boot();
  release.finishHook('Failed');
  expect(release.message).toContain('Not ready yet: a-1');
  expect(release.send('retry')).toContain('rejected');
  pool.restart('b-2');
  expect(pool.boot().disks).toBe('1 1 1 1');
  expect(release.status.stages?.map(({ failed }) => failed)).toEqual([1, 0]);

  release.send('retry');
  pool.boot().release.finishHook('Successful');
  expect(pool.boot().boot().boot().disks).toBe('2 2 2 2');
  expect(release.message).toBe('Version 2 has passed all stages.');
});

test('a VM that is down returns first, the others in turn, and a stage that has passed stays', () => {
  const pool = poolOf({}, { onFailure: 'abort' }).commit('2').boot().boot().boot().boot('failed');
  expect(pool.disks).toBe('2 2 2 1');
  expect(pool.release.message).toContain('b-3 must be ready first. Not yet aborted: b-1, b-2');
  expect([pool.boot().disks, pool.boot().disks]).toEqual(['2 1 2 1', '2 1 1 1']);
  expect(pool.boot().release.status.abort?.delivered).toBe(true);
});

test('a stage that updates all VMs at once does not return them all at once, and skip passes one that stays down', () => {
  const pool = poolOf({}, { maxConcurrent: 3, pause: {} }).commit('2').boot().boot();
  pool.release.send('abort');
  expect(pool.boot('failed').disks).toBe('2 1 1 2');
  pool.release.send('skip');
  expect(pool.disks).toBe('2 1 1 1');
});

test('the abort of a resize leaves the root disks that earlier versions gave', () => {
  const pool = poolOf({ pause: {} }).commit('2', { image: '1', size: 2 }).boot();
  expect(pool.release.message).not.toContain('undo');
  pool.release.send('abort');
  expect(pool.release.message).toContain('revert this one in your manifests');
  expect(pool.release.sent).toEqual(['restart a-1']);
});

test('a rollback begins with the VM that is down, and an abort does not lift its limit', () => {
  const pool = poolOf({}).commit('2').boot().boot().boot().boot('failed').commit('1');
  pool.release.send('abort');
  expect(pool.disks).toBe('2 2 2 1');
});

test('retry restarts a VM whose rebuild has failed', () => {
  const { release } = poolOf({}).commit('2').boot('failed');
  expect(release.status.waiting?.[0]?.verbs).toEqual(['retry', 'skip', 'abort']);
  release.advanceTime(11).send('retry');
  expect(release.sent).toEqual(['restart a-1', 'restart a-1']);
});

test('an abort is not delivered while an earlier retry is on its way to a VM', () => {
  const { release } = poolOf({ onFailure: 'abort' }).commit('2').boot('failed').boot();
  release.deliversAtOnce = false;
  release.send('retry');
  release.send('abort');
  expect(release.status.abort?.delivered).toBeUndefined();
  release.deliver().settle().deliver().settle();
  expect([release.status.abort?.delivered, release.named('Waiting')]).toEqual([true, []]);
});

test('a new version with the aborted image waits for retry', () => {
  const pool = poolOf({ onFailure: 'abort' }).commit('2').boot('failed').boot();
  expect(pool.commit('3', { image: '2', size: 2 }).release.position).toBe('a MemberAborted');
});

test('a canary without a probe or a hook lets no image through, and stays untested after skip', () => {
  const pool = poolOf({}, {}, ['a-1']).commit('2').boot();
  expect(pool.release.position).toBe('a VersionNotRunning');
  expect(pool.release.message).toContain(
    'there is no readinessProbe on a-1, so no VM tests 2, which is an image of b-1',
  );
  pool.isWaived = true;
  pool.release.send('skip');
  expect(listPhases(pool.boot().boot().boot())).toEqual(['Passed, untested', 'Passed']);
});

test('a hook tests VMs without a probe, unless it is skipped', () => {
  const passed = poolOf(HOOK, {}, NAMES).commit('2').boot();
  passed.release.finishHook('Successful');
  passed.publish();
  expect(listPhases(passed)?.[0]).toBe('Passed');
  const skipped = poolOf(HOOK, {}, NAMES).commit('2').boot();
  skipped.isWaived = true;
  skipped.release.send('skip');
  expect(listPhases(skipped)?.[0]).toBe('Passed, untested');
});

test('a VM with a probe does not test the other image of one without', () => {
  const pool = new Pool([stageOf('a'), stageOf('b')], ['a-1', 'a-2', 'b-1'], ['a-2']);
  for (const id of pool.vms.keys()) pool.edit(id, '2', { image: id === 'a-1' ? 'web' : 'db', size: 1 });
  pool.publish().release.editSpec({ version: '2' }).settle();
  expect(pool.boot().boot().release.message).toContain('no VM tests db');
});

test('a resize of VMs without a probe completes, as untested', () => {
  const pool = poolOf({}, {}, NAMES).commit('2', { image: '1', size: 2 }).boot().boot().boot().boot();
  expect(pool.release.message).toBe('Version 2 has passed all stages. It is untested in stage a, b.');
});

test('after a second bad version, an abort returns to the image that has passed', () => {
  const pool = poolOf(HOOK).commit('2').boot();
  pool.release.finishHook('Failed');
  pool.commit('3').boot().release.send('abort');
  expect(pool.boot().disks).toBe('1 1 1 1');
});

test('a fix does not restart the last VM that serves, until skip', () => {
  const pool = new Pool([stageOf('a'), stageOf('b')], ['a-1', 'b-1']).commit('2').boot().commit('3');
  expect(pool.disks).toBe('2 2');
  expect([pool.boot('failed').disks, pool.release.position]).toEqual(['2 2', 'a MemberUnavailable']);
  expect(pool.release.message).toContain('waits for b-1 to be ready before it restarts a-1');
  expect(pool.release.send('skip')).toContain('Skipped the wait for b-1');
  expect(pool.boot().boot().disks).toBe('3 3');
});

test('a canary that crashes after its stage holds the other VMs, and its fix goes first', () => {
  const pool = poolOf({}).commit('2').boot().crash('a-1').boot();
  expect([pool.disks, pool.release.position]).toEqual(['2 2 1 1', 'b MemberUnavailable']);
  expect(pool.commit('3').boot().boot().boot().boot().disks).toBe('3 3 3 3');
});

test('a fix that keeps the image reaches a VM that is not ready after its rebuild', () => {
  const pool = poolOf({}).commit('2').boot('failed').commit('3', { image: '2', size: 2 });
  expect(pool.boot().boot().boot().boot().release.position).toBe('- ReleaseCompleted');
});

test('a rejected abort does not recommend holdfast rollback for VMs', () => {
  expect(poolOf({}).release.send('abort')).toMatch(/Nothing to abort: .* revert the commit\. /);
});

test('a hook that succeeded under 0.9.0 has tested the VMs of a paused stage', () => {
  const pool = poolOf({ ...HOOK, pause: {} }, {}, NAMES)
    .commit('2')
    .boot();
  delete pool.release.finishHook('Successful').status.stages![0]!.hookPassed;
  pool.release.send('resume');
  expect(listPhases(pool)?.[0]).toBe('Passed');
});
