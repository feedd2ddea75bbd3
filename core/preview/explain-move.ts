/** Says what a move of the planner means for its pod, and why the planner chose it. */

import type { Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { isListedForDeletion } from '../claims/claim.ts';
import { getHookForCause, getLifecycleHook } from '../hooks/lifecycle.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { WAIT_HOOK } from '../players/wait.ts';
import { hasLoader } from '../pods/hot-patch/loader-status.ts';
import { isReload, type RevisionDiff } from '../pods/in-place/diff.ts';
import { imagePatchOf } from '../pods/in-place/state.ts';
import { causeOfMark } from '../pods/marks.ts';
import { ordinalOf } from '../pods/ordinals.ts';
import { isStoppingMove } from '../workload/plan/disruption.ts';
import { getHookTypeForMark } from '../workload/plan/hooks/pod-hooks.ts';
import type { PodView } from '../workload/plan/pod-view.ts';
import type { PlanSnapshot } from '../workload/plan/snapshot.ts';
import { isBrokenSupersededPod } from '../workload/plan/superseded-pods.ts';
import type { Move } from '../workload/plan/types.ts';
import { isInPlaceStrategy, isRecreated } from '../workload/plan/updates.ts';
import type { PodChange } from './types.ts';

export interface MovedPod {
  snapshot: PlanSnapshot;
  view: PodView;
  diff: RevisionDiff;
  /** More pods than those of a surge are beyond `replicas`. */
  isScalingIn: boolean;
  /** `fleet.maxPods` leaves room for fewer pods than `replicas`. */
  isFull: boolean;
  /** A fleet replaces the pod, because it can never be offered again. */
  isSpent: boolean;
}

export const SCALE_IN_REASON = 'there are more pods than spec.replicas';
const FULL_REASON = 'there are more pods than spec.fleet.maxPods';

const SURGE_DELETE: PodChange = {
  action: 'surgeDelete',
  reason: 'maxSurge adds pods for the update, and as many go afterwards',
};

/** Undefined for a move that only prepares or ends another. */
export function explainMove(move: Move, moved: MovedPod): PodChange | undefined {
  const change = classify(move, moved);
  if (change === undefined) return undefined;
  const { workload } = moved.snapshot.input;
  const { mark, revision, pod } = moved.view;
  const guard = mark ?? (isStoppingMove(move) ? move.ifSilent?.mark : undefined);
  const isGuarded =
    guard !== undefined && (move.act === 'delete' || change.action === 'restart' || affectsPlayers(move));
  const wait = workload.spec.players && WAIT_HOOK;
  const before = isGuarded
    ? (getHookForCause(workload, getHookTypeForMark(guard), causeOfMark(guard)) ?? wait)
    : undefined;
  const hasNewConfig = move.act === 'patch-images' && 'slots' in moved.diff;
  const hasHookAfter = isRestartInPlace(move, pod) || hasNewConfig || 'postUpdateMark' in move;
  const after = hasHookAfter ? getLifecycleHook(workload, 'postinplace') : undefined;
  return { ...change, revision, hookBefore: before?.templateName, hookAfter: after?.templateName };
}

export const affectsPlayers = (move: Move): boolean => isStoppingMove(move) && move.permit !== 'none';

/** The move goes on with a reload or a hot patch that has begun before the plan. */
const continuesInService = (move: Move, pod: Pod): boolean =>
  move.act === 'patch-images' && move.isFollowUp === true && imagePatchOf(pod)?.delivery?.staysInService === true;

const isRestartInPlace = (move: Move, pod: Pod): boolean =>
  move.act === 'close-gate' || (move.act === 'patch-images' && move.isHot !== true && !continuesInService(move, pod));

function classify(move: Move, moved: MovedPod): PodChange | undefined {
  const { view } = moved;
  switch (move.act) {
    case 'delete':
      if (move.cause === 'stuck' && !view.isScheduled && !moved.isScalingIn)
        return { action: 'recreate', reason: move.reason };
      return move.cause === 'update' ? explainRecreation(moved) : explainDeletion(move.reason, moved);
    case 'close-gate':
    case 'patch-images':
      return explainPatch(move, moved);
    case 'resize':
      return { action: 'resize', reason: 'CPU or memory changes' };
    case 'patch-metadata':
      // This patch also ends a resize, which is counted already.
      return view.resize === undefined ? { action: 'relabel', reason: 'only labels or annotations change' } : undefined;
    default:
      return undefined;
  }
}

function explainPatch(move: Move, { view: { pod }, diff }: MovedPod): PodChange {
  const reason = describeChanges(diff);
  if (isRestartInPlace(move, pod)) return { action: 'restart', reason };
  if (isReload(diff) || (continuesInService(move, pod) && !imagePatchOf(pod)?.pending))
    return { action: 'reload', reason };
  return hasLoader(pod)
    ? { action: 'hotPatch', reason }
    : { action: 'restart', reason: 'a hot patch without the loader restarts the container on a standard kubelet' };
}

function describeChanges(diff: RevisionDiff): string {
  if (diff.kind !== 'images') return 'its update has begun';
  const { images, restarts = {}, reloads } = diff;
  const names = Object.keys(images);
  const byCause = Map.groupBy(Object.keys(restarts), (name) => restarts[name]);
  const parts = [
    names.length === 1 && `the image of ${names[0]} changes`,
    names.length > 1 && `the images of ${names.join(', ')} change`,
    ...[...byCause].map(([cause, all]) => `${cause} changes for ${all.join(', ')}`),
    reloads && `the files of ${reloads.join(', ')} change without a restart`,
  ];
  return parts.filter(Boolean).join(', and ') || 'a ConfigMap changes that no container mounts';
}

function explainRecreation({ snapshot, diff }: MovedPod): PodChange {
  if (!isRecreated(snapshot, diff)) return SURGE_DELETE;
  const action = 'recreate';
  if (diff.kind === 'restart') return { action, reason: 'the restartedAt annotation asks for new pods' };
  if (diff.kind !== 'other' || !isInPlaceStrategy(snapshot))
    return { action, reason: 'the update type is RollingUpdate' };
  const field = nameField(diff.where, snapshot.revisions.get(snapshot.target)?.template);
  return { action, reason: `${field} cannot change in place${diff.cause === undefined ? '' : ` (${diff.cause})`}` };
}

/** `spec.containers[0].env` becomes `containers[game].env`. */
const nameField = (where: string, template: PodTemplateSpec | undefined): string =>
  where
    .replace(/^spec\.(?!config$)/, '')
    .replace(
      /^(containers|initContainers)\[(\d+)\]/,
      (_, list: 'containers', index: string) => `${list}[${template?.spec[list]?.[Number(index)]?.name ?? index}]`,
    );

/** The planner deletes every surplus pod in the same way, whether the surplus comes from a scale-in or a surge. */
function explainDeletion(reason: string, moved: MovedPod): PodChange {
  const { snapshot, view, diff, isScalingIn, isFull, isSpent } = moved;
  const { workload } = snapshot.input;
  if (isGameStatefulSet(workload)) {
    const ordinal = ordinalOf(workload.metadata.name, view.name) ?? -1;
    if (workload.spec.reserveOrders?.includes(ordinal))
      return { action: 'scaleIn', reason: 'spec.reserveOrders has its ordinal' };
  } else if (isListedForDeletion(view.pod, workload)) return { action: 'scaleIn', reason };
  if (isSpent) return { action: 'recreate', reason };
  if (isScalingIn) return { action: 'scaleIn', reason: isFull ? FULL_REASON : SCALE_IN_REASON };
  const isReplaced = !isGameStatefulSet(workload) && view.revision !== snapshot.target && isRecreated(snapshot, diff);
  if (isReplaced) return explainRecreation(moved);
  if (isBrokenSupersededPod(view, snapshot)) return { action: 'recreate', reason };
  if (snapshot.limits.maxSurge === 0) return { action: 'scaleIn', reason: SCALE_IN_REASON };
  return SURGE_DELETE;
}
