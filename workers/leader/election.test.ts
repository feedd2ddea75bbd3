import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { requestTimeoutMsOf } from '../../core/installation/lease-times.ts';
import { seededChance } from '../../test/chaos/seeded.ts';
import { LeaderElection } from './election.ts';
import type { LeaseLock, LeaseRecord } from './lease.ts';
import type { OtherReplicas } from './revision.ts';

let lease: Omit<LeaseRecord, 'revision'> & { heldBy?: string };

/** How long each write takes. */
let writeMs: number;

beforeEach(() => {
  writeMs = 0;
  vi.useFakeTimers();
  lease = { resourceVersion: '1', holder: '', seconds: 10, isWithoutTemporal: false };
});
afterEach(() => {
  vi.useRealTimers();
});

const pass = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1_000);

async function startReplica(holder: string, revision = 'old', leaseSeconds = 10) {
  const state = {
    others: 'unknown' as OtherReplicas,
    isLeader: false,
    isCutOff: false,
    losesResponses: false,
    terms: 0,
    isWatching: true,
    hasTemporal: true,
    checkedAtMs: 0,
  };
  const lock: LeaseLock = {
    async read() {
      if (state.isCutOff) throw new Error('timeout');
      if (lease.heldBy === undefined) return { ...lease, revision: undefined };
      return { ...lease, revision: lease.heldBy === revision ? 'own' : 'other' };
    },
    async write({ resourceVersion }, claim) {
      const [tookMs, timeoutMs] = [writeMs, requestTimeoutMsOf(claim.seconds)];
      if (tookMs > 0) await new Promise((resolve) => setTimeout(resolve, Math.min(tookMs, timeoutMs)));
      if (tookMs >= timeoutMs) throw new Error('timeout');
      if (resourceVersion !== lease.resourceVersion) throw new Error('conflict');
      lease = { ...claim, heldBy: revision, resourceVersion: String(Number(resourceVersion) + 1) };
      if (state.losesResponses) throw new Error('timeout');
    },
  };
  const election = new LeaderElection({
    lock,
    holder,
    leaseSeconds,
    temporal: {
      get problem() {
        return state.hasTemporal ? undefined : 'unavailable';
      },
      get unavailableForMs() {
        return state.hasTemporal ? 0 : 10_000;
      },
      wasReachableAfter: (atMs) => state.checkedAtMs > atMs,
    },
    areStoresWatching: () => state.isWatching,
    findOtherReplicas: async () => state.others,
    onLeaderChange: (isLeader) => {
      state.isLeader = isLeader;
      if (isLeader) state.terms += 1;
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

test.each([true, false])('a term knows whether it follows a step-down: %s', async (followsStepDown) => {
  const [first, second] = [await startReplica('a'), await startReplica('b')];
  const task = vi.fn(() => () => {});
  second.election.whileLeading(task);
  if (followsStepDown) await first.election.stop();
  else first.isCutOff = true;
  await pass(15);
  expect(task).toHaveBeenCalledExactlyOnceWith({ overlapMs: followsStepDown ? 0 : 7_000 });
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

test('a task that fails to start neither repeats the earlier ones nor keeps back the later ones', async () => {
  const [first, second] = [await startReplica('a'), await startReplica('b')];
  const [earlier, later] = [vi.fn(() => () => {}), vi.fn(() => () => {})];
  second.election.whileLeading(earlier);
  second.election.whileLeading(() => {
    throw new Error('a workload has no spec');
  });
  second.election.whileLeading(later);
  await first.election.stop();
  await pass(15);
  expect([earlier.mock.calls.length, later.mock.calls.length]).toEqual([1, 1]);
});

test('a leader with stale caches hands over after 30 s', async () => {
  const [first, second] = [await startReplica('a'), await startReplica('b')];
  first.isWatching = false;
  await pass(29);
  expect(first.isLeader).toBe(true);
  await pass(5);
  expect([first.isLeader, second.isLeader]).toEqual([false, true]);
});

test('a replica with stale caches leads again if nobody else does', async () => {
  const replica = await startReplica('a');
  replica.isWatching = false;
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

test('the leader keeps the Lease after an outage whose end a follower notices first', async () => {
  const [first, second] = [await startReplica('a'), await startReplica('b')];
  first.hasTemporal = second.hasTemporal = false;
  await pass(60);
  for (const replica of [second, first]) {
    Object.assign(replica, { hasTemporal: true, checkedAtMs: performance.now() });
    await pass(5);
  }
  second.checkedAtMs = performance.now();
  await pass(60);
  expect([first.isLeader, second.isLeader]).toEqual([true, false]);
});

describe('with slow writes', () => {
  test.each([3, 3.8, 5, 7.5, 9])('of %d s, one replica is elected and stays', async (seconds) => {
    writeMs = seconds * 1_000;
    const replicas = [await startReplica('a'), await startReplica('b')];
    await pass(600);
    expect(replicas.map(({ isLeader, terms }) => `${isLeader} ${terms}`)).toEqual(['true 1', 'false 0']);
  });

  test.each([
    { seconds: 3, leaseSeconds: 10, terms: 1 },
    { seconds: 5, leaseSeconds: 10, terms: 2 },
    { seconds: 5, leaseSeconds: 15, terms: 1 },
  ])('that begin during a term, the leader stays: %o', async ({ seconds, leaseSeconds, terms }) => {
    const [first, second] = [await startReplica('a', 'old', leaseSeconds), await startReplica('b')];
    writeMs = seconds * 1_000;
    await pass(600);
    expect([first.isLeader, first.terms, second.terms]).toEqual([true, terms, 0]);
  });

  test('a standby takes over', async () => {
    const [old, standby] = [await startReplica('a'), await startReplica('b', 'new')];
    old.isCutOff = true;
    writeMs = 5_000;
    await pass(60);
    expect([standby.isLeader, standby.terms]).toEqual([true, 1]);
  });

  test('failover is quick again once they end', async () => {
    writeMs = 5_000;
    const [first, second] = [await startReplica('a'), await startReplica('b')];
    await pass(60);
    writeMs = 0;
    await pass(45);
    first.isCutOff = true;
    await pass(11);
    expect([first.isLeader, second.isLeader]).toEqual([false, true]);
  });
});

test('no two replicas lead at once, whatever their durations, delays and lost responses', async () => {
  const replicas = [await startReplica('a', 'old', 60), await startReplica('b'), await startReplica('c', 'new', 20)];
  const [isRare, isHeads] = [seededChance('rare', 0.01), seededChance('coin', 0.5)];
  for (let step = 0; step < 40_000; step += 1) {
    if (isRare()) writeMs = [1_000, 3_000, 6_000].reduce((sum, ms) => sum + (isHeads() ? ms : 0), 0);
    for (const replica of replicas) {
      if (isRare()) replica.isCutOff = isHeads();
      if (isRare()) replica.losesResponses = isHeads() && isHeads();
    }
    await pass(0.25);
    if (replicas.filter(({ isLeader }) => isLeader).length > 1) expect.fail(`two leaders at step ${step}`);
  }
  expect(Math.min(...replicas.map(({ terms }) => terms))).toBeGreaterThan(5);
});

describe('with two revisions', () => {
  type Replica = Awaited<ReturnType<typeof startReplica>>;
  const rolesOf = (...replicas: Replica[]): string =>
    replicas
      .map(({ isLeader, election }) => (isLeader ? 'leader' : election.isStandby ? 'standby' : 'follower'))
      .join(' ');

  /** The old follower reads the Lease at x.9 s, which is as late as possible after an event at a whole second. */
  async function startUpgrade(): Promise<[Replica, Replica, Replica, Replica]> {
    const leader = await startReplica('a');
    await pass(0.9);
    const others = [await startReplica('b'), await startReplica('c', 'new'), await startReplica('d', 'new')] as const;
    await pass(59.1);
    expect(rolesOf(leader, ...others)).toBe('leader follower standby standby');
    return [leader, ...others];
  }

  test('the new replicas take over together, after the last old one has stopped', async () => {
    const [a, b, c, d] = await startUpgrade();
    const changes: boolean[] = [];
    d.election.onStandbyChange((isStandby) => changes.push(isStandby));
    await a.election.stop();
    await pass(60);
    expect(rolesOf(b, c, d)).toBe('leader standby standby');
    await b.election.stop();
    await pass(2);
    expect(rolesOf(c, d)).toBe('leader follower');
    expect(changes).toEqual([false]);
  });

  test('they take over at once if the pods show that no old replica is left, but not before the release', async () => {
    const [a, b, c, d] = await startUpgrade();
    c.others = 'none';
    await b.election.stop();
    await pass(60);
    expect(rolesOf(a, c, d)).toBe('leader standby standby');
    await a.election.stop();
    await pass(0.4);
    expect(rolesOf(c, d)).toBe('leader follower');
  });

  test('they wait 5 s for an old replica that hangs while its pod is ready', async () => {
    const [a, b, c, d] = await startUpgrade();
    c.others = d.others = 'some';
    b.isCutOff = true;
    await a.election.stop();
    await pass(4.9);
    expect(rolesOf(c, d)).toBe('standby standby');
    await pass(0.6);
    expect(rolesOf(c, d)).toBe('leader follower');
  });

  test('an old follower replaces a crashed leader, and the new replicas replace the last one', async () => {
    const [a, b, c, d] = await startUpgrade();
    a.isCutOff = true;
    await pass(60);
    expect(rolesOf(b, c, d)).toBe('leader standby standby');
    b.isCutOff = true;
    await pass(14);
    expect(rolesOf(c, d)).toBe('leader follower');
    a.isCutOff = b.isCutOff = false;
    await pass(1);
    expect(rolesOf(a, b, c, d)).toBe('standby standby leader follower');
  });

  test('a standby without Temporal takes over too, for outage mode', async () => {
    const [a, c] = [await startReplica('a'), await startReplica('c', 'new')];
    c.hasTemporal = false;
    await a.election.stop();
    await pass(2);
    expect(rolesOf(c)).toBe('leader');
  });

  test('a replica that starts between two old leaders stands by', async () => {
    const [a, b] = [await startReplica('a'), await startReplica('b')];
    await a.election.stop();
    const c = await startReplica('c', 'new');
    await pass(60);
    expect(rolesOf(b, c)).toBe('leader standby');
  });

  test('a restart with the same revision does not wait', async () => {
    await (await startReplica('a')).election.stop();
    expect(rolesOf(await startReplica('b'))).toBe('leader');
  });

  test('the old replicas go on after an outage of the API server', async () => {
    const replicas = await startUpgrade();
    for (const replica of replicas) replica.isCutOff = true;
    await pass(60);
    for (const replica of replicas.toReversed()) {
      replica.isCutOff = false;
      await pass(1);
    }
    expect(rolesOf(...replicas.slice(2))).toBe('standby standby');
  });

  test('the old replicas go on after the Lease was deleted', async () => {
    const replicas = await startUpgrade();
    lease = { resourceVersion: '1000', holder: '', seconds: 10, isWithoutTemporal: false };
    await pass(60);
    expect(rolesOf(...replicas.slice(2))).toBe('standby standby');
  });

  test('a standby replaces a leader without Temporal, once that has had 10 s to reconnect too', async () => {
    const [a, c] = [await startReplica('a'), await startReplica('c', 'new')];
    a.hasTemporal = c.hasTemporal = false;
    await pass(60);
    c.hasTemporal = true;
    await pass(1);
    const roles: string[] = [];
    for (let check = 0; check < 3; check += 1) {
      c.checkedAtMs = performance.now();
      await pass(5);
      roles.push(rolesOf(a, c));
    }
    expect(roles).toEqual(['leader standby', 'leader standby', 'standby leader']);
  });
});
