/** Decides which unclaimed pods of a fleet will never be offered again. The planner and the offer loop share this. */
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { getMoveMark } from '../pods/marks.ts';
import { ownContainersOf } from '../pods/own-containers.ts';
import { revisionOf } from '../pods/predicates.ts';
import { isAborted } from '../reasons.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { isRetired, retiredBy, stateOf } from './claim.ts';

/**
 * Written with the label `free`, and removed when Holdfast withdraws that. The value is the restart counts of the
 * containers at the time of the offer.
 */
export const OFFER_ANNOTATION = 'holdfast.dev/offer';

export const formatRestartCounts = (pod: Pod): string =>
  pod.spec.containers.map(({ name }) => containerStatusOf(pod, name)?.restartCount ?? 0).join();

/** The counts of `OFFER_ANNOTATION`, by the names of the containers. Undefined if the pod lacks it. */
export function readRestartCountsAtOffer({ metadata, spec }: Pod): Map<string, number | undefined> | undefined {
  const counts = metadata.annotations?.[OFFER_ANNOTATION]?.split(',').map(Number);
  return counts && new Map(spec.containers.map(({ name }, index) => [name, counts[index]]));
}

/** An injected container has seen nothing of a match. */
export function hasRestartedSinceOffer(pod: Pod): boolean {
  const atOffer = readRestartCountsAtOffer(pod);
  return ownContainersOf(pod).some(
    ({ name }) => atOffer?.get(name) !== (containerStatusOf(pod, name)?.restartCount ?? 0),
  );
}

interface SpentInput {
  workload: GameWorkload;
  /** The revision of an aborted rollout. */
  abortedRevision: string | undefined;
  /** Whether `podsToDelete` names the pod. */
  isListed: boolean;
}

export function findAbortedRevision({ status = {} }: GameWorkload): string | undefined {
  return isAborted(status) && status.updateRevision !== status.currentRevision ? status.updateRevision : undefined;
}

/** A claimant removes only labels, so the annotation of the offer remains. */
const wasUnclaimed = (pod: Pod): boolean =>
  stateOf(pod) === undefined && pod.metadata.annotations?.[OFFER_ANNOTATION] !== undefined;

/** Without this rule, old servers that come back after each match would keep a rollout from ending. */
export function isRevisionWanted(revision: string, input: Omit<SpentInput, 'isListed'>): boolean {
  const { workload, abortedRevision } = input;
  const { status = {} } = workload;
  // A new workload has pods before it has a status.
  if (status.updateRevision === undefined) return true;
  const hasShare = workload.kind === 'GameDeployment' && workload.status?.fleet?.canaryShare !== undefined;
  const keepsStable = abortedRevision !== undefined || hasShare || (status.updateStrategy?.partition ?? 0) > 0;
  return revision === status.updateRevision || (revision === status.currentRevision && keepsStable);
}

/** `spec.fleet` has been added to a workload with pods, and its status does not yet say when. */
export const isBecomingFleet = ({ status }: GameDeployment): boolean => !status?.fleet && (status?.replicas ?? 0) > 0;

export const findFleetSince = (workload: GameDeployment, nowMs: number): string | undefined =>
  isBecomingFleet(workload) ? formatRfc3339(nowMs) : workload.status?.fleet?.since;

/** Players may have joined such a pod without a claim. An adopted pod can be older than its workload. */
function predatesFleet({ metadata }: Pod, workload: GameWorkload): boolean {
  if (workload.kind !== 'GameDeployment' || metadata.annotations?.[OFFER_ANNOTATION] !== undefined) return false;
  const since = workload.status?.fleet?.since ?? workload.metadata.creationTimestamp;
  return parseTimestampMs(metadata.creationTimestamp) < parseTimestampMs(since);
}

export const WHY_RETIRED = {
  request: 'its eviction or deletion was requested',
  shutdown: 'its game has called Shutdown',
  unhealthy: 'its game has stopped sending health pings',
} as const;

/** Returns the reason for the pod's deletion, or undefined if the pod is still of use. */
export function findWhySpent(pod: Pod, input: SpentInput): string | undefined {
  const revision = revisionOf(pod);
  if (input.isListed) return 'it is listed in spec.scaleStrategy.podsToDelete';
  if (isRetired(pod)) return WHY_RETIRED[retiredBy(pod) ?? 'request'];
  if (getMoveMark(pod)?.isFailedStart) return 'it has failed, although its game still runs';
  if (revision === input.abortedRevision) return `the rollout to ${revision} was aborted`;
  if (predatesFleet(pod, input.workload)) return 'it is older than spec.fleet, and may have players';
  if (!wasUnclaimed(pod)) return undefined;
  // The new process has seen the claim at its start, and may have loaded that match.
  if (hasRestartedSinceOffer(pod)) return 'it restarted during its claim';
  return isRevisionWanted(revision, input) ? undefined : `its claim has ended, and ${revision} is outdated`;
}
