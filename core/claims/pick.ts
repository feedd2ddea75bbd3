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

const isLeaving = (pod: Pod): boolean => pod.metadata.labels?.[LEAVING_LABEL] === 'true' && !isClaimed(pod);

interface Summary extends Omit<Candidate, 'pod' | 'reserved'> {
  isLoad: boolean;
}

/** Every claim surveys all pods, and few of them have changed since the last. A pod's object is replaced when it does. */
const summaries = new WeakMap<Pod, Summary>();

function summarize(pod: Pod): Summary {
  const known = summaries.get(pod);
  if (known !== undefined) return known;
  const summary = { room: countRoom(pod), claims: listClaimIds(pod).length, isLoad: isClaimed(pod) && isActive(pod) };
  summaries.set(pod, summary);
  return summary;
}

interface Match extends Candidate {
  /** The index of the first selector that it matches. */
  selector: number;
  node: NodeLoad;
}

function listMatches({ pods, reservedOn, selectors = [] }: PickInput): Match[] {
  const matches: Match[] = [];
  const nodes = new Map<string | undefined, NodeLoad>();
  for (const pod of pods) {
    const { room, claims, isLoad } = summarize(pod);
    const reserved = reservedOn(pod);
    const node = nodes.get(pod.spec.nodeName) ?? { claimed: 0, free: 0 };
    nodes.set(pod.spec.nodeName, node);
    if (isLoad || reserved.length > 0) node.claimed += 1;
    else if (room > 0) node.free += 1;
    if (room <= reserved.length) continue;
    const match = { pod, reserved, node, room: room - reserved.length, claims: claims + reserved.length, selector: 0 };
    if (selectors.length > 0) match.selector = selectors.findIndex((test) => test(match));
    if (match.selector !== -1) matches.push(match);
  }
  return matches;
}

const fitsData = (pod: Pod, { claim, reservedOn }: PickInput): boolean =>
  placesOf(pod) === undefined || countBytes([...listClaims(pod), ...reservedOn(pod), claim]) <= MAX_SHARED_CLAIM_BYTES;

type Rank = (match: Match) => number;

function keepLowest(matches: readonly Match[], rank: Rank): Match[] {
  let [kept, lowest]: [Match[], number] = [[], Number.POSITIVE_INFINITY];
  for (const match of matches) {
    const value = rank(match);
    if (value < lowest) [kept, lowest] = [[], value];
    if (value === lowest) kept.push(match);
  }
  return kept;
}

const BY_NODE: Rank[] = [({ node }) => -node.claimed, ({ node }) => -node.free];

export function pickPod(input: PickInput): Pod | undefined {
  const { spreadsNodes, spreadsPods, isAvoided, random } = input;
  const ranks: Rank[] = [
    ({ pod }) => Number(isLeaving(pod)),
    ({ selector }) => selector,
    ({ pod }) => Number(isAvoided(pod)),
    ({ claims, room }) => -(spreadsPods ? room : claims),
    ...(spreadsNodes ? [] : BY_NODE),
  ];
  // Reading the data of all candidates would cost more than the rest.
  for (let left = listMatches(input); left.length > 0; ) {
    const best = ranks.reduce(keepLowest, left);
    const chosen = best[Math.floor(random * best.length)];
    if (chosen === undefined || fitsData(chosen.pod, input)) return chosen?.pod;
    left = left.filter((each) => each !== chosen);
  }
  return undefined;
}
