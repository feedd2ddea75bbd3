/** Which server a request for room or for a world gets. apps/allocator/selectors.test.ts has the variants. */
import { expect, test } from 'vitest';
import { isFree } from '../../../core/claims/claim.ts';
import { OUTDATED_LABEL } from '../../../crds/api.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { untilFleet } from '../cli/match-fleet.ts';
import { aManifest } from '../plan/fixture.ts';
import { aSeatIn, ofFleet, useAllocators, usedOrFree } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods,leases');
const { start, listPods } = useAllocators(cluster);

const counters = { players: { capacity: 50 } };
const apply = (name: string, replicas: number, fleet: object, image = 'game:1', more = {}) =>
  cluster.apply(aManifest(name, { spec: { replicas, fleet, ...more }, container: { image } }));

const listOutdated = async (fleet: string) =>
  (await listPods(fleet)).flatMap(({ metadata }) => (metadata.labels?.[OUTDATED_LABEL] ? metadata.name : []));

/** A new replica has seen all that has happened so far. Returns the server, or the error, of each request. */
async function allocate(...requests: object[]): Promise<string[]> {
  await using allocator = await start();
  const results: string[] = [];
  for (const request of requests) {
    const { gameServerName, status, message } = await allocator.allocate(request);
    results.push(gameServerName ?? `${status} ${message}`);
  }
  return results;
}

test('a full world gets no second copy', async () => {
  await apply('worlds', 2, { maxPods: 6, claimsPerPod: 2 });
  await untilFleet(cluster, 'worlds', { free: 2 });
  const labels = { world: 'w7' };
  const visit = { ...usedOrFree('worlds', { matchLabels: labels }), metadata: { labels } };
  const [name, ...later] = await allocate(visit, visit, visit);
  expect(later).toEqual([name, `429 Server ${name} runs this world, and is full or closed`]);
});

test('players go on to the next server once a hub cannot hold their tickets', async () => {
  await apply('hub', 2, { maxPods: 3, counters });
  await untilFleet(cluster, 'hub', { free: 2 });
  const ticket = (key: string) => ({ ...aSeatIn('hub'), metadata: { annotations: { [key]: 'x'.repeat(6_000) } } });
  const names = await allocate(...['a', 'b', 'c', 'd'].map(ticket));
  const [first, , second] = names;
  expect(names).toEqual([first, first, second, second]);
  expect((await listPods('hub')).map(({ metadata }) => metadata.name)).toEqual(expect.arrayContaining([first, second]));
  expect(second).not.toBe(first);
});

const STRATEGIES = [{}, ...(IS_FULL ? [{ canary: { steps: [{ partition: '50%' }] } }] : [])];

test.each(STRATEGIES)('a full fleet updates one server at a time (%j)', async (updateStrategy) => {
  const name = `fixed-${STRATEGIES.indexOf(updateStrategy)}`;
  const update = (image: string) => apply(name, 2, { maxPods: 2, counters }, image, { updateStrategy });
  await update('game:1');
  await untilFleet(cluster, name, { free: 2 });
  const [first, second] = (await allocate(ofFleet(name), ofFleet(name))).sort();
  await update('game:2');
  await expect.poll(() => listOutdated(name)).toEqual([first]);
  expect(await allocate(aSeatIn(name), aSeatIn(name))).toEqual([second, second]);

  const { labels } = (await cluster.get(`pod/${first}`)).metadata;
  await cluster.holdfast('unclaim', `gd/${name}`, '--id', labels['holdfast.dev/claim']);
  await expect.poll(() => listOutdated(name)).toEqual([second]);
  const [third, fourth] = await allocate(aSeatIn(name), aSeatIn(name));
  expect(fourth).toBe(third);
  expect((await cluster.get(`pod/${third}`)).spec.containers[0].image).toBe('game:2');
});

test('a fleet keeps its seats free, and does not count those of outdated servers', async () => {
  const fleet = { maxPods: 9, counters: { rooms: { capacity: 4 } }, freeSeats: { min: 6, counter: 'rooms' } };
  const take = (amount: number) => ({
    ...usedOrFree('rooms', {}),
    counters: { rooms: { action: 'Increment', amount } },
  });
  await apply('rooms', 1, fleet);
  await untilFleet(cluster, 'rooms', { free: 2, replicas: 2 });
  const [first, second] = await allocate(take(3), take(2));
  expect((await listPods('rooms')).map(({ metadata }) => metadata.name)).toEqual(
    expect.arrayContaining([first, second]),
  );
  expect(second).not.toBe(first);
  await expect.poll(async () => (await listPods('rooms')).length).toBeGreaterThanOrEqual(3);

  await apply('rooms', 1, fleet, 'game:2');
  await expect.poll(() => listOutdated('rooms')).toHaveLength(2);
  await expect
    .poll(async () =>
      (await listPods('rooms')).filter((pod) => isFree(pod) && pod.spec.containers[0]!.image === 'game:2'),
    )
    .toHaveLength(2);
  expect((await cluster.get('gd/rooms')).spec.replicas).toBe(1);
});
