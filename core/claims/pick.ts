/** Chooses the pod for a claim. Every claimant of Holdfast uses this. */
import { LEAVING_LABEL, MAX_SHARED_CLAIM_BYTES } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isActive } from '../pods/predicates.ts';
import { isClaimed } from './claim.ts';
import { countBytes, countRoom, listClaimIds, listClaims, type NewClaim, placesOf } from './matches.ts';

/** A pod that can take a claim. The numbers include the claims that are under way. */
export interface Candidate {
  pod: Pod;
  reserved: readonly NewClaim[];
  claims: number;
  room: number;
}

export interface Preferences {
  /** In order of preference. If there are any, the pod must match one. */
  selectors?: readonly ((candidate: Candidate) => boolean)[];
  /** Ignores the nodes, instead of filling the busiest so that the others can empty. */
  spreadsNodes?: boolean;
  /** Prefers the pod with the most room to the one with the most claims. */
  spreadsPods?: boolean;
}

export interface PickInput extends Preferences {
  claim: NewClaim;
  pods: readonly Pod[];
  /** The claims that are under way, which the pod does not show yet. */
  reservedOn(pod: Pod): readonly NewClaim[];
  /** Such a pod is taken only if no other matches its selector. */
  isAvoided(pod: Pod): boolean;
  /** From 0 to below 1. It keeps concurrent claimants apart. */
  random: number;
}

interface NodeLoad {
  claimed: number;
  free: number;
}

const isLeaving = (pod: Pod): boolean => !isClaimed(pod) && pod.metadata.labels?.[LEAVING_LABEL] === 'true';

function survey({ pods, reservedOn }: PickInput): { candidates: Candidate[]; nodes: Map<unknown, NodeLoad> } {
  const candidates: Candidate[] = [];
  const nodes = new Map<unknown, NodeLoad>();
  for (const pod of pods) {
    const reserved = reservedOn(pod);
    const room = countRoom(pod) - reserved.length;
    if (room > 0) candidates.push({ pod, reserved, room, claims: listClaimIds(pod).length + reserved.length });
    const load = nodes.get(pod.spec.nodeName) ?? { claimed: 0, free: 0 };
    nodes.set(pod.spec.nodeName, load);
    if (reserved.length > 0 || (isClaimed(pod) && isActive(pod))) load.claimed += 1;
    else if (room > 0) load.free += 1;
  }
  return { candidates, nodes };
}

const fitsData = (pod: Pod, { claim, reservedOn }: PickInput): boolean =>
  placesOf(pod) === undefined || countBytes([...listClaims(pod), ...reservedOn(pod), claim]) <= MAX_SHARED_CLAIM_BYTES;

function keepLowest<T>(items: readonly T[], rank: (item: T) => number): T[] {
  const ranks = items.map(rank);
  const lowest = ranks.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  return items.filter((_, index) => ranks[index] === lowest);
}

export function pickPod(input: PickInput): Pod | undefined {
  const { selectors = [], spreadsNodes, spreadsPods, isAvoided, random } = input;
  const { candidates, nodes } = survey(input);
  const matching = candidates
    .map((each) => ({ ...each, selector: selectors.length === 0 ? 0 : selectors.findIndex((test) => test(each)) }))
    .filter(({ selector }) => selector !== -1);
  type Rank = (candidate: (typeof matching)[number]) => number;
  const byNode: Rank[] = [
    ({ pod }) => -(nodes.get(pod.spec.nodeName)?.claimed ?? 0),
    ({ pod }) => -(nodes.get(pod.spec.nodeName)?.free ?? 0),
  ];
  const ranks: Rank[] = [
    ({ pod }) => Number(isLeaving(pod)),
    ({ selector }) => selector,
    ({ pod }) => Number(isAvoided(pod)),
    ({ claims, room }) => -(spreadsPods ? room : claims),
    ...(spreadsNodes ? [] : byNode),
  ];
  // Reading the data of all candidates would cost more than the rest.
  for (let left = matching; left.length > 0; ) {
    const best = ranks.reduce(keepLowest<(typeof matching)[number]>, left);
    const chosen = best[Math.floor(random * best.length)];
    if (chosen === undefined || fitsData(chosen.pod, input)) return chosen?.pod;
    left = left.filter((each) => each !== chosen);
  }
  return undefined;
}
