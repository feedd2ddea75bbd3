/**
 * Finds pods that outlived their workload and still have a move annotation or a False readiness gate. This happens if
 * the workflow was terminated before cleaning them up, or if the API server kept rejecting the cleanup. The resync uses
 * this to clean them up eventually.
 */

import { needsOrphanCleanup } from '../../activities/pods/orphan-cleanup.ts';
import { ORPHAN_INDEX, type Stores } from '../../activities/ports.ts';
import { workloadStoreOf } from '../../activities/workload/kinds.ts';
import type { WorkloadKey } from '../../activities/workload/types.ts';
import { inferPodCreator } from '../../core/pods/adoption.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { workloadId } from '../../workflows/ids.ts';

const getFormerOwnerKey = (pod: Pod): string | undefined => {
  const formerOwner = needsOrphanCleanup(pod) ? inferPodCreator(pod) : undefined;
  return formerOwner === undefined ? undefined : workloadId(formerOwner);
};

/** Returns the keys of deleted workloads whose pods need a cleanup. A recreated workload adopts its pods instead. */
export function findOwnersOfOrphansToCleanUp(stores: Stores): string[] {
  const isOwnerDeleted = (pod: Pod) => {
    const formerOwner = inferPodCreator(pod);
    return formerOwner !== undefined && workloadStoreOf(stores, formerOwner.kind).get(formerOwner) === undefined;
  };
  const keys = stores.pods
    .list()
    .filter((pod) => needsOrphanCleanup(pod) && isOwnerDeleted(pod))
    .map(getFormerOwnerKey);
  return [...new Set(keys)].filter((key) => key !== undefined);
}

/** Only meaningful for a workload that has been deleted. */
export const hasOrphansToCleanUp = ({ pods }: Stores, key: WorkloadKey): boolean =>
  [...pods.in(key.namespace).byIndex(ORPHAN_INDEX)].some((pod) => getFormerOwnerKey(pod) === workloadId(key));
