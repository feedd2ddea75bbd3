/** A running server's node is cordoned, and then dies. */
import { expect, test } from 'vitest';
import { isReady } from '../../../core/pods/predicates.ts';
import { LEAVING_LABEL } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { stopNode } from '../../../tools/devstack/nodes.ts';
import { runAllocator } from '../../support/allocator.ts';
import { nameOf, openFleet } from '../claims/fleet-namespace.ts';
import { GameFixture } from '../game-deployment/fixture.ts';
import { aSeatIn, usedOrFree } from './fixture.ts';

test('players who ask for room avoid it, and those of its world start no second copy', async ({ onTestFinished }) => {
  const fixture = await GameFixture.open();
  const client = createKubernetesClient({ kubeconfigPath: fixture.stack.kubeconfig, userAgent: 'e2e-test' });
  onTestFinished(() => client.close().then(() => fixture.close()));
  const spec = { replicas: 1, fleet: { maxPods: 4, counters: { players: { capacity: 50 } } } };
  await using fleet = await openFleet(fixture, spec);
  const { ns } = fleet;
  const labels = { world: 'w7' };
  const visit = { ...usedOrFree('match', { matchLabels: labels }), metadata: { labels } };
  /** A new replica has seen all that has happened so far. */
  const allocate = async (request: object, times = 1): Promise<string[]> => {
    await using allocator = await runAllocator(client, { namespaces: ns.name, 'lease-namespace': ns.name });
    const answers = await Promise.all(Array.from({ length: times }, () => allocator.allocate(request)));
    return [...new Set(answers.map(({ gameServerName }) => gameServerName))];
  };
  const [first] = (await fleet.untilFree({ 'game:1': 1 })) as [Pod];
  const node = first.spec.nodeName!;
  const readFirst = async () => (await ns.pods()).find((pod) => nameOf(pod) === nameOf(first))!;
  expect(await allocate(visit)).toEqual([nameOf(first)]);

  await ns.kubectl('cordon', node);
  await expect.poll(async () => (await readFirst()).metadata.labels).toHaveProperty([LEAVING_LABEL]);
  await expect.poll(async () => (await fleet.listFree()).map(({ spec }) => spec.nodeName === node)).toEqual([false]);
  const healthy = (await fleet.listFree()).map(nameOf);
  expect([await allocate(aSeatIn('match'), 10), await allocate(visit)]).toEqual([healthy, [nameOf(first)]]);

  await stopNode(fixture.stack.api, node);
  await expect.poll(async () => isReady(await readFirst())).toBe(false);
  await ns.kubectl('uncordon', node);
  await expect.poll(async () => (await readFirst()).metadata.labels).not.toHaveProperty([LEAVING_LABEL]);
  expect([await allocate(aSeatIn('match'), 10), await allocate(visit)]).toEqual([healthy, [nameOf(first)]]);
});
