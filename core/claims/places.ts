/** Decides whether a pod takes further claims, and whether a claimed pod is told that it is outdated. */

import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { countDesired } from '../kinds.ts';
import { getMoveMark, getPostUpdateMark } from '../pods/marks.ts';
import { findLeavingTaints } from '../pods/node-taints.ts';
import { isActive, isNodeReady, revisionOf } from '../pods/predicates.ts';
import { awaitsPing } from '../pods/silent-game.ts';
import { isClaimed, isClaimedForMatch, isListedForDeletion } from './claim.ts';
import { listClaims } from './matches.ts';
import { isSplit } from './share.ts';
import { findAbortedRevision, hasRestartedSinceOffer, isRevisionWanted } from './spent.ts';

const isUpdateServing = ({ status = {} }: GameDeployment): boolean =>
  status.fleet?.revisions?.some(({ name }) => name === status.updateRevision) === true;

/** Whether a pod of the update revision is free or claimed, and no halt has the buffer refilled with the stable revision. */
export const isUpdateTakingOver = (workload: GameDeployment): boolean =>
  !workload.status?.fleet?.halted && isUpdateServing(workload);

/** Whether claims fill a fleet whose rollout has no pod yet. While players keep coming, no pod would ever empty. */
export function needsRoom(workload: GameDeployment): boolean {
  const { spec, status = {} } = workload;
  const { fleet, updateStrategy, updateRevision, currentRevision } = status;
  if (spec.fleet === undefined || fleet === undefined || fleet.claimed < spec.fleet.maxPods) return false;
  const isUpdating = updateRevision !== currentRevision && !fleet.halted && findAbortedRevision(workload) === undefined;
  const replicas = countDesired(workload);
  const wantsPod = isSplit(fleet.canaryShare) ? replicas > 0 : (updateStrategy?.partition ?? 0) < replicas;
  return isUpdating && wantsPod && !isUpdateServing(workload);
}

/** Whether this is the one pod that is left to empty then. The name decides, because it does not change with the claims. */
export function makesRoom(pod: Pod, workload: GameDeployment, siblings: () => readonly Pod[]): boolean {
  // The status lags, so a pod of the update revision may be claimed already.
  const isOld = (each: Pod): boolean => isActive(each) && revisionOf(each) !== workload.status?.updateRevision;
  const isCandidate = (each: Pod): boolean => isClaimedForMatch(each) && isOld(each);
  if (!needsRoom(workload) || !isCandidate(pod)) return false;
  const pods = siblings();
  if (pods.some((other) => other.metadata.name < pod.metadata.name && isCandidate(other))) return false;
  // Once the first pod has made room, a second game must not be told to stop taking players.
  return pods.filter((each) => isClaimed(each) && isOld(each)).length >= (workload.spec.fleet?.maxPods ?? 0);
}

/** The stable revision is not outdated until its successor takes over, or the fleet would run out of places. */
export function isOutdated(pod: Pod, workload: GameDeployment): boolean {
  const [revision, abortedRevision] = [revisionOf(pod), findAbortedRevision(workload)];
  if (revision === abortedRevision) return true;
  if (isRevisionWanted(revision, { workload, abortedRevision })) return false;
  return revision !== workload.status?.currentRevision || isUpdateTakingOver(workload);
}

/** Whether the pod's revision was aborted, or was superseded before it became stable. */
export function isAbandoned(pod: Pod, workload: GameDeployment): boolean {
  const { currentRevision, updateRevision, previousRevisions = [] } = workload.status ?? {};
  const revision = revisionOf(pod);
  if (revision === findAbortedRevision(workload)) return true;
  return updateRevision !== undefined && ![currentRevision, updateRevision, ...previousRevisions].includes(revision);
}

/** A claim that nobody ends would hold its place for as long as other matches keep the pod alive. */
export function closesAtMs(pod: Pod, { spec }: GameDeployment): number {
  const seconds = spec.fleet?.claimSeconds;
  const oldestMs = seconds === undefined ? undefined : listClaims(pod)[0]?.atMs;
  return oldestMs === undefined ? Number.POSITIVE_INFINITY : oldestMs + (seconds ?? 0) * 1000;
}

/** Whether a pod should be left to empty. With new claims it never would. */
export const mustEmpty = (pod: Pod, workload: GameDeployment, node: Node): boolean =>
  isOutdated(pod, workload) || findLeavingTaints(node).length > 0;

/** At an empty buffer no successor comes, so the servers of an earlier stable revision keep their room. They go last. */
export const isLastResort = (pod: Pod, workload: GameDeployment): boolean =>
  countDesired(workload) === 0 && !isAbandoned(pod, workload);

export function mayStayOpen(pod: Pod, workload: GameDeployment, node: Node | undefined, nowMs: number): boolean {
  if (node === undefined || !isNodeReady(node) || findLeavingTaints(node).length > 0 || awaitsPing(pod)) return false;
  // After a canceled deletion, the post-update hook must first undo what the pre-delete hook has told the server.
  if (isListedForDeletion(pod, workload) || (getMoveMark(pod) ?? getPostUpdateMark(pod)) !== undefined) return false;
  // A pod that has restarted is spent after its last claim.
  return !hasRestartedSinceOffer(pod) && nowMs < closesAtMs(pod, workload);
}
