/** Consistent reads of a workload's pods. */
import { formatLabelSelector, matchesLabelSelector } from '../../core/util/label-selector.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import { validateSelector } from '../../core/workload/selector-validation.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { omitManagedFields } from '../../kubernetes/managed-fields.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { listShared } from '../../kubernetes/shared-list.ts';
import { listControlled, ORPHAN_INDEX, type Ports, type Stores } from '../ports.ts';

/** With more pods to read by name, one list of the namespace is cheaper. */
const MAX_READS_BY_NAME = 20;

/**
 * Returns at least the pods that the workload controls or may adopt. It lists by selector, because the cost would
 * otherwise grow with the square of the workloads in a namespace. Owned pods that have stopped matching are found in the
 * store and read by name.
 */
export async function listPods(
  { client, stores }: Pick<Ports, 'client' | 'stores'>,
  workload: GameWorkload,
  signal: AbortSignal,
): Promise<Pod[]> {
  const { namespace, uid = '' } = workload.metadata;
  const listNamespace = () => listShared(client, pods, { namespace, labelSelector: REVISION_LABEL, signal });
  // With an invalid selector, pods that do not match are not orphaned and still count.
  if (validateSelector(workload) !== undefined) return await listNamespace();
  const { refill } = stores.pods.in(namespace);
  const labelSelector = [REVISION_LABEL, formatLabelSelector(workload.spec.selector)].filter(Boolean).join(',');
  const { items: selected } = await client.list(pods, {
    namespace,
    labelSelector,
    signal,
    trimBody: omitManagedFields,
  });
  const names = new Set(selected.map(({ metadata }) => metadata.name));
  const missing = listControlled(stores.pods, workload).filter(({ metadata }) => !names.has(metadata.name));
  // A stale store has most likely missed deletions, and a list of a large namespace would delay their replacement.
  // Pods that have stopped matching do not count, so orphaning them can wait until the store is fresh.
  if (missing.length > MAX_READS_BY_NAME) return stores.pods.in(namespace).isFresh() ? await listNamespace() : selected;
  const read = await Promise.all(missing.map(({ metadata }) => findObject(client, pods, metadata, { signal })));
  const found = [
    ...selected,
    ...read.flatMap((pod) => (pod?.metadata.labels?.[REVISION_LABEL] === undefined ? [] : [pod])),
  ];
  refill?.repair(uid, getCachedPods(stores, workload), found);
  return found;
}

/** The cached pods that `listPods` returns if they have not changed. */
function getCachedPods({ pods: store }: Stores, workload: GameWorkload): Pod[] {
  const { namespace } = workload.metadata;
  const isSelected = ({ metadata }: Pod): boolean => matchesLabelSelector(workload.spec.selector, metadata.labels);
  return [...listControlled(store, workload), ...store.in(namespace).byIndex(ORPHAN_INDEX).filter(isSelected)];
}
