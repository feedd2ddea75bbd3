import { describe, expect, test } from 'vitest';
import { formatPlayers, MAX_SERVERS, MAX_TOTALS, type PlayerTotal } from '../../../core/outcome/player-totals.ts';
import { formatStaleStatuses, MAX_STALE_STATUSES, type StaleStatus } from '../../../core/outcome/stale-statuses.ts';
import {
  LEADER_VERSION_ANNOTATION,
  PLAYER_TOTALS_ANNOTATION,
  STALE_STATUSES_ANNOTATION,
  WITHOUT_TEMPORAL_ANNOTATION,
} from '../../../crds/api.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import type { Lease } from '../../../kubernetes/resource-types.ts';
import { iso, NOW } from '../../../test/support/fixtures/pods.ts';
import { addPlayers, addServerPlayers, findPlayers, findStaleness, judgeLeases, readFreshness } from './freshness.ts';
import { withFreshness } from './stale-row.ts';
import type { Row, Status } from './types.ts';

const anObject = (uid: string, kind = 'GameDeployment') => ({
  kind,
  metadata: { namespace: 'games', name: 'lobby', uid },
});
const LOBBY = anObject('1234abcd-0');
const HOUR_MS = 3_600_000;

/** The leader's clock is an hour slow, and that of the test is nowhere near `NOW`. */
function aLease(ageSeconds: number, annotations: object = {}, createdAtMs = 0): Lease {
  const renewedAtMs = NOW - 1000 * ageSeconds;
  const metadata = {
    ...{ name: 'holdfast', creationTimestamp: iso(createdAtMs), managedFields: [{ time: iso(renewedAtMs) }] },
    annotations: { [LEADER_VERSION_ANNOTATION]: '0.8.0 a', ...annotations },
  };
  return { metadata, spec: { holderIdentity: 'a', renewTime: iso(renewedAtMs - HOUR_MS) } };
}

const withStale = (staleStatuses: StaleStatus[]) => ({
  [STALE_STATUSES_ANNOTATION]: formatStaleStatuses(staleStatuses),
});
const contradicted = (object = LOBBY): StaleStatus => ({ reason: 'Contradicted', object });
const NO_TEMPORAL = { [WITHOUT_TEMPORAL_ANNOTATION]: 'true' };
const MANY = Array.from({ length: MAX_STALE_STATUSES + 1 }, (_, index) => contradicted(anObject(String(index))));

test.each([
  ['a leader', [aLease(2)], undefined],
  ['a takeover from a killed leader', [aLease(14)], undefined],
  ['no leader', [aLease(16)], 'NoLeader'],
  [
    'a leader with a longer Lease',
    [{ ...aLease(34), spec: { ...aLease(34).spec, leaseDurationSeconds: 30 } }],
    undefined,
  ],
  ['no Lease', [], undefined],
  ["another program's Lease", [aLease(99, { [LEADER_VERSION_ANNOTATION]: undefined })], undefined],
  ['a leader without Temporal', [aLease(2, NO_TEMPORAL)], 'TemporalUnavailable'],
  ['a stale status', [aLease(2, withStale([contradicted()]))], 'Contradicted'],
  ['a stale status without Temporal', [aLease(2, { ...NO_TEMPORAL, ...withStale([contradicted()]) })], 'Contradicted'],
  ['a stale status of another object', [aLease(2, withStale([contradicted(anObject('ffff'))]))], undefined],
  ['more stale statuses than fit', [aLease(2, withStale(MANY))], 'Contradicted'],
  ['the Lease of an earlier installation', [aLease(9_000), aLease(2, {}, HOUR_MS)], undefined],
  ["a user's own Lease", [aLease(0, NO_TEMPORAL, HOUR_MS), aLease(2)], undefined],
])('%s', (_, leases, reason) => {
  expect(findStaleness(judgeLeases(leases, NOW), LOBBY)?.reason).toBe(reason);
});

test('a plain Deployment needs no leader', () => {
  expect(findStaleness(judgeLeases([aLease(99)], NOW), anObject('1', 'Deployment'))).toBeUndefined();
});

test('a Lease that cannot be read is no error, and no proof', async () => {
  const list = () => Promise.reject(new ApiError('No', { reason: 'forbidden', sent: true }));
  expect((await readFreshness({ list } as unknown as KubernetesClient)).unknown).toContain('holdfast-lease-reader');
});

describe('a row', () => {
  const HEALTHY: Status = { tone: 'healthy', label: 'Healthy', message: 'Fine' };
  const correct = (status: Status, lease: Lease): Row =>
    withFreshness<Row>(
      { kind: 'GameDeployment', namespace: 'a', name: 'lobby', detail: '', claims: '3 free', status },
      LOBBY,
      judgeLeases([lease], NOW),
    );

  test('that is stale needs attention, and shows no counts', () => {
    expect(correct(HEALTHY, aLease(60))).toMatchObject({
      claims: undefined,
      status: { tone: 'waiting', label: 'Stale', reason: 'NoLeader', since: iso(NOW - 60_000) },
    });
  });

  test('keeps its own trouble', () => {
    const aborted: Status = { tone: 'failed', label: 'Aborted', reason: 'RolloutAborted', message: 'Aborted' };
    expect(correct(aborted, aLease(60))).toMatchObject({
      status: { ...aborted, message: expect.stringContaining('stale') },
      stale: { reason: 'NoLeader' },
    });
  });

  test('is not healthy while a pod drains for an eviction', () => {
    const { status } = correct(HEALTHY, aLease(2, withStale([{ reason: 'Draining', object: LOBBY }])));
    expect(status).toMatchObject({ tone: 'progressing', label: 'Draining' });
  });
});

describe("the players in a namespace's Lease", () => {
  const { namespace } = LOBBY.metadata;
  const aTotal = (players: number, workload = LOBBY, uids: string[] = []) =>
    ({
      workload,
      players,
      servers: { silent: 1 },
      occupied: uids.map((uid) => ({ pod: anObject(uid), players: 5 })),
    }) as PlayerTotal;
  const counting = (totals = [aTotal(7)], ageSeconds = 25, metadata = {}) => {
    const lease = aLease(ageSeconds, formatPlayers(totals));
    return { ...lease, metadata: { ...lease.metadata, namespace, ...metadata } };
  };
  const read = (leader: Lease, counts: Lease) => addPlayers(judgeLeases([leader], NOW), [counts], NOW);
  const others = Array.from({ length: MAX_TOTALS }, (_, index) => aTotal(3, anObject(String(index))));
  const malformed = { annotations: { [PLAYER_TOTALS_ANNOTATION]: '1234abcd:many:0' } };

  test.each([
    ['a leader that counts', aLease(2), counting(), 7],
    ['nobody playing', aLease(2), counting([aTotal(0)]), 0],
    ['a busy one of too many workloads', aLease(2), counting([...others, aTotal(7)]), 7],
    ['a quiet one of too many workloads', aLease(2), counting([aTotal(1), ...others]), undefined],
    ['no leader', aLease(16), counting(), undefined],
    ['a leader that fails to write them', aLease(2), counting(undefined, 61), undefined],
    ['a copy in another namespace', aLease(2), counting(undefined, 0, { namespace: 'other' }), undefined],
    ['a contradicted status', aLease(2, withStale([contradicted()])), counting(), undefined],
    ['a malformed entry', aLease(2), counting([], 0, malformed), undefined],
  ])('%s', (_, leader, counts, count) => {
    expect(findPlayers(read(leader, counts), LOBBY)).toEqual(
      count === undefined ? undefined : { count, silentServers: 1 },
    );
  });

  const busy = aTotal(5, LOBBY, ['busy']);
  const fleet = aTotal(
    5,
    LOBBY,
    Array.from({ length: MAX_SERVERS }, (_, index) => String(index)),
  );

  test.each([
    ['beside a fleet that fills the annotation', aLease(2), [fleet, busy], [5, 0]],
    ['that is left out', aLease(2), [fleet], [undefined, 0]],
    ['without a leader', aLease(16), [busy], [undefined, undefined]],
  ])('an occupied server %s, and an empty one', (_, leader, totals, counts) => {
    const servers = addServerPlayers(read(leader, counting(totals)), namespace, [
      { name: 'lobby-0', key: 'busy', state: 'occupied' },
      { name: 'lobby-1', key: 'idle', state: 'empty' },
    ]);
    expect(servers.map(({ players }) => players)).toEqual(counts);
  });
});
