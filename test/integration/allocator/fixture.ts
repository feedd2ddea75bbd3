/** Replicas of the allocator that have only the rights which the chart gives them. */
import { afterAll, beforeAll } from 'vitest';
import { listClaimIds } from '../../../core/claims/matches.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { runAllocator } from '../../support/allocator.ts';
import { type Claimant, createClaimant } from '../../support/claimant.ts';
import { eventually } from '../../support/eventually.ts';
import type { SharedOperator } from '../../support/shared-operator.ts';

export const ofFleet = (name: string) => ({ gameServerSelectors: [{ matchLabels: { 'agones.dev/fleet': name } }] });

export function useAllocators(cluster: SharedOperator) {
  let claimant: Claimant;
  const { namespace } = cluster;
  beforeAll(async () => {
    claimant = await createClaimant(cluster.stack, namespace, 'allocator');
    await cluster.kubectl('create', 'role', 'leases', '--resource=leases', '--verb=get,list,create,patch,delete');
    await cluster.kubectl('create', 'rolebinding', 'leases', '--role=leases', `--user=${claimant.user}`);
    const reviews = ['--clusterrole=system:auth-delegator', `--user=${claimant.user}`];
    await cluster.kubectl('create', 'clusterrolebinding', `reviews-${namespace}`, ...reviews);
    await eventually('Leases are allowed', () =>
      cluster.kubectl('auth', 'can-i', 'create', 'leases', `--as=${claimant.user}`),
    );
  });
  afterAll(() => claimant.client.close());
  const listPods = async (fleet: string): Promise<Pod[]> =>
    (await cluster.cluster.list(pods, { namespace, labelSelector: `app=${fleet}` })).items;
  return {
    listPods,
    /** `faults` replaces methods of the client. */
    start: (faults: (real: KubernetesClient) => Partial<KubernetesClient> = () => ({}), flags = {}) => {
      const real = claimant.client;
      const replaced = faults(real);
      const client = new Proxy(real, { get: (_, key: 'get') => replaced[key] ?? real[key].bind(real) });
      return runAllocator(client, { namespaces: namespace, 'lease-namespace': namespace, ...flags });
    },
    holdersOf: async (fleet: string, id: string) =>
      (await listPods(fleet)).filter((pod) => listClaimIds(pod).includes(id)).map(({ metadata }) => metadata.name),
  };
}

/** Joins a server of the fleet that has the fields `used` of a selector, or else takes a free one. */
export const usedOrFree = (name: string, used: { matchLabels?: object; [field: string]: unknown }) => ({
  gameServerSelectors: [
    { ...used, gameServerState: 'ALLOCATED', matchLabels: { 'agones.dev/fleet': name, ...used.matchLabels } },
    ...ofFleet(name).gameServerSelectors,
  ],
});

export const aSeatIn = (name: string) => ({
  ...usedOrFree(name, { counters: { players: { minAvailable: 1 } } }),
  counters: { players: { action: 'Increment', amount: 1 } },
});
