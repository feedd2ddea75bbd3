/** Maps a GameStatefulSet's pods to slots. The cost depends on the pods that exist, and not on `replicas`. */
import type { GameStatefulSet } from '../../../../crds/game-stateful-set.ts';
import type { HeldOrdinal } from '../../../../crds/held-ordinals.ts';
import { listHolds, withKeptReplicas } from '../../../pods/held-ordinals.ts';
import { lastOrdinal, ordinalOf, ordinalPodName } from '../../../pods/ordinals.ts';
import { namedOrdinalsOf } from '../../../rollout/allowance.ts';
import { MAX_CREATES } from '../create-limits.ts';
import { isAwaitingPostUpdateHook, isUndisrupted, type PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { PlanInput } from '../types.ts';

export interface Slot {
  ordinal: number;
  name: string;
  /** The zero-based position among the unreserved ordinals. Surge slots follow the replica slots. */
  position: number;
  /** Whether the partition allows this slot's pod to be updated. */
  isBeyondPartition: boolean;
  /** A canary step names it, or it is held at the target revision. No other pod can take its place in the canary. */
  isNamed?: boolean;
  /** The revision that a held ordinal keeps. */
  heldRevision?: string;
  /** The revision that a released ordinal had. */
  releasedFrom?: string;
  /** Another released ordinal has to work at the target revision first. */
  awaitsFirstReleased?: true;
  /** The pod with this name, in any state. */
  view?: PodView;
}

/** Whether the slot's pod is at the target revision, in service, and done with its update and its post-update hook. */
export const isSettled = ({ target }: Pick<PlanSnapshot, 'target'>, { view }: Slot): boolean =>
  view !== undefined &&
  view.revision === target &&
  isUndisrupted(view) &&
  view.stage.stage === 'none' &&
  !isAwaitingPostUpdateHook(view);

/** `ordinals[i]` is the ordinal of `input.pods[i]`. */
interface Members {
  input: PlanInput<GameStatefulSet>;
  ordinals: number[];
  holds: HeldOrdinal[];
}

/** Drops the pods that are not named `<workload>-<ordinal>`, even if the workload owns them. A held ordinal can raise `replicas`. */
export function getMembers(unfiltered: PlanInput<GameStatefulSet>): Members {
  const { name } = unfiltered.workload.metadata;
  const holds = listHolds(unfiltered.workload, unfiltered.pods);
  const workload = withKeptReplicas(unfiltered.workload, holds);
  const members: Members = { input: { ...unfiltered, workload, pods: [] }, ordinals: [], holds };
  for (const pod of unfiltered.pods) {
    const ordinal = ordinalOf(name, pod.metadata.name);
    if (ordinal === undefined) continue;
    members.input.pods.push(pod);
    members.ordinals.push(ordinal);
  }
  return members;
}

/**
 * Returns the replica and surge slots in ascending order: all that have a pod or an issued name, or are named or
 * held, and the lowest `MAX_CREATES` others. No plan can fill more than those, so the remaining empty slots are not listed.
 */
export function buildSlots({ limits, views, stable }: PlanSnapshot, { input, ordinals, holds }: Members): Slot[] {
  const { metadata, spec } = input.workload;
  const used = new Map<number, PodView | undefined>();
  const held = new Map(holds.map(({ ordinal, revision = stable }) => [ordinal, revision]));
  for (const ordinal of [...held.keys(), ...namedOrdinalsOf(input.allowance ?? {})]) used.set(ordinal, undefined);
  for (const { pod } of input.issued) used.set(ordinalOf(metadata.name, pod) ?? -1, undefined);
  for (const [index, ordinal] of ordinals.entries()) used.set(ordinal, views[index]);
  const reserved = new Set(spec.reserveOrders);
  // A surge pod would run the new revision on the volumes of a held ordinal that is scaled in.
  const last = held.size === 0 || limits.replicas === 0 ? -1 : lastOrdinal(limits.replicas, reserved);
  for (const ordinal of held.keys()) if (ordinal > last) reserved.add(ordinal);
  const size = limits.replicas + limits.maxSurge;
  const toSlot = (ordinal: number, position: number): Slot => {
    const view = used.get(ordinal);
    const name = view?.name ?? ordinalPodName(metadata.name, ordinal);
    return {
      ordinal,
      name,
      position,
      isBeyondPartition: position >= limits.partition,
      view,
      heldRevision: held.get(ordinal),
    };
  };

  const slots: Slot[] = [];
  let next = 0;
  for (let empty = 0; slots.length < size && empty < MAX_CREATES; next += 1) {
    if (reserved.has(next)) continue;
    if (!used.has(next)) empty += 1;
    slots.push(toSlot(next, slots.length));
  }
  if (slots.length === size) return slots;

  // Each reserved ordinal lowers the positions above it by one.
  let skipped = next - slots.length;
  const higher = [...new Set([...used.keys(), ...reserved])].filter((ordinal) => ordinal >= next);
  for (const ordinal of higher.sort((a, b) => a - b)) {
    if (reserved.has(ordinal)) skipped += 1;
    else if (ordinal - skipped < size) slots.push(toSlot(ordinal, ordinal - skipped));
  }
  return slots;
}
