/**
 * Decides when a plan can leave out pods at rest, and which ones. Only routine work qualifies: pods that are replaced,
 * updated or scaled in a few at a time. See docs/adr/0046-plan-a-sample.md.
 */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import { claimedAtMs } from '../../claims/claim.ts';
import { isGameStatefulSet } from '../../kinds.ts';
import { readAttention } from '../../outcome/attention.ts';
import { getHostPorts, listNumbers } from '../../pods/host-ports.ts';
import { ordinalOf } from '../../pods/ordinals.ts';
import { getPodIndex, isUnnumbered } from '../../pods/pod-index.ts';
import { getBatchLimit } from './create-batch.ts';
import { findUnschedulable } from './host-ports.ts';
import type { KindPlanner, PodGroup } from './kind-planner.ts';
import { listDrainedPods } from './leave-services.ts';
import { type OmittedPod, OmittedPods } from './omitted-pods.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker, Plan } from './types.ts';
import { filterDisruptedByUpdate } from './updates.ts';

/** A plan of all pods is needed again after this many pods have moved. */
export const SAMPLE_SIZE = 32;

/** These never concern a pod at rest. */
const WAITS_FOR_OTHER_PODS: ReadonlySet<Blocker['reason']> = new Set([
  'PodsNotReady',
  'GateWaiting',
  'PodTerminating',
  'WaitsForIndex',
]);

/** Whether the pod is available on a Ready node, and no move of it has begun. Time alone does not change that. */
const isAtRest = (view: PodView): boolean =>
  view.isAvailable &&
  view.isNodeReady &&
  !view.isBroken &&
  !view.isChosenByBcs &&
  view.stage.stage === 'none' &&
  (view.resize ?? view.mark ?? view.postUpdateMark) === undefined;

/** The end of an update depends on the last `maxSurge` old pods, so a plan must not get near the end of its sample. */
const getMargin = ({ old, limits }: PlanSnapshot): number => 2 + (old.length > 0 ? limits.maxSurge : 0);

/** Trouble is explained, and resolved, by looking at all pods. */
function hasTrouble(snapshot: PlanSnapshot, { blockers, trouble }: Plan): boolean {
  const { input, active, terminal, startFailures } = snapshot;
  const { unresolved, orphans = [], unselected = [], backOff, nowMs, workload } = input;
  return (
    trouble !== undefined ||
    readAttention(workload.status?.conditions) !== undefined ||
    blockers.some(({ reason }) => !WAITS_FOR_OTHER_PODS.has(reason)) ||
    unresolved.length + orphans.length + unselected.length > 0 ||
    backOff.untilMs > nowMs ||
    terminal.length + startFailures.streaks.length + startFailures.ports.length > 0 ||
    findUnschedulable(snapshot).length > 0 ||
    Number.isFinite(getBatchLimit(input, active))
  );
}

/** Superseded pods are updated before stable ones, so omitting some would change which pods the partition keeps. */
const hasSeveralOldRevisions = ({ old }: PlanSnapshot): boolean =>
  old.some(({ revision }) => revision !== old[0]?.revision);

/** Whether the plan is what it would be with the omitted pods. For a plan of all pods, whether the next can omit some. */
function isRoutine(snapshot: PlanSnapshot, plan: Plan, omitted: OmittedPods): boolean {
  const { nowMs } = snapshot.input;
  if (hasTrouble(snapshot, plan) || hasSeveralOldRevisions(snapshot)) return false;
  if (nowMs < omitted.sinceMs || nowMs >= omitted.untilMs) return false;
  const moved = plan.moves.flatMap((move) => ('uid' in move ? move.uid : []));
  return omitted.groups.every(
    ({ leading }) => leading.size - moved.filter((uid) => leading.has(uid)).length >= getMargin(snapshot),
  );
}

export const getSampleEndMs = ({ input }: PlanSnapshot): number => input.omitted?.untilMs ?? 0;

export function markIfRoutine<W extends GameWorkload, S extends PlanSnapshot>(
  kind: KindPlanner<W, S>,
  snapshot: S,
  toDelete: PodView[] | undefined,
  plan: Plan,
): Plan {
  const { omitted } = snapshot.input;
  if (omitted === undefined || toDelete === undefined) return plan;
  // The order of moves changes with each server that empties.
  if (snapshot.input.workload.spec.players && snapshot.old.length + toDelete.length > 0) return plan;
  if (listDrainedPods(snapshot).length > 0) return plan;
  if (!kind.canOmitPods(snapshot, toDelete) || !isRoutine(snapshot, plan, omitted)) return plan;
  const omitPods = (sampleSize: number) => omitPodsAtRest(snapshot, plan, kind.groupPods(snapshot), sampleSize);
  return { ...plan, routine: { omitPods } };
}

/** `groups` may have pods in any state and of several revisions. `untilMs` is the first deadline of any of them. */
function omitPodsAtRest(
  snapshot: PlanSnapshot,
  plan: Plan,
  { groups, untilMs }: { groups: PodGroup[]; untilMs?: number },
  sampleSize: number,
): OmittedPods {
  const { gates, nowMs } = snapshot.input;
  const omitted = new OmittedPods(nowMs, untilMs);
  // A command for a pod that seems to be gone would be dropped.
  const named = new Set([...plan.moves.map(({ pod }) => pod), ...Object.keys(gates.pods ?? {})]);
  const canOmit = (view: PodView): boolean => isAtRest(view) && !named.has(view.name) && !isUnnumbered(view.pod);
  const leadingCount = sampleSize + getMargin(snapshot);
  for (const { views, ...traits } of groups) {
    for (const [revision, alike] of Map.groupBy(views.filter(canOmit), (view) => view.revision)) {
      // The surge depends on how many pods the update disrupts. If only some, the leading ones cannot stand for the others.
      const disrupted = filterDisruptedByUpdate(snapshot, alike).length;
      if (disrupted > 0 && disrupted < alike.length) continue;
      const leading = new Set(alike.slice(0, leadingCount).map(({ uid }) => uid));
      const others = alike.slice(leadingCount).map((view) => toOmittedPod(view, snapshot));
      if (others.length > 0) omitted.add({ ...traits, revision, leading }, others);
    }
  }
  return omitted;
}

const toOmittedPod = (
  { pod, uid, name, createdAtMs }: PodView,
  { input: { workload, nodes } }: PlanSnapshot,
): OmittedPod => ({
  uid,
  name,
  ordinal: isGameStatefulSet(workload) ? ordinalOf(workload.metadata.name, name) : undefined,
  index: getPodIndex(pod),
  ports: listNumbers(getHostPorts(pod)),
  node: pod.spec.nodeName ?? '',
  zone: nodes[pod.spec.nodeName ?? '']?.zone ?? '',
  startedAtMs: Math.max(createdAtMs, claimedAtMs(pod)),
});
