/** Decides when a pod whose gate was closed with its delivery has its new files. The stage covers every other delivery. */
import { DELIVERY_MS, FILES_MS } from '../../pods/in-place/delivery.ts';
import { imagePatchOf } from '../../pods/in-place/state.ts';
import { conditionOf, getReadinessGateState } from '../../pods/predicates.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';

/** Infinite until the kubelet has reported the pod as unready. */
export function getDeliveryEndMs({ input }: PlanSnapshot, { pod }: PodView): number {
  const { delivery } = imagePatchOf(pod) ?? {};
  if (!delivery?.awaitsSync) return 0;
  if (input.findUnreadySinceMs === undefined || getReadinessGateState(pod) !== 'closed') return delivery.untilMs;
  const ready = conditionOf(pod, 'Ready');
  // The node controller gives no reason. A kubelet that it has lost would get the files and the restart together.
  if (ready?.status === 'True' || !ready?.reason) return Number.POSITIVE_INFINITY;
  // With any other reason, such as a failed probe, the sync may have yet to begin.
  return input.findUnreadySinceMs(pod) + (ready.reason === 'ReadinessGatesNotReady' ? FILES_MS : DELIVERY_MS);
}
