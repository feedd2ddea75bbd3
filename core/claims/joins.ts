/** Allocates a claimed pod again. A join adds no claim, but keeps the pod's claim open. See docs/adr/0059-allocator.md. */
import {
  CLAIM_DATA_ANNOTATION,
  CLAIM_LABEL,
  CLAIMED_AT_ANNOTATION,
  JOINS_ANNOTATION,
  OPEN_LABEL,
} from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { hasGameExited } from '../pods/game-containers.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { isActive } from '../pods/predicates.ts';
import {
  buildClaimPatch,
  buildUnclaimPatch,
  claimDataOf,
  claimedAtMs,
  isClaimed,
  isClaimedByGame,
  isClaimedForMatch,
  isReserved,
  isShared,
  type PodPatch,
} from './claim.ts';
import { type ClaimData, mergeData } from './data.ts';
import { joinsOf } from './old-formats.ts';

/** Each update of the pod carries them. */
const MAX_JOIN_IDS = 256;
/** Stands for the joins whose IDs no longer fit. It is no ID, so no unclaim removes it. */
const EARLIER = '...';

export const labelOf = ({ metadata }: Pod): string => metadata.labels?.[CLAIM_LABEL] ?? '';

export const isJoined = (pod: Pod): boolean => isClaimed(pod) && !isShared(pod) && joinsOf(pod) !== undefined;

/**
 * Readiness does not count, and neither does the revision: whoever looks for a running world would otherwise start a second
 * copy. With `OPEN_LABEL`, the pod's claims are counted.
 */
export const takesJoins = (pod: Pod): boolean =>
  isClaimedForMatch(pod) &&
  !isShared(pod) &&
  !isReserved(pod) &&
  pod.metadata.labels?.[OPEN_LABEL] === undefined &&
  isActive(pod) &&
  !hasGameExited(pod, undefined);

/** The IDs that keep the claim of a pod open, unless that is shared. */
export function listHolderIds(pod: Pod): string[] {
  if (!isClaimed(pod)) return [];
  return joinsOf(pod)?.split(' ') ?? [labelOf(pod)];
}

/** Without the placeholder for those that no longer fit. */
export const listJoinedIds = (pod: Pod): string[] => listHolderIds(pod).filter((id) => id !== EARLIER);

/** Every request asks this of every pod, and few have the ID. */
export function hasHolder(pod: Pod, id: string): boolean {
  const joins = pod.metadata.annotations?.[JOINS_ANNOTATION];
  const mayHave = labelOf(pod) === id || joins?.includes(id) === true;
  return mayHave && listHolderIds(pod).includes(id);
}

/** Whether the pod may have holders that only its log still names. */
export const hasEarlierJoins = (pod: Pod): boolean => joinsOf(pod) !== undefined && hasHolder(pod, EARLIER);

/** The pod's data after these requests, of which the first claims a free pod. Null if it cannot take their metadata. */
export function findJoinedData(pod: Pod, requests: readonly ClaimData[]): string | undefined | null {
  if (!isClaimed(pod)) return mergeData(pod, requests[0]!, requests.slice(1));
  return mergeData(pod, { id: labelOf(pod), atMs: claimedAtMs(pod), data: claimDataOf(pod) }, requests);
}

function formatHolders(ids: readonly string[], claimId: string): string {
  const joins = ids.filter((id) => id !== claimId && id !== EARLIER);
  const isCut = joins.length > MAX_JOIN_IDS || ids.includes(EARLIER);
  const first = [...(ids.includes(claimId) ? [claimId] : []), ...(isCut ? [EARLIER] : [])];
  return [...first, ...joins.slice(-MAX_JOIN_IDS)].join(' ');
}

/** Claims, joins and unclaims a pod that is not shared. The claim ends only with the unclaim of its last holder. */
export function buildWholePatch(
  pod: Pod,
  { claims, unclaims }: { claims: readonly ClaimData[]; unclaims: readonly string[] },
  nowMs: number,
  autoscalerKeys: readonly string[],
): PodPatch {
  const ids = [...listHolderIds(pod).filter((id) => !unclaims.includes(id)), ...claims.map(({ id }) => id)];
  if (ids.length === 0) return buildUnclaimPatch(pod);
  // The game holds its own claim for as long as it has joins, or `joinsOf` would drop them.
  if (isClaimedByGame(pod) && !ids.includes(labelOf(pod))) ids.unshift(labelOf(pod));
  const [first] = claims;
  const claim =
    first && !isClaimed(pod) ? buildClaimPatch(pod, first.id, nowMs, first.data, autoscalerKeys) : undefined;
  if (claim !== undefined && claims.length === 1) return claim;
  // The sidecar tells a join by its time, so each has its own millisecond, even if the clocks of two replicas differ.
  const lastMs = (claim ? nowMs : Math.max(nowMs, claimedAtMs(pod) + 1)) + claims.length - 1;
  const annotations = {
    ...claim?.metadata.annotations,
    [JOINS_ANNOTATION]: formatHolders(ids, claim ? ids[0]! : labelOf(pod)),
    ...(first && {
      [CLAIMED_AT_ANNOTATION]: new Date(lastMs).toISOString(),
      [CLAIM_DATA_ANNOTATION]: findJoinedData(pod, claims) ?? claimDataOf(pod) ?? null,
    }),
  };
  return { metadata: { ...preconditions(pod), ...claim?.metadata, annotations } };
}
