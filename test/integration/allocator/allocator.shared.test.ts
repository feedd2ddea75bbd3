/** The main paths of the allocator. test/model/allocation has the races, and apps/allocator/ the protocol's details. */
import { expect, test } from 'vitest';
import { claimDataOf } from '../../../core/claims/claim.ts';
import { listClaimIds } from '../../../core/claims/matches.ts';
import { OPEN_LABEL, OUTDATED_LABEL } from '../../../crds/api.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { aFleet, untilFleet } from '../cli/match-fleet.ts';
import { aManifest } from '../plan/fixture.ts';
import { ofFleet, useAllocators } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods,leases');
const { start, listPods, holdersOf } = useAllocators(cluster);

test('one ID gets one server from two replicas, and a repeated release leaves the next match alone', async () => {
  await cluster.apply(aFleet('duel', 27_400, { fleet: { maxPods: 2 } }));
  await untilFleet(cluster, 'duel', { free: 2 });
  await using a = await start();
  await using b = await start();
  const id = 'profile-duel-time-2027-01-05T19:00:00.00-num-0';
  const metadata = { labels: { map: 'harbor' }, annotations: { roster: 'Zoë' } };

  const [rest, grpc] = await Promise.all([
    a.allocate({ ...ofFleet('duel'), metadata }, id),
    b.grpc(
      'Allocate',
      { namespace: cluster.namespace, required: { matchLabels: { app: 'duel' } }, metaPatch: metadata },
      id,
    ),
  ]);
  const pod = await cluster.get(`pod/${rest.gameServerName}`);
  const { addresses } = (await cluster.get(`node/${pod.spec.nodeName}`)).status;
  const server = {
    ports: [{ name: 'players', port: pod.spec.containers[0].ports[0].hostPort }],
    addresses: [...addresses, { type: 'PodIP', address: pod.status.podIP }],
    metadata,
    source: 'local',
  };
  expect(rest).toMatchObject({ ...server, status: 200, nodeName: pod.spec.nodeName, counters: {}, lists: {} });
  expect(grpc).toMatchObject({ ...server, name: rest.gameServerName, node: rest.nodeName, address: rest.address });
  expect(addresses).toContainEqual({ type: 'InternalIP', address: rest.address });
  expect(JSON.parse(claimDataOf(pod)!)).toEqual({ ...metadata, id });
  expect(await holdersOf('duel', rest.metadata.labels['holdfast.dev/claim'])).toEqual([rest.gameServerName]);
  expect(await b.allocate({ metadata: { labels: { map: 'desert' } } }, id)).toMatchObject({ status: 409, code: 6 });

  expect(await a.allocate(ofFleet('duel'))).toMatchObject({ status: 200 });
  await expect.poll(() => b.allocate(ofFleet('duel'), 'third')).toMatchObject({ status: 429, code: 8, details: [] });
  expect(await b.grpc('Release', { id })).toEqual({ names: [rest.gameServerName] });
  await expect.poll(() => a.allocate(ofFleet('duel'), 'third')).toMatchObject({ gameServerName: rest.gameServerName });
  expect(await a.release(id)).toEqual({ status: 200, gameServerNames: [] });
  expect(await holdersOf('duel', 'third')).toEqual([rest.gameServerName]);
  expect(await b.metrics(cluster.stack)).toContain(
    `requests_total{namespace="${cluster.namespace}",method="allocate",code="resource_exhausted"} 1`,
  );
});

test('matches share servers, and an outdated server takes no more and stops after its last', async () => {
  const fleet = (image: string) =>
    aFleet('rooms', 27_500, { replicas: 3, fleet: { maxPods: 10, claimsPerPod: 4 } }, image);
  await cluster.apply(fleet('game:1'));
  await untilFleet(cluster, 'rooms', { free: 3 });
  await using allocator = await start();
  const ids = [...'abcdef'];

  const replies = await Promise.all(ids.map((id) => allocator.allocate(ofFleet('rooms'), id)));
  expect(replies.map(({ status }) => status)).toEqual(ids.map(() => 200));
  const used = (await listPods('rooms')).filter((pod) => listClaimIds(pod).length > 0);
  expect(used.map((pod) => listClaimIds(pod).length).sort()).toEqual([2, 4]);
  expect((await cluster.holdfast('get', 'gd/rooms')).match(/^[a-f] +rooms-/gm)).toHaveLength(6);

  const half = used.find((pod) => listClaimIds(pod).length === 2)!;
  const { name } = half.metadata;
  await cluster.apply(fleet('game:2'));
  await cluster.holdfast('status', 'gd/rooms');
  await expect
    .poll(async () => (await cluster.get(`pod/${name}`)).metadata.labels)
    .toMatchObject({ [OUTDATED_LABEL]: 'true' });
  expect((await cluster.get(`pod/${name}`)).metadata.labels).not.toHaveProperty([OPEN_LABEL]);
  const selectors = [1, 0].map((state) => ({
    state,
    matchLabels: { app: 'rooms' },
    lists: { matches: { minAvailable: 1 } },
  }));
  const next = await allocator.grpc('Allocate', { selectors, lists: { matches: { values: ['g:1'] } } });
  expect(next.lists).toEqual({ matches: { values: ['g:1'], capacity: { value: 4 } } });
  expect((await cluster.get(`pod/${next.name}`)).spec.containers[0].image).toBe('game:2');

  const [first, last] = listClaimIds(half);
  expect(await allocator.release(first!)).toMatchObject({ gameServerNames: [name] });
  expect(await holdersOf('rooms', last!)).toEqual([name]);
  await cluster.holdfast('unclaim', 'gd/rooms', '--id', last!);
  await expect.poll(async () => (await listPods('rooms')).map(({ metadata }) => metadata.name)).not.toContain(name);
});

if (IS_FULL)
  test.each([
    ['inner', undefined, 'PodIP'],
    ['fixed', 27_390, 'InternalIP'],
  ])('the fleet %s, without spec.hostPorts, has its named port at the right address', async (name, hostPort, type) => {
    const container = { ports: [{ name: 'default', containerPort: 7654, protocol: 'UDP', hostPort }] };
    await cluster.apply(aManifest(name, { spec: { replicas: 1, fleet: { maxPods: 1 } }, container }));
    await untilFleet(cluster, name, { free: 1 });
    await using allocator = await start();
    const { gameServerName, address, addresses, ports } = await allocator.allocate(ofFleet(name));
    expect(ports).toEqual([{ name: 'default', port: hostPort ?? 7654 }]);
    expect(addresses).toContainEqual({ type, address });
    const { podIP } = (await cluster.get(`pod/${gameServerName}`)).status;
    expect(addresses).toContainEqual({ type: 'PodIP', address: podIP });
  });
