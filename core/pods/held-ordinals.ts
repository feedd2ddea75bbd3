/** Decides which revision a held ordinal keeps: that of its pod, or without a pod the one that the status has recorded. */

import type { GameStatefulSetStatus } from '../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HeldOrdinal, ReleasedOrdinal } from '../../crds/held-ordinals.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isGameStatefulSet, resolveReplicas } from '../kinds.ts';
import { printable } from '../util/printable.ts';
import { truncateList } from '../util/truncate.ts';
import { ordinalOf, ordinalPodName } from './ordinals.ts';
import { isTerminating, revisionOf } from './predicates.ts';

export const heldOrdinalsOf = (workload: GameWorkload): readonly number[] =>
  (isGameStatefulSet(workload) && workload.spec.updateStrategy?.heldOrdinals) || [];

export const recordedHoldsOf = (workload: GameWorkload): readonly HeldOrdinal[] =>
  (isGameStatefulSet(workload) && workload.status?.heldOrdinals) || [];

/** Takes the status of any workload. */
export const releasedOrdinalsOf = (status: object = {}): readonly ReleasedOrdinal[] =>
  (status as { releasedOrdinals?: ReleasedOrdinal[] }).releasedOrdinals ?? [];

/** Whether the open rollout changes no pods but those of released ordinals. */
export function updatesOnlyReleased(status: GameStatefulSetStatus = {}): boolean {
  const { currentRevision, updateRevision, replicas = 0, updatedReplicas = 0, heldReplicas = 0 } = status;
  const known = updatedReplicas + heldReplicas + (status.releasedReplicas ?? 0);
  return releasedOrdinalsOf(status).length > 0 && currentRevision === updateRevision && known >= replicas;
}

export const countHeldReplicas = (workload: GameWorkload): number =>
  (isGameStatefulSet(workload) && workload.status?.heldReplicas) || 0;

export const isHeldPod = (workload: GameWorkload, pod: Pod): boolean => {
  const held = heldOrdinalsOf(workload);
  return held.length > 0 && held.includes(ordinalOf(workload.metadata.name, pod.metadata.name) ?? -1);
};

export const isReleasedPod = ({ metadata, status }: GameWorkload, pod: Pod): boolean =>
  releasedOrdinalsOf(status).some(({ ordinal }) => ordinalPodName(metadata.name, ordinal) === pod.metadata.name);

const sortHeld = (workload: GameWorkload): number[] => [...new Set(heldOrdinalsOf(workload))].sort((a, b) => a - b);

/** What the status should record. Pods count in any state, because a terminating or failed one still shows its revision. */
export function listHolds(workload: GameWorkload, pods: readonly Pod[]): HeldOrdinal[] {
  const held = sortHeld(workload);
  if (held.length === 0) return [];
  // An ordinal that is held again without a pod keeps what it had, unless a newer revision may have run on its world.
  const released = workload.status?.newerWorlds ? [] : releasedOrdinalsOf(workload.status);
  const recorded = new Map<number, HeldOrdinal>(
    [...released, ...recordedHoldsOf(workload)].map((hold) => [hold.ordinal, hold]),
  );
  const podsByOrdinal = new Map(pods.map((pod) => [ordinalOf(workload.metadata.name, pod.metadata.name), pod]));
  return held.map((ordinal) => {
    const [hold, pod] = [recorded.get(ordinal), podsByOrdinal.get(ordinal)];
    const revision = pod ? revisionOf(pod) : hold?.revision;
    const blocksScaleIn = !isStopped(workload, ordinal) && (hold?.blocksScaleIn || (pod && !isTerminating(pod)));
    return { ordinal, ...(revision !== undefined && { revision }), ...(blocksScaleIn && { blocksScaleIn }) };
  });
}

const reservedOf = (workload: GameWorkload): readonly number[] =>
  (isGameStatefulSet(workload) && workload.spec.reserveOrders) || [];

/** Unlike a lower `replicas`, these two say that this very server is to stop. */
const isStopped = (workload: GameWorkload, ordinal: number): boolean =>
  workload.spec.replicas === 0 || reservedOf(workload).includes(ordinal);

/** The highest held ordinal that `replicas` leaves out. It stays, and so do those below it. */
export function findScaleInHold(
  workload: GameWorkload,
  holds = recordedHoldsOf(workload),
): { ordinal: number; replicas: number } | undefined {
  const { ordinal } =
    holds.findLast(
      (hold) =>
        hold.blocksScaleIn && heldOrdinalsOf(workload).includes(hold.ordinal) && !isStopped(workload, hold.ordinal),
    ) ?? {};
  if (ordinal === undefined) return undefined;
  const replicas = ordinal + 1 - new Set(reservedOf(workload).filter((each) => each < ordinal)).size;
  return replicas > resolveReplicas(workload.spec) ? { ordinal, replicas } : undefined;
}

/** The workload with the `replicas` that are in effect. */
export function withKeptReplicas<W extends GameWorkload>(workload: W, holds?: readonly HeldOrdinal[]): W {
  const { replicas } = findScaleInHold(workload, holds) ?? {};
  return replicas === undefined ? workload : { ...workload, spec: { ...workload.spec, replicas } };
}

export function describeScaleInHold(workload: GameWorkload, pods: readonly Pod[]): string | undefined {
  const hold = findScaleInHold(workload, listHolds(workload, pods));
  if (hold === undefined) return undefined;
  const pod = ordinalPodName(workload.metadata.name, hold.ordinal);
  return `The scale-in to ${resolveReplicas(workload.spec)} waits at ${pod}, which is held: remove ${hold.ordinal} from spec.updateStrategy.heldOrdinals to go on.`;
}

/** The holds that the stored status does not show as they are. */
export function findUnrecordedHolds(workload: GameWorkload, holds: readonly HeldOrdinal[]): number[] {
  const recorded = new Map(recordedHoldsOf(workload).map(({ ordinal, revision }) => [ordinal, revision]));
  return holds
    .filter(({ ordinal, revision }) => !recorded.has(ordinal) || recorded.get(ordinal) !== revision)
    .map(({ ordinal }) => ordinal);
}

const MAX_NAMED_PODS = 10;

/** Such as `zone-1, zone-2 at zone-7d4f; zone-9 without a pod so far`. */
export function describeOrdinals(workloadName: string, all: readonly HeldOrdinal[] = []): string | undefined {
  const groups = [...Map.groupBy(all, ({ revision }) => revision)].map(([revision, holds]) => {
    const pods = truncateList(holds, MAX_NAMED_PODS, ({ ordinal }) => ordinalPodName(workloadName, ordinal));
    return `${pods} ${revision === undefined ? 'without a pod so far' : `at ${printable(revision)}`}`;
  });
  return groups.join('; ') || undefined;
}
