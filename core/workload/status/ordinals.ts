/** The fields of a GameStatefulSet's status that depend on its held ordinals. Outage mode writes them too. */

import type { GameStatefulSetStatus } from '../../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { listHolds } from '../../pods/held-ordinals.ts';
import { ordinalPodName } from '../../pods/ordinals.ts';
import { isActive, revisionOf } from '../../pods/predicates.ts';
import type { Counts } from '../../rollout/messages.ts';
import type { PlanInput } from '../plan/types.ts';
import { listReleased } from '../released-ordinals.ts';

export function toOrdinalStatus(input: PlanInput<GameWorkload>, { held, perRevision }: Counts): GameStatefulSetStatus {
  const { workload, pods, stableRevision: stable } = input;
  const [heldOrdinals, releasedOrdinals] = [listHolds(workload, pods), listReleased(input)];
  // `perRevision` leaves out held pods.
  const currentReplicas =
    held === undefined
      ? (perRevision[stable] ?? 0)
      : pods.filter((pod) => isActive(pod) && revisionOf(pod) === stable).length;
  const had = new Map(
    releasedOrdinals.map((each) => [ordinalPodName(workload.metadata.name, each.ordinal), each.revision]),
  );
  const unchanged = pods.filter((pod) => had.get(pod.metadata.name) === revisionOf(pod) && isActive(pod));
  return {
    currentReplicas,
    releasedReplicas: unchanged.length || undefined,
    heldReplicas: held,
    heldOrdinals: heldOrdinals.length === 0 ? undefined : heldOrdinals,
    releasedOrdinals: releasedOrdinals.length === 0 ? undefined : releasedOrdinals,
  };
}
