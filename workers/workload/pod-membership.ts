/** Tells the pod changes that take a pod from its workload, or give one back, from those that can repeat without end. */

import type { Stores } from '../../activities/ports.ts';
import { getCachedOwner } from '../../activities/workload/kinds.ts';
import { isClaimed, isReserved, isRetired } from '../../core/claims/claim.ts';
import { shouldOrphanPod } from '../../core/pods/adoption.ts';
import { isTerminal, isTerminating } from '../../core/pods/predicates.ts';
import { controllerOf, hasController } from '../../core/util/ownership.ts';
import { NODE_LOST_ANNOTATION } from '../../core/well-known-keys.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import { hasChanged } from '../dispatch/predicates.ts';

/**
 * Readiness, restarts, deletion costs and other labels do not count, because a server can change them every second.
 * Neither does a new pod that has a controller, because the workflow has just created it.
 */
export function changesMembership(stores: Stores, change: StoreChange<Pod>): boolean {
  if (change.kind === 'added') return !hasController(change.object);
  const owner = getCachedOwner(stores, change.object);
  return hasChanged(change, (pod) => {
    const { uid, annotations = {} } = pod.metadata;
    return JSON.stringify([
      ...[uid, controllerOf(pod)?.uid, owner !== undefined && shouldOrphanPod(owner, pod)],
      ...[isTerminating(pod), isTerminal(pod), isClaimed(pod), isReserved(pod), isRetired(pod)],
      annotations[NODE_LOST_ANNOTATION],
    ]);
  });
}
