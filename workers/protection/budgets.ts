/** The leader keeps the budget of core/protection/budget.ts in each namespace, for as long as it holds a pod. */
import type { Ports } from '../../activities/ports.ts';
import { BUDGET, isInBudget, PROTECTION_ROLE, planBudget } from '../../core/protection/budget.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { apiVersionOf, clusterRoles, podDisruptionBudgets, roles } from '../../kubernetes/resource-types.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import type { ServerPorts } from '../players/servers.ts';
import { type Key, startLoop } from '../reconcile-loop.ts';

/** A busy fleet costs one write in this time. */
const DELAY_MS = 1_000;
const RESYNC_MS = 10_000;
const CONCURRENT_WRITES = 4;

type BudgetPorts = Pick<Ports, 'client' | 'log' | 'served' | 'readers'> & Required<ServerPorts>;

const keyOf = ({ metadata: { namespace } }: KubernetesObject): Key => ({ namespace, name: BUDGET });

/** Returns the function that ends the leader's term. */
export function keepBudgets(ports: BudgetPorts): () => void {
  const podStores = [ports.stores.pods, ports.guardStores.pods];
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to write the PodDisruptionBudget of the servers in use; retrying',
    concurrency: CONCURRENT_WRITES,
    resyncMs: RESYNC_MS,
    list: () => [
      ...podStores.flatMap((store) => store.list().filter(isInBudget)),
      ...(ports.readers?.budgets.list().filter(({ metadata }) => metadata.name === BUDGET) ?? []),
    ].map(keyOf),
    watch: ({ addAfter }) =>
      podStores.map((store) =>
        store.onChange((change) => hasChanged(change, isInBudget) && addAfter(keyOf(change.object), DELAY_MS)),
      ),
    reconcile: (key, signal) => syncBudget(ports, key, signal),
  });
}

async function syncBudget(ports: BudgetPorts, key: Key, signal: AbortSignal): Promise<void> {
  const { client, served, readers } = ports;
  const podStores = [ports.stores.pods, ports.guardStores.pods].map((store) => store.in(key.namespace));
  if (!podStores.every(({ isSynced }) => isSynced)) return;
  const spec = planBudget(podStores.flatMap((store) => store.list()));
  const stored = readers?.budgets.get(key);
  if (stored !== undefined) {
    const { uid } = stored.metadata;
    if (spec.minAvailable === 0) await client.delete(podDisruptionBudgets, key, { uid, signal });
    else if (canonicalJson(stored.spec) !== canonicalJson(spec))
      await client.patch(podDisruptionBudgets, key, mergePatch({ uid }, { spec }), { signal });
  } else if (spec.minAvailable > 0) {
    // With a list of namespaces, the budget of one goes with its Role when it is taken off the list.
    const [type, name] = [served ? roles : clusterRoles, PROTECTION_ROLE];
    const { uid = '' } = (await client.get(type, served ? { ...key, name } : { name }, { signal })).metadata;
    const ownerReferences = [{ apiVersion: apiVersionOf(type), kind: type.kind, name, uid }];
    const budget = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { ...key, ownerReferences }, spec };
    await client.create(podDisruptionBudgets, budget, { signal });
  }
}
