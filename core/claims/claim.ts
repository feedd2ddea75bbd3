/** Reads and writes the claim of a pod. See docs/adr/0044-claims.md. */
import {
  ALLOCATION_LOG_ANNOTATION,
  CLAIM_DATA_ANNOTATION,
  CLAIM_LABEL,
  CLAIMED_AT_ANNOTATION,
  CLOSED_LABEL,
  JOINS_ANNOTATION,
  OPEN_LABEL,
  OWN_CLAIM_PREFIXES,
  PLAYERS_CLAIM,
  RETIRED_BY_ANNOTATION,
  SHARED_CLAIM,
  STATE_LABEL,
} from '../../crds/api.ts';
import type { GameDeploymentSpec } from '../../crds/game-deployment.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { keepNodeWith, managedKeysOf } from '../pods/autoscaler-annotations.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { isActive, isReady } from '../pods/predicates.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

type Fleet = NonNullable<GameDeploymentSpec['fleet']>;

export const fleetOf = (workload: WorkloadOrGuard): Fleet | undefined =>
  workload.kind === 'GameDeployment' ? workload.spec.fleet : undefined;

export const stateOf = ({ metadata }: Pod): string | undefined => metadata.labels?.[STATE_LABEL];

/** Only the label decides, so a claim outlasts the removal of `spec.fleet`. */
export const isClaimed = (pod: Pod): boolean => stateOf(pod) === 'claimed';

/** Whether Holdfast holds the claim, for players who have joined by themselves. */
export const isClaimedForPlayers = (pod: Pod): boolean =>
  isClaimed(pod) && pod.metadata.labels?.[CLAIM_LABEL] === PLAYERS_CLAIM;

export const isOwnClaim = (pod: Pod, kind: keyof typeof OWN_CLAIM_PREFIXES): boolean =>
  isClaimed(pod) && pod.metadata.labels?.[CLAIM_LABEL] === OWN_CLAIM_PREFIXES[kind] + pod.metadata.uid;

/** Whether the claim is the game's own `Reserve`. It protects the pod as any claim does, but is no match. */
export const isReserved = (pod: Pod): boolean => isOwnClaim(pod, 'reserved');

export const isClaimedByGame = (pod: Pod): boolean => isOwnClaim(pod, 'allocated') || isReserved(pod);

/** Whether the pod's claims are those of `fleet.claimsPerPod`. */
export const isShared = (pod: Pod): boolean => isClaimed(pod) && pod.metadata.labels?.[CLAIM_LABEL] === SHARED_CLAIM;

/** Whether the pod takes further claims as long as it has room. */
export const isOpen = (pod: Pod): boolean => isShared(pod) && pod.metadata.labels?.[OPEN_LABEL] !== undefined;

/** Whether no request that only asks for room may get the pod. */
export const isClosed = (pod: Pod): boolean => pod.metadata.labels?.[CLOSED_LABEL] === 'true' && isClaimed(pod);

/** Whether a matchmaker holds the claim. */
export const isClaimedForMatch = (pod: Pod): boolean => isClaimed(pod) && !isClaimedForPlayers(pod);

/** Whether the pod has the label that matchmakers watch. It can lag behind the pod's state. */
export const isOffered = (pod: Pod): boolean => stateOf(pod) === 'free';

/** Whether the admission policy would let a claim through. */
export const isFree = (pod: Pod): boolean => isOffered(pod) && isActive(pod) && isReady(pod);

/** Somebody has asked to remove the pod, so it is never offered again. */
export const isRetired = (pod: Pod): boolean => stateOf(pod) === 'retired';

export type RetiredBy = 'shutdown' | 'unhealthy';

/** Why the sidecar of the Agones SDK has retired its pod, if it has. */
export function retiredBy(pod: Pod): RetiredBy | undefined {
  const cause = isRetired(pod) ? pod.metadata.annotations?.[RETIRED_BY_ANNOTATION] : undefined;
  return cause === 'shutdown' || cause === 'unhealthy' ? cause : undefined;
}

/** The merge patch with which the sidecar retires its pod. */
export const buildOwnRetirePatch = (pod: Pod, cause: RetiredBy): PodPatch => ({
  metadata: {
    ...preconditions(pod),
    labels: { [STATE_LABEL]: 'retired', [CLAIM_LABEL]: null },
    annotations: { [RETIRED_BY_ANNOTATION]: cause },
  },
});

/** `podsToDelete` ends a claim on purpose. */
export const isListedForDeletion = ({ metadata }: Pod, workload: WorkloadOrGuard): boolean =>
  workload.kind === 'GameDeployment' && workload.spec.scaleStrategy?.podsToDelete?.includes(metadata.name) === true;

/** The time of the pod's latest claim or join. Without the annotation, the pod's creation is the only bound that is known. */
export const claimedAtMs = ({ metadata }: Pod): number =>
  parseTimestampMs(metadata.annotations?.[CLAIMED_AT_ANNOTATION]) || parseTimestampMs(metadata.creationTimestamp) || 0;

/** A reservation's data is its end, if it has one. */
const reservedUntilMs = (pod: Pod): number => parseTimestampMs(claimDataOf(pod)) || Number.POSITIVE_INFINITY;

/** When the pre-delete hook may end the claim. Infinite without `claimSeconds`, and if the claim ends with its last player. */
export const claimExpiresAtMs = (pod: Pod, fleet: Fleet | undefined): number =>
  fleet?.claimSeconds === undefined || isClaimedForPlayers(pod)
    ? Number.POSITIVE_INFINITY
    : (isReserved(pod) ? reservedUntilMs(pod) : claimedAtMs(pod)) + fleet.claimSeconds * 1000;

/** Text that only the claimant and the server interpret. */
export const claimDataOf = ({ metadata }: Pod): string | undefined => metadata.annotations?.[CLAIM_DATA_ANNOTATION];

type Keys = Record<string, string | null>;

export interface PodPatch {
  metadata: { labels?: Keys; annotations: Keys };
}

/** The merge patch of a claimant. A claim without data removes any that an earlier claim has left. */
export const buildClaimPatch = (
  pod: Pod,
  id: string,
  nowMs: number,
  data?: string,
  autoscalerKeys: readonly string[] = managedKeysOf(pod),
): PodPatch => ({
  metadata: {
    ...preconditions(pod),
    labels: { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: id },
    annotations: {
      ...keepNodeWith(autoscalerKeys),
      // A game with the Agones SDK tells two matches apart by their times.
      [CLAIMED_AT_ANNOTATION]: new Date(nowMs).toISOString(),
      [CLAIM_DATA_ANNOTATION]: data ?? null,
      [JOINS_ANNOTATION]: null,
      [ALLOCATION_LOG_ANNOTATION]: null,
    },
  },
});

export const buildUnclaimPatch = (pod: Pod): PodPatch => ({
  metadata: {
    ...preconditions(pod),
    labels: { [STATE_LABEL]: null, [CLAIM_LABEL]: null },
    annotations: { [CLAIM_DATA_ANNOTATION]: null, [JOINS_ANNOTATION]: null, [ALLOCATION_LOG_ANNOTATION]: null },
  },
});

/** Keeps new claims and joins off the pod. A shared pod keeps its claims, and any other loses its claim. */
export const buildRetirePatch = (pod: Pod): object => ({
  metadata: {
    ...preconditions(pod),
    labels: isOpen(pod)
      ? { [OPEN_LABEL]: null }
      : { [STATE_LABEL]: 'retired', ...(isClaimed(pod) && { [CLAIM_LABEL]: null }) },
  },
});
