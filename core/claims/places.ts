/** Decides whether a pod takes further claims, and whether a claimed pod is told that it is outdated. */
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { getMoveMark, getPostUpdateMark } from '../pods/marks.ts';
import { findLeavingTaints } from '../pods/node-taints.ts';
import { isNodeReady, revisionOf } from '../pods/predicates.ts';
import { isListedForDeletion } from './claim.ts';
import { listClaims } from './matches.ts';
import { findAbortedRevision, formatRestartCounts, isRevisionWanted, OFFER_ANNOTATION } from './spent.ts';

/** Whether a pod of the update revision is free or claimed, and no halt has the buffer refilled with the stable revision. */
export function isUpdateTakingOver({ spec, status = {} }: GameDeployment): boolean {
  const isHalted = status.pauseConditions?.some(({ reason }) => reason !== 'PausedByCanaryPauseStep');
  if (isHalted || spec.updateStrategy?.paused) return false;
  return status.fleet?.revisions?.some(({ name }) => name === status.updateRevision) === true;
}

/** The stable revision is not outdated until its successor takes over, or the fleet would run out of places. */
export function isOutdated(pod: Pod, workload: GameDeployment): boolean {
  const [revision, abortedRevision] = [revisionOf(pod), findAbortedRevision(workload)];
  if (revision === abortedRevision) return true;
  if (isRevisionWanted(revision, { workload, abortedRevision })) return false;
  return revision !== workload.status?.currentRevision || isUpdateTakingOver(workload);
}

/** A claim that nobody releases would hold its place for as long as other matches keep the pod alive. */
export function closesAtMs(pod: Pod, { spec }: GameDeployment): number {
  const seconds = spec.fleet?.claimSeconds;
  const oldestMs = seconds === undefined ? undefined : listClaims(pod)[0]?.atMs;
  return oldestMs === undefined ? Number.POSITIVE_INFINITY : oldestMs + (seconds ?? 0) * 1000;
}

/** Whether a pod should be left to empty. With new claims it never would. */
export const mustEmpty = (pod: Pod, workload: GameDeployment, node: Node): boolean =>
  isOutdated(pod, workload) || findLeavingTaints(node).length > 0;

export function mayStayOpen(pod: Pod, workload: GameDeployment, node: Node | undefined, nowMs: number): boolean {
  if (node === undefined || !isNodeReady(node) || mustEmpty(pod, workload, node)) return false;
  // After a canceled deletion, the post-update hook must first undo what the pre-delete hook has told the server.
  if (isListedForDeletion(pod, workload) || (getMoveMark(pod) ?? getPostUpdateMark(pod)) !== undefined) return false;
  // A pod that has restarted is spent after its last claim.
  const hasRestarted = pod.metadata.annotations?.[OFFER_ANNOTATION] !== formatRestartCounts(pod);
  return !hasRestarted && nowMs < closesAtMs(pod, workload);
}
