/** Lost answers and crashes on a real API server, which checks what test/model/allocation assumes of it. */
import { readFileSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import { sweepIntents } from '../../../apps/client/claims/intent.ts';
import { isClaimed } from '../../../core/claims/claim.ts';
import { listClaimIds } from '../../../core/claims/matches.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import { leases, pods } from '../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aFleet, untilFleet } from '../cli/match-fleet.ts';
import { ofFleet, useAllocators } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods,leases');
const { start, listPods, holdersOf } = useAllocators(cluster);
const MATCH = ofFleet('match');
const timeout = () => new ApiError('Gateway Timeout', { reason: 'timeout', status: 504, sent: true });

beforeEach(async () => {
  await cluster.apply(aFleet('match', 27_600, { replicas: 8, fleet: { maxPods: 20 } }));
  await untilFleet(cluster, 'match', { free: 8 });
});

test.each([undefined, 'late'])('a patch that arrives after its 504 takes one server, with the ID %s', async (id) => {
  const late: (() => Promise<unknown>)[] = [];
  let patches = 0;
  await using allocator = await start((real) => ({
    async patch(...args) {
      if (patches++ > 0) return await Promise.all(late.splice(0).map((send) => send())).then(() => real.patch(...args));
      late.push(() => real.patch(...args));
      throw timeout();
    },
  }));
  const { gameServerName, metadata } = await allocator.allocate(MATCH, id);
  expect(await holdersOf('match', metadata.labels['holdfast.dev/claim'])).toEqual([gameServerName]);
  expect(patches).toBe(2);
});

test('another replica completes the claim of one that was cut off between its two writes', async () => {
  const lost: Parameters<typeof cluster.cluster.patch>[] = [];
  await using first = await start(() => ({
    patch(...args) {
      lost.push(args);
      return Promise.reject(timeout());
    },
  }));
  await using second = await start();
  expect(await first.allocate(MATCH, 'crash')).toMatchObject({ status: 503, code: 14 });
  const { gameServerName } = await second.allocate(MATCH, 'crash');
  expect(gameServerName).toBe(lost[0]![1].name);
  await expect(cluster.cluster.patch(...lost[0]!)).rejects.toMatchObject({ reason: 'conflict' });
  expect(await holdersOf('match', 'crash')).toEqual([gameServerName]);
});

test('60 callers on two replicas, each asking twice, fill 6 shared pods and leave no Lease behind', async () => {
  await cluster.apply(aFleet('rooms', 27_700, { replicas: 6, fleet: { maxPods: 6, claimsPerPod: 10 } }));
  await untilFleet(cluster, 'rooms', { free: 6 });
  await using first = await start();
  await using second = await start();
  const ids = Array.from({ length: 60 }, (_, index) => `room-${index}`);
  const ask = (turn: number) =>
    Promise.all(ids.map((id, index) => [first, second][(index + turn) % 2]!.allocate(ofFleet('rooms'), id)));
  const replies = await ask(0);
  expect(replies.map(({ status }) => status)).toEqual(ids.map(() => 200));
  expect((await ask(1)).map(({ gameServerName }) => gameServerName)).toEqual(
    replies.map(({ gameServerName }) => gameServerName),
  );
  expect((await listPods('rooms')).flatMap(listClaimIds).sort()).toEqual(ids.toSorted());

  const { namespace, cluster: client } = cluster;
  const sweep = async () => {
    const [store, { items, resourceVersion }] = [new ObjectStore<Pod>(), await client.list(pods, { namespace })];
    store.replace(items, resourceVersion);
    await sweepIntents({ client, leaseNamespace: namespace }, () => store);
    return (await client.list(leases, { namespace })).items.filter(({ spec }) => ids.includes(spec!.holderIdentity!));
  };
  expect(await sweep()).toHaveLength(60);
  await Promise.all(ids.map((id, index) => [first, second][index % 2]!.release(id)));
  expect((await listPods('rooms')).filter(isClaimed)).toEqual([]);
  expect(await sweep()).toEqual([]);
});

test("the reference's release by a patch, when repeated, leaves the next match alone", async () => {
  const reference = readFileSync(new URL('../../../docs/reference/allocator.md', import.meta.url), 'utf8');
  const patch = /```json\n(\[[^`]+)```/.exec(reference)![1]!;
  await cluster.apply(aFleet('single', 27_800, { replicas: 1, fleet: { maxPods: 1 } }));
  await using allocator = await start();
  const claim = (id: string) =>
    expect.poll(() => allocator.allocate(ofFleet('single'), id)).toMatchObject({ status: 200 });
  await claim('match-1');
  const [name] = await holdersOf('single', 'match-1');
  const claimant = `--as=system:serviceaccount:${cluster.namespace}:allocator`;
  const release = () => cluster.kubectl('patch', 'pod', name!, '--type=json', '-p', patch, claimant);
  await release();
  await claim('match-2');
  await expect(release()).rejects.toThrow('invalid');
  expect(await holdersOf('single', 'match-2')).toEqual([name]);
});
