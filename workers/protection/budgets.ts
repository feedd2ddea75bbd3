/** The leader keeps the budget of core/protection/budget.ts in each namespace, for as long as it holds a pod. */
import type { Ports } from '../../activities/ports.ts';
import { isInBudget, PROTECTION_ROLE, planBudget } from '../../core/protection/budget.ts';
import { COMPONENT_LABEL, IN_USE_BUDGET } from '../../crds/api.ts';
import type { DisruptionBudget } from '../../crds/gateway.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import {
  apiVersionOf,
  clusterRoles,
  podDisruptionBudgets,
  type ResourceType,
  roles,
} from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { Caches } from '../caches.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import type { ServerPorts } from '../players/servers.ts';
import { type Key, startLoop } from '../reconcile-loop.ts';
import { tieToNamespace } from './owner.ts';

/** A busy fleet costs one write in this time. */
const DELAY_MS = 1_000;
const RESYNC_MS = 10_000;
const CONCURRENT_WRITES = 4;

type BudgetPorts = Pick<Ports, 'client' | 'log' | 'served'> & Required<ServerPorts> & { ownNamespace: string };
type Budgets = StoreReader<DisruptionBudget>;

export const watchBudgets = (caches: Caches): Budgets =>
  caches.watch(podDisruptionBudgets as ResourceType<DisruptionBudget>, {
    labelSelector: `${COMPONENT_LABEL}=${IN_USE_BUDGET}`,
  });

const keyOf = ({ metadata: { namespace } }: KubernetesObject): Key => ({ namespace, name: IN_USE_BUDGET });

/** Returns the function that ends the leader's term. */
export function keepBudgets(ports: BudgetPorts, budgets: Budgets): () => void {
  const podStores = [ports.stores.pods, ports.guardStores.pods];
  /** The namespaces whose budget's role has had its owner checked. */
  const tied = new Set<string | undefined>();
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to write the PodDisruptionBudget of the servers in use; retrying',
    concurrency: CONCURRENT_WRITES,
    resyncMs: RESYNC_MS,
    list: () => [...podStores.flatMap((store) => store.list().filter(isInBudget)), ...budgets.list()].map(keyOf),
    watch: ({ add, addAfter }) => [
      budgets.onChange(({ kind, object }) => kind === 'added' && add(keyOf(object))),
      ...podStores.map((store) =>
        store.onChange((change) => hasChanged(change, isInBudget) && addAfter(keyOf(change.object), DELAY_MS)),
      ),
    ],
    async reconcile(key, signal) {
      const pods = podStores.map((store) => store.in(key.namespace));
      if (!pods.every(({ isSynced }) => isSynced)) return;
      const [spec, stored] = [planBudget(pods.flatMap((store) => store.list())), budgets.get(key)];
      const uid = stored?.metadata.uid;
      if (stored === undefined) {
        if (spec.minAvailable > 0) await createBudget(ports, key, spec, signal);
      } else if (spec.minAvailable === 0) await ports.client.delete(podDisruptionBudgets, key, { uid, signal });
      else if (stored.spec?.minAvailable !== spec.minAvailable)
        await ports.client.patch(podDisruptionBudgets, key, mergePatch({ uid }, { spec }), { signal });
      if (stored === undefined || tied.has(key.namespace)) return;
      await tieToNamespace(ports, roleTypeOf(ports), await readRole(ports, key, signal), signal);
      tied.add(key.namespace);
    },
  });
}

/** With a list of namespaces, the budget of one goes with its Role when it is taken off the list. */
const roleTypeOf = ({ served }: BudgetPorts): ResourceType => (served ? roles : clusterRoles);

const readRole = (ports: BudgetPorts, { namespace }: Key, signal: AbortSignal): Promise<KubernetesObject> =>
  ports.client.get(roleTypeOf(ports), { name: PROTECTION_ROLE, ...(ports.served && { namespace }) }, { signal });

async function createBudget(ports: BudgetPorts, key: Key, spec: object, signal: AbortSignal): Promise<void> {
  const type = roleTypeOf(ports);
  const { name, uid = '' } = (await readRole(ports, key, signal)).metadata;
  const ownerReferences = [{ apiVersion: apiVersionOf(type), kind: type.kind, name, uid }];
  const metadata = { ...key, labels: { [COMPONENT_LABEL]: IN_USE_BUDGET }, ownerReferences };
  const budget = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec };
  await ports.client.create(podDisruptionBudgets, budget, { signal });
}
