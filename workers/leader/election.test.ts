import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { LeaderElection } from './election.ts';
import type { LeaseLock, LeaseRecord } from './lease.ts';

let lease: LeaseRecord;

beforeEach(() => {
  vi.useFakeTimers();
  lease = { resourceVersion: '1', holder: '', isWithoutTemporal: false };
});
afterEach(() => {
  vi.useRealTimers();
});

const pass = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1_000);

async function startReplica(holder: string) {
  const state = { isLeader: false, isCutOff: false, isFresh: true, hasTemporal: true, checkedAtMs: 0 };
  const lock: LeaseLock = {
    read: async () => (state.isCutOff ? Promise.reject(new Error('timeout')) : lease),
    async write({ resourceVersion }, claim) {
      if (resourceVersion !== lease.resourceVersion) throw new Error('conflict');
      lease = { ...claim, resourceVersion: String(Number(resourceVersion) + 1) };
    },
  };
  const election = new LeaderElection({
    lock,
    holder,
    temporal: {
      get problem() {
        return state.hasTemporal ? undefined : 'unavailable';
      },
      wasReachableAfter: (atMs) => state.checkedAtMs > atMs,
    },
    areStoresFresh: () => state.isFresh,
    onLeaderChange: (isLeader) => {
      state.isLeader = isLeader;
    },
    log: { info: () => {}, warn: () => {} },
  });
  await pass(0);
  return Object.assign(state, { election });
}

test('the first replica leads for as long as it renews', async () => {
  const [first, second] = [await startReplica('a'), await startReplica('b')];
  await pass(60);
  expect([first.isLeader, second.isLeader, lease.holder]).toEqual([true, false, 'a']);
});

test('a leader that cannot renew steps down before another takes over', async () => {
  const [first, second] = [await startReplica('a'), await startReplica('b')];
  first.isCutOff = true;
  await pass(8);
  expect([first.isLeader, second.isLeader]).toEqual([false, false]);
  await pass(3);
  expect([first.isLeader, second.isLeader]).toEqual([false, true]);
});

test('a leader that stops releases the Lease, and a follower that stops does not', async () => {
  const [first, second, third] = [await startReplica('a'), await startReplica('b'), await startReplica('c')];
  await third.election.stop();
  expect(lease.holder).toBe('a');
  await first.election.stop();
  await pass(1);
  expect([first.isLeader, second.isLeader]).toEqual([false, true]);
});

test('a task runs once per term, also if it is added during one', async () => {
  const replica = await startReplica('a');
  const calls: string[] = [];
  replica.election.whileLeading(() => {
    calls.push('start');
    return () => calls.push('stop');
  });
  replica.isCutOff = true;
  await pass(8);
  replica.isCutOff = false;
  await pass(10);
  expect(calls).toEqual(['start', 'stop', 'start']);
});

test('a leader with stale caches hands over after 30 s', async () => {
  const [first, second] = [await startReplica('a'), await startReplica('b')];
  first.isFresh = false;
  await pass(29);
  expect(first.isLeader).toBe(true);
  await pass(5);
  expect([first.isLeader, second.isLeader]).toEqual([false, true]);
});

test('a replica with stale caches leads again if nobody else does', async () => {
  const replica = await startReplica('a');
  replica.isFresh = false;
  await pass(35);
  expect(replica.isLeader).toBe(false);
  await pass(10);
  expect(replica.isLeader).toBe(true);
});

test('a leader without Temporal is replaced only by a replica that has reached Temporal since', async () => {
  const [first, second] = [await startReplica('a'), await startReplica('b')];
  first.hasTemporal = false;
  await pass(60);
  expect([first.isLeader, second.isLeader]).toEqual([true, false]);
  second.checkedAtMs = performance.now();
  await pass(4);
  expect([first.isLeader, second.isLeader]).toEqual([false, true]);
  await pass(60);
  expect(lease).toMatchObject({ holder: 'b', isWithoutTemporal: false });
});
