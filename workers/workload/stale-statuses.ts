/** Compares the statuses of game workloads with the cached pods, nodes and HookRuns. */
import { findController, listControlled, type Ports, type Stores } from '../../activities/ports.ts';
import { getCachedOwner, listCachedWorkloads } from '../../activities/workload/kinds.ts';
import { needsRepair } from '../../activities/workload/store-fence.ts';
import { isRemovalRun } from '../../core/admission/removal-run.ts';
import { isClaimed, isOffered } from '../../core/claims/claim.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import type { StaleStatus } from '../../core/outcome/stale-statuses.ts';
import { isActive, isNodeReady, isReady, isTerminating } from '../../core/pods/predicates.ts';
import { findCondition } from '../../core/util/conditions.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import type { GameDeploymentStatus } from '../../crds/game-deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { hasChanged } from '../dispatch/predicates.ts';

/** A drain repeats its eviction within seconds of the hook's end. After this long, it has been given up. */
const EVICTION_FOLLOWS_MS = 60_000;

/** Returns the function that finds the stale statuses. It reads the pods of a workload again only after a change. */
export function watchStaleWorkloadStatuses({ stores, nowMs }: Pick<Ports, 'stores' | 'nowMs'>): () => StaleStatus[] {
  const sources = [stores.gameDeployments, stores.gameStatefulSets, stores.pods, stores.nodes, stores.hookRuns];
  let isSettled = false;
  for (const store of sources)
    store.onChange(() => {
      isSettled = false;
    });
  /** The UIDs of the workloads whose status was right, and for which nothing has changed since. */
  const confirmed = new Set<string | undefined>();
  for (const store of [stores.gameDeployments, stores.gameStatefulSets])
    store.onChange(({ object }) => confirmed.delete(object.metadata.uid));
  stores.pods.onChange((change) => {
    confirmed.delete(controllerOf(change.object)?.uid);
    if (change.kind === 'modified') confirmed.delete(controllerOf(change.previous)?.uid);
  });
  stores.nodes.onChange((change) => {
    if (hasChanged(change, isNodeReady)) confirmed.clear();
  });
  return () => {
    if (isSettled || !sources.every(({ isSynced }) => isSynced)) return [];
    const staleStatuses = [...findContradicted(stores, confirmed), ...findDraining(stores, nowMs())];
    isSettled = staleStatuses.length === 0 && stores.pods.isFresh();
    return staleStatuses;
  };
}

function findContradicted(stores: Stores, confirmed: Set<string | undefined>): StaleStatus[] {
  const readyNodes = new Set(stores.nodes.list().flatMap((node) => (isNodeReady(node) ? node.metadata.name : [])));
  const staleStatuses: StaleStatus[] = [];
  for (const object of listCachedWorkloads(stores).filter(({ metadata }) => !confirmed.has(metadata.uid))) {
    // Another replica may have replaced pods that this one has not listed yet.
    if (needsRepair(stores, object.metadata.namespace, object.metadata.uid)) continue;
    if (isContradicted(stores, object, readyNodes)) staleStatuses.push({ reason: 'Contradicted', object });
    else confirmed.add(object.metadata.uid);
  }
  return staleStatuses;
}

function isContradicted({ pods }: Stores, workload: GameWorkload, readyNodes: ReadonlySet<string>): boolean {
  const { readyReplicas = 0, fleet, moving, conditions }: GameDeploymentStatus = workload.status ?? {};
  // Such a status already says that pods come and go.
  if (isTerminating(workload) || (moving && !findCondition(conditions, 'Ready', 'True'))) return false;
  const serving = listControlled(pods, workload).filter(
    (pod) => isActive(pod) && isReady(pod) && readyNodes.has(pod.spec.nodeName ?? ''),
  );
  if (fleet === undefined) return serving.length < readyReplicas;
  return (
    serving.filter((pod) => !isClaimed(pod)).length < readyReplicas || serving.filter(isOffered).length < fleet.free
  );
}

/** Such a pod stays ready, although its hook may have told it to admit nobody. */
function findDraining(stores: Stores, nowMs: number): StaleStatus[] {
  const workloads = stores.hookRuns
    .list()
    .filter(isRemovalRun)
    .filter(
      ({ status }) => !isTerminal(status?.phase) || nowMs < parseTimestampMs(status?.finishedAt) + EVICTION_FOLLOWS_MS,
    )
    .flatMap((run) => findController(stores.pods, run) ?? [])
    .flatMap((pod) => getCachedOwner(stores, pod) ?? []);
  return [...new Set(workloads)].map((object) => ({ reason: 'Draining', object }));
}
