/** Which pods of a GameStatefulSet a plan can leave out. See docs/adr/0046-plan-a-sample.md. */
import { getPodCost } from '../deletion-cost.ts';
import type { PodGroup } from '../kind-planner.ts';
import type { PodView } from '../pod-view.ts';
import { isOld, type StatefulSetSnapshot } from './snapshot.ts';

/** Updated and missing pods below the partition are offset against all old pods beyond it. */
export const canOmitPods = (snapshot: StatefulSetSnapshot, toDelete: readonly PodView[]): boolean =>
  toDelete.length === 0 && snapshot.slots.every((slot) => slot.isBeyondPartition || isOld(snapshot, slot));

/** The ordinals of omitted pods are skipped like reserved ones. */
export function groupPods({ slots, isOrdered, input: { workload } }: StatefulSetSnapshot): { groups: PodGroup[] } {
  const inUpdateOrder = (isBeyond: boolean): PodView[] => {
    const views = slots.filter((slot) => slot.isBeyondPartition === isBeyond).flatMap(({ view }) => view ?? []);
    views.reverse();
    return isOrdered ? views : views.sort((a, b) => getPodCost(a, workload) - getPodCost(b, workload));
  };
  const groups = [{ views: inUpdateOrder(true) }, { views: inUpdateOrder(false), fillsPartition: true }];
  return { groups };
}
