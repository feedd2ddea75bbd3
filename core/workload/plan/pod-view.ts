/** A PodView holds the properties that the planner derives from a pod, computed once per plan. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isChosenBefore } from '../../hooks/inherited-runs.ts';
import { type InPlaceStage, inPlaceStageOf } from '../../pods/in-place/state.ts';
import {
  BROKEN_AFTER_MS,
  conditionOf,
  faultOf,
  isActive,
  isBroken,
  isScheduled,
  isTerminal,
  isTerminating,
  readySinceMs,
  revisionOf,
  servesLongEnough,
  servingSinceMs,
} from '../../pods/predicates.ts';
import { momentOf } from '../../util/timestamps.ts';
import { MOVE_ANNOTATION, UPDATED_ANNOTATION } from '../../well-known-keys.ts';
import type { Mark, PlanInput, Unresolved } from './types.ts';

export interface PodView {
  pod: Pod;
  name: string;
  uid: string;
  resourceVersion: string;
  revision: string;
  isActive: boolean;
  isTerminal: boolean;
  isTerminating: boolean;
  isScheduled: boolean;
  isPending: boolean;
  isReady: boolean;
  /** Serving for at least minReadySeconds. The status reports this count. */
  isAvailable: boolean;
  /**
   * Active and Ready, with a readiness gate that is not False. Such a pod may become available before a write is
   * applied, so moving it counts as a disruption.
   */
  isServing: boolean;
  /** The pod itself is failing, as opposed to its node, so moving it needs no budget. */
  isBroken: boolean;
  isNodeReady: boolean;
  /** Epoch milliseconds, parsed once because sorting compares it repeatedly. */
  createdAtMs: number;
  /** Epoch milliseconds, or 0 if the pod is not ready. */
  readySinceMs: number;
  stage: InPlaceStage;
  mark?: Mark;
  /** Set from an in-place update until the post-update hook passes. */
  owes?: Mark;
  /** A BCS operator already started this pod's hook, so its players may be draining. */
  isChosenBefore: boolean;
  /** An unresolved write that was sent for the pod's current resourceVersion. */
  unresolved?: Unresolved;
}

/** Returns undefined if the annotation is missing or malformed. */
export const markOf = (pod: Pod): Mark | undefined => readMark(pod, MOVE_ANNOTATION);

export const owedMarkOf = (pod: Pod): Mark | undefined => readMark(pod, UPDATED_ANNOTATION);

/** Returns the names of the HookRuns that the pod's marks refer to. */
export const runsNamedBy = (pod: Pod): string[] =>
  [markOf(pod), owedMarkOf(pod)].flatMap((mark) => (mark === undefined ? [] : [mark.hookRun]));

function readMark(pod: Pod, annotation: string): Mark | undefined {
  const text = pod.metadata.annotations?.[annotation];
  if (text === undefined) return undefined;
  try {
    const mark = JSON.parse(text) as Partial<Mark> | null;
    return typeof mark?.attempt === 'string' && typeof mark.hookRun === 'string' ? (mark as Mark) : undefined;
  } catch {
    return undefined;
  }
}

/** Avoids a scan per pod: a large workload can have many pods and many unresolved writes. */
function groupWritesByUid(unresolved: Unresolved[]): ReadonlyMap<string | undefined, Unresolved[]> {
  return Map.groupBy(
    unresolved.filter(({ act }) => act !== 'create'),
    ({ uid }) => uid,
  );
}

/** An unresolved write can be applied only to the resourceVersion that it was sent for. */
const findUnresolvedWrite = (
  { metadata }: Pod,
  writesByUid: ReturnType<typeof groupWritesByUid>,
): Unresolved | undefined =>
  writesByUid.size === 0
    ? undefined
    : writesByUid.get(metadata.uid)?.find(({ resourceVersion }) => resourceVersion === metadata.resourceVersion);

/**
 * Builds the views in input order. They are not cached between plans: a cache makes later plans about an eighth faster,
 * but the first plan about 50% slower.
 */
export function viewPods(input: PlanInput<GameWorkload>, minReadySeconds: number): PodView[] {
  const writesByUid = groupWritesByUid(input.unresolved);
  return input.pods.map((pod) =>
    buildPodView(pod, input, { minReadySeconds, unresolved: findUnresolvedWrite(pod, writesByUid) }),
  );
}

function buildPodView(
  pod: Pod,
  input: PlanInput<GameWorkload>,
  { minReadySeconds, unresolved }: { minReadySeconds: number; unresolved: Unresolved | undefined },
): PodView {
  const node = input.nodes[pod.spec.nodeName ?? ''];
  const isNodeReady = node?.ready ?? false;
  const ready = conditionOf(pod, 'Ready');
  const readySince = readySinceMs(pod, ready);
  const servingSince = servingSinceMs(pod, readySince);
  return {
    pod,
    name: pod.metadata.name,
    uid: pod.metadata.uid ?? '',
    resourceVersion: pod.metadata.resourceVersion ?? '',
    revision: revisionOf(pod),
    isActive: isActive(pod),
    isTerminal: isTerminal(pod),
    isTerminating: isTerminating(pod),
    isScheduled: isScheduled(pod),
    isPending: (pod.status?.phase ?? 'Pending') === 'Pending',
    isReady: readySince !== undefined,
    isAvailable: servesLongEnough(servingSince, minReadySeconds, input.nowMs),
    isServing: servingSince !== undefined,
    isBroken: isBroken(pod, isNodeReady, input.nowMs, ready),
    isNodeReady,
    createdAtMs: momentOf(pod.metadata.creationTimestamp) || 0,
    readySinceMs: readySince ?? 0,
    stage: inPlaceStageOf(pod, input.nowMs),
    mark: markOf(pod),
    owes: owedMarkOf(pod),
    isChosenBefore: isChosenBefore(pod, input.hookRuns),
    unresolved,
  };
}

/** Whether a container restart is pending. The pod may still be serving if no readiness gate is False. */
export const isChanging = ({ stage }: PodView): boolean => stage.stage === 'restarting';

/** Whether a partly updated pod is back in service, so that patching its next container disrupts it again. */
export const isHalfWay = ({ stage, isServing }: PodView): boolean => stage.stage === 'next' && isServing;

/** Whether the budget can rely on the pod: it is available, with no unresolved write and no pending restart. */
export const isSpendable = (view: PodView): boolean =>
  view.isAvailable && view.unresolved === undefined && !isChanging(view);

/** The actual state of such a pod is unknown. */
export const isOnLostNode = ({ pod, isNodeReady }: PodView): boolean => pod.spec.nodeName !== undefined && !isNodeReady;

export const isDown = ({ isBroken, isServing }: PodView): boolean => isBroken && !isServing;

/** Whether the pod is down and not merely starting: it has had time to start, or a container reports an error. */
export const isStuck = (view: PodView, nowMs: number): boolean =>
  isDown(view) && (view.createdAtMs + BROKEN_AFTER_MS <= nowMs || faultOf(view.pod) !== undefined);
