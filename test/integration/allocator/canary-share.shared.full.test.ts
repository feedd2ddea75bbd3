/** Which version gets a fleet's matches during a canary, and after its abort. apps/allocator/canary-share.test.ts has the variants. */
import { expect, test } from 'vitest';
import { isClosed, isFree } from '../../../core/claims/claim.ts';
import { shareOf } from '../../../core/claims/share.ts';
import { OUTDATED_LABEL } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { pods as podType } from '../../../kubernetes/resource-types.ts';
import type { TestAllocator } from '../../support/allocator.ts';
import { eventually } from '../../support/eventually.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aManifest } from '../plan/fixture.ts';
import { ofFleet, useAllocators, usedOrFree } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods');
const { start, listPods } = useAllocators(cluster);

const REQUESTS = 400;
const TAKE_ROOM = { counters: { rooms: { action: 'Increment', amount: 1 } } };
const HAS_ROOM = { counters: { rooms: { minAvailable: 1 } } };
const aRoomIn = (name: string) => ({ ...usedOrFree(name, HAS_ROOM), ...TAKE_ROOM });
const isCanary = ({ spec }: Pod): boolean => spec.containers[0]!.image === 'game:2';

const allocate = (allocator: TestAllocator, request: object, id?: string): Promise<string> =>
  eventually('a server is allocated', async () => (await allocator.allocate(request, id)).gameServerName);

/** The requests come no faster than the buffer refills. */
const untilBothAreFree = (name: string): Promise<Pod[]> =>
  eventually('both revisions have a free server', async () => {
    const pods = await listPods(name);
    const free = pods.filter(isFree);
    return free.some((pod) => isCanary(pod) && shareOf(pod)) && !free.every(isCanary) && pods;
  }) as Promise<Pod[]>;

async function startCanary(allocator: TestAllocator, name: string, replicas: number, used: number, step: unknown) {
  const fleet = { maxPods: 80, counters: { rooms: { capacity: 8 } } };
  const updateStrategy = { canary: { steps: [{ canaryReplicas: step }, { pause: {} }] } };
  const apply = (image: string) =>
    cluster.apply(
      aManifest(name, {
        spec: { replicas, fleet, updateStrategy },
        podSpec: { restartPolicy: 'Never' },
        container: { image },
      }),
    );
  await apply('game:1');
  for (let count = 0; count < used; count += 1) await allocate(allocator, { ...ofFleet(name), ...TAKE_ROOM });
  await apply('game:2');
  await cluster.kubectl('wait', `gd/${name}`, '--for=condition=Paused', '--timeout=60s');
  return await untilBothAreFree(name);
}

test.concurrent.for([
  { name: 'whole', replicas: 10, used: 6 },
  { name: 'rooms', replicas: 4, used: 6 },
  { name: 'small', replicas: 1, used: 9 },
])('a step of 10% gets 5 to 15% of the matches of $name', { timeout: 600_000 }, async (fleet, { expect }) => {
  const { name, replicas, used } = fleet;
  await using allocator = await start();
  let pods = await startCanary(allocator, name, replicas, used, '10%');
  let canaries = 0;
  for (let index = 0; index < REQUESTS; index += 1) {
    const server = await allocate(allocator, name === 'whole' ? ofFleet(name) : aRoomIn(name), `${name}-${index}`);
    const known = pods.find(({ metadata }) => metadata.name === server);
    if (known === undefined || isFree(known)) pods = await untilBothAreFree(name);
    const pod = pods.find(({ metadata }) => metadata.name === server)!;
    canaries += Number(isCanary(pod));
    const end = { kind: 'merge', body: { status: { phase: 'Succeeded' } } } as const;
    if (name === 'whole') await cluster.cluster.patch(podType, pod.metadata, end, { subresource: 'status' });
  }
  expect(canaries / REQUESTS).toBeGreaterThanOrEqual(0.05);
  expect(canaries / REQUESTS).toBeLessThanOrEqual(0.15);
  expect(pods.filter(({ metadata }) => metadata.labels?.[OUTDATED_LABEL])).toEqual([]);

  const get = (...flags: string[]) => cluster.holdfast('get', `gd/${name}`, ...flags);
  const listStarted = async () =>
    Object.values<{ started: number }>(JSON.parse(await get('-o', 'json')).matches.revisions).map(
      ({ started }) => started,
    );
  await expect.poll(async () => (await listStarted()).sort((a, b) => a - b)).toEqual([canaries, REQUESTS - canaries]);
  expect(await get()).toContain('New matches: 10% to the canary');

  await cluster.holdfast('resume', `gd/${name}`);
  await cluster.kubectl('wait', `gd/${name}`, '--for=condition=Ready', '--timeout=60s');
  await expect.poll(async () => (await listPods(name)).filter((pod) => shareOf(pod) ?? isClosed(pod))).toEqual([]);
  await expect
    .poll(async () => (await listPods(name)).filter(isFree).map(isCanary))
    .toEqual(Array(replicas).fill(true));
  await cluster.kubectl('scale', `gd/${name}`, '--replicas=0');
});

test('an aborted version gets only the requests that name its server, until a retry', async () => {
  await using allocator = await start();
  const pods = await startCanary(allocator, 'aborted', 1, 3, 1);
  const canary = pods.find(isCanary)!.metadata.name;
  const matchLabels = { 'agones.dev/gameserver': canary };
  const named = { gameServerSelectors: [{ gameServerState: 'ALLOCATED', matchLabels, ...HAS_ROOM }], ...TAKE_ROOM };
  await allocate(allocator, { gameServerSelectors: [{ matchLabels }], ...TAKE_ROOM });
  const listClosed = async () => (await listPods('aborted')).filter(isClosed).map(({ metadata }) => metadata.name);

  await cluster.holdfast('abort', 'gd/aborted');
  await expect.poll(listClosed).toEqual([canary]);
  await expect.poll(async () => (await listPods('aborted')).filter(isFree).map(isCanary)).toEqual([false]);
  const burst = await Promise.all(Array.from({ length: 60 }, () => allocator.allocate(aRoomIn('aborted'))));
  const servers = burst.flatMap(({ gameServerName }) => gameServerName ?? []);
  expect(servers.length).toBeGreaterThanOrEqual(21);
  expect(servers).not.toContain(canary);
  expect(await allocate(allocator, named)).toBe(canary);

  await cluster.holdfast('retry', 'gd/aborted');
  await expect.poll(listClosed).toEqual([]);
});
