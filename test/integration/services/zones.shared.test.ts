/** The main path of `spec.serviceTemplate`. */
import { expect, test } from 'vitest';
import { BALANCER_IP } from '../../support/fixtures/services.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aManifest, sharedBalancer, useServices } from './fixture.ts';

const cluster = useSharedOperator('gamestatefulsets,pods,services');
const { list, balance, addressOf, conditionOf } = useServices(cluster);

test('zones share a balancer, and an address outlives its pod until a scale-in', async () => {
  await cluster.apply(
    aManifest('GameStatefulSet', 'zone', { replicas: 2, serviceTemplate: sharedBalancer(7000, 7099) }),
  );
  await expect.poll(() => conditionOf('gamestatefulset/zone')).toMatchObject({ reason: 'ServicePending' });
  await balance('zone', 2);
  const address = {
    ports: { game: 7001, 'game-tcp': 7001 },
    addresses: [{ type: 'ExternalIP', address: BALANCER_IP }],
  };
  await expect.poll(() => addressOf('zone-1')).toEqual(address);
  await expect.poll(() => conditionOf('gamestatefulset/zone')).toBeUndefined();
  expect(await cluster.holdfast('get', 'gsts/zone')).toMatch(/zone-1 +port game 7001, .*ExternalIP 203\.0\.113\.9/);

  // A Service that was created again would have no address.
  await cluster.deleteNamedPod('zone-1');
  await expect.poll(() => addressOf('zone-1')).toEqual(address);

  await cluster.kubectl('scale', 'gamestatefulset/zone', '--replicas=1');
  await expect.poll(() => list('zone')).toMatchObject([{ metadata: { name: 'zone-0' } }]);
});
