/** Chooses the pod for a claim. Every claimant of Holdfast uses this. */
import {
  LEAVING_LABEL,
  MAX_CLAIM_DATA_BYTES,
  MAX_SHARED_CLAIM_BYTES,
  MAX_VALUES_BYTES,
  OUTDATED_LABEL,
  VALUES_ANNOTATION,
} from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { UserFacingError } from '../errors.ts';
import { hasGameExited } from '../pods/game-containers.ts';
import { isActive, isReady } from '../pods/predicates.ts';
import { controllerOf } from '../util/ownership.ts';
import { hasLogRoom } from './allocation-log.ts';
import { claimDataOf, claimedAtMs, isClaimed, isClosed, isReserved } from './claim.ts';
import { byteLengthOf } from './data.ts';
import { findJoinedData, takesJoins } from './joins.ts';
import {
  changesCounters,
  countBytes,
  countRoom,
  findValuesAfter,
  listClaimIds,
  listClaims,
  type NewClaim,
  sharesPlaces,
} from './matches.ts';
import { awaitsFirstMatch, countsForShare, drawsCanary, shareOf } from './share.ts';
import { formatValues } from './values.ts';

/** The request would grow a free server beyond a limit, or the server that it names, so waiting for room would not help. */
export class OversizeError extends UserFacingError {}

/** Only servers whose logs are full could take the request, so it may succeed soon. */
export class BusyError extends UserFacingError {}

/** A pod that can take a claim or a join. The numbers include the claims that are under way. A join needs no room. */
export interface Candidate {
  pod: Pod;
  reserved: readonly NewClaim[];
  claims: number;
  room: number;
  isJoin: boolean;
}

export interface Selector {
  matches(candidate: Candidate): boolean;
  /** Whether it looks for this very server, which is in use. No later selector is then tried, even if the server has no room. */
  names?(candidate: Candidate): boolean;
  /** The indexes of the selectors that ask for the same labels in the other state, free or in use. */
  listTwins?(): number[];
}

export interface Preferences {
  /** In order of preference. If there are any, the pod must match one. */
  selectors?: readonly Selector[];
  /** Whether the selectors also see the pods that take joins. */
  mayJoin?: boolean;
  /** The lowest goes first: among the pods of the best nodes, or with `spreadsNodes` among all. */
  priorities?: readonly ((candidate: Candidate) => number)[];
  /** Ignores the nodes, instead of filling the busiest so that the others can empty. */
  spreadsNodes?: boolean;
  /** Prefers the pod with the most room to the one with the most claims. */
  spreadsPods?: boolean;
  /** Without it, no entry of a pod's log counts as expired. */
  nowMs?: number;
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

const hasLabel = ({ metadata }: Pod, key: string): boolean => metadata.labels?.[key] === 'true';

/** Such a pod still takes joins, so it can only empty if it goes last. */
const rankFitness = (pod: Pod): number =>
  isReady(pod) ? Number(hasLabel(pod, LEAVING_LABEL) || hasLabel(pod, OUTDATED_LABEL)) : 2;

interface Summary extends Pick<Candidate, 'claims' | 'room'> {
  isLoad: boolean;
  isClosed: boolean;
  isCanary: boolean;
  countsForShare: boolean;
  nodeName: string | undefined;
  /** The UID of its workload. */
  fleet: string | undefined;
  fitness: number;
  /** Left out until a request may join. */
  takesJoins?: boolean;
}

/** Every claim surveys all pods, and few of them have changed since the last. A pod's object is replaced when it does. */
const summaries = new WeakMap<Pod, Summary>();

function summarize(pod: Pod): Summary {
  const known = summaries.get(pod);
  if (known !== undefined) return known;
  const summary = {
    room: countRoom(pod),
    claims: listClaimIds(pod).length,
    isLoad: isClaimed(pod) && isActive(pod),
    isClosed: isClosed(pod),
    // The leader no longer updates the share of a pod that has ended.
    isCanary: isActive(pod) && shareOf(pod) !== undefined,
    countsForShare: countsForShare(pod),
    nodeName: pod.spec.nodeName,
    fleet: controllerOf(pod)?.uid,
    fitness: rankFitness(pod),
  };
  summaries.set(pod, summary);
  return summary;
}

interface Match extends Candidate {
  /** The index of the first selector that it matches. */
  selector: number;
  node: NodeLoad;
  summary: Summary;
  isNamed: boolean;
}

function mayBeJoined(pod: Pod, summary: Summary, reserved: readonly NewClaim[]): boolean {
  summary.takesJoins ??= takesJoins(pod);
  return summary.takesJoins || (summary.room > 0 && reserved.length > 0 && !sharesPlaces(pod));
}

// A closure in the loop of `survey` would cost an allocation for every pod.
const findNaming = (all: readonly Selector[], match: Match): number => all.findIndex(({ names }) => names?.(match));
const findMatching = (all: readonly Selector[], match: Match): number => all.findIndex((each) => each.matches(match));

type Survey = Preferences & Pick<PickInput, 'pods' | 'reservedOn'>;

interface Findings {
  matches: Match[];
  /** The server that the earliest selector names. */
  named?: Pod;
  /** A pod of each fleet's canary. */
  canaries: Map<Summary['fleet'], Pod>;
}

function survey({ pods, reservedOn, selectors = [], mayJoin = false }: Survey): Findings {
  const matches: Match[] = [];
  const canaries: Findings['canaries'] = new Map();
  const nodes = new Map<string | undefined, NodeLoad>();
  const mayName = selectors.some(({ names }) => names);
  let named: { pod: Pod; selector: number } | undefined;
  for (const pod of pods) {
    const summary = summarize(pod);
    const reserved = reservedOn(pod);
    const known = nodes.get(summary.nodeName);
    const node = known ?? { claimed: 0, free: 0 };
    if (known === undefined) nodes.set(summary.nodeName, node);
    const isUsed = summary.isLoad || reserved.length > 0;
    if (isUsed) node.claimed += 1;
    else if (summary.room > 0) node.free += 1;
    if (summary.isCanary) canaries.set(summary.fleet, pod);
    const isJoin = mayJoin && mayBeJoined(pod, summary, reserved);
    const room = isJoin ? 0 : summary.room - reserved.length;
    if (room <= 0 && !isJoin && !mayName) continue;
    const claims = isJoin ? 1 : summary.claims + reserved.length;
    const match = { pod, reserved, node, isJoin, room, claims, summary, selector: 0, isNamed: false };
    const selector = mayName && isUsed ? findNaming(selectors, match) : -1;
    match.isNamed = selector !== -1 && !isReserved(pod) && !hasGameExited(pod, undefined);
    if (match.isNamed && selector < (named?.selector ?? selectors.length)) named = { pod, selector };
    if (summary.isClosed && !match.isNamed) continue;
    if (selectors.length > 0) match.selector = findMatching(selectors, match);
    if (match.selector !== -1 && (room > 0 || isJoin)) matches.push(match);
  }
  const allowed = named ? matches.filter(({ selector }) => selector <= named.selector) : matches;
  return { matches: allowed, named: named?.pod, canaries };
}

/** The server in use that the request looks for, whether or not it has room. */
export const findNamedServer = (request: Preferences, pods: readonly Pod[]): Pod | undefined =>
  survey({ ...request, pods, reservedOn: () => [] }).named;

/** Whether a server matches the request, and has room for it. */
export const hasCandidate = (request: Preferences, pods: readonly Pod[]): boolean =>
  survey({ ...request, pods, reservedOn: () => [] }).matches.length > 0;

const hasRoomForData = ({ pod, reserved }: Match, claim: NewClaim): boolean =>
  !sharesPlaces(pod) || countBytes([...listClaims(pod), ...reserved, claim]) <= MAX_SHARED_CLAIM_BYTES;

const isBusy = ({ pod, reserved, isJoin }: Match, claim: NewClaim, { nowMs = 0 }: Preferences): boolean =>
  (isJoin || changesCounters(claim)) && !hasLogRoom(pod, [...reserved, claim], nowMs);

function findOversize({ pod, reserved, isJoin }: Match, claim: NewClaim): string | undefined {
  const [claims, server] = [[...reserved, claim], `server ${pod.metadata.name}`];
  const data = isJoin ? findJoinedData(pod, claims) : undefined;
  if (data === null) return `metadata: the claim of ${server} has data that is not a JSON object`;
  if (data !== undefined && byteLengthOf(data) > MAX_CLAIM_DATA_BYTES)
    return `metadata: with that of its earlier allocations, ${server} would have more than ${MAX_CLAIM_DATA_BYTES} bytes`;
  const adds = Object.values(claim.actions?.lists ?? {}).some(({ add }) => add.length > 0);
  if (adds && byteLengthOf(formatValues(findValuesAfter(pod, claims))) > MAX_VALUES_BYTES)
    return `lists: the counters and lists of ${server} would have more than ${MAX_VALUES_BYTES} bytes`;
  return undefined;
}

/** Whether one patch can give the pod the claim after exactly these others. */
export const canTake = (request: Preferences, claim: NewClaim, pod: Pod, earlier: readonly NewClaim[]): boolean =>
  survey({ ...request, pods: [pod], reservedOn: () => earlier }).matches.some(
    (match) =>
      hasRoomForData(match, claim) && findOversize(match, claim) === undefined && !isBusy(match, claim, request),
  );

type Rank = (match: Match) => number;

function keepLowest(matches: readonly Match[], rank: Rank): readonly Match[] {
  if (matches.length <= 1) return matches;
  // Most ranks are the same for all, and need no copy.
  let [lowest, first] = [rank(matches[0]!), 1];
  while (first < matches.length && rank(matches[first]!) === lowest) first += 1;
  if (first === matches.length) return matches;
  let kept = matches.slice(0, first);
  for (let index = first; index < matches.length; index += 1) {
    const value = rank(matches[index]!);
    if (value < lowest) [kept, lowest] = [[], value];
    if (value === lowest) kept.push(matches[index]!);
  }
  return kept;
}

const BY_NODE: Rank[] = [({ node }) => -node.claimed, ({ node }) => -node.free];

/** Fills one server before the next, so that the others can empty. */
const BY_LATEST_JOIN: Rank[] = [
  ({ isJoin, reserved }) => (isJoin ? -reserved.length : 0),
  ({ isJoin, pod }) => (isJoin ? -claimedAtMs(pod) : 0),
];

/** Each takes a pass over all matches, during which the replica serves nobody else. After these, only smaller servers are tried. */
const MAX_OVERSIZED = 100;

const sizeOf = ({ pod, reserved }: Match): number =>
  (claimDataOf(pod)?.length ?? 0) + (pod.metadata.annotations?.[VALUES_ANNOTATION]?.length ?? 0) + countBytes(reserved);

/**
 * The matches that the canary's share prefers to `best`. None if `best` is on the side that the claim has drawn, or if that side
 * has no room. They are in the same fleet, so a canary takes no match from another fleet, or against the request's own order.
 */
function listDrawn({ matches, canaries }: Findings, best: Match, input: PickInput): Match[] {
  const { claim, pods, selectors, isAvoided, reservedOn } = input;
  const { fleet, isCanary, fitness } = best.summary;
  const canary = canaries.get(fleet);
  if (canary === undefined || best.isNamed) return [];
  const isCounted = (summary: Summary): boolean => summary.fleet === fleet && summary.countsForShare;
  const countPods = (): number => pods.reduce((sum, pod) => sum + Number(isCounted(summarize(pod))), 0);
  // The mark outlasts the first claim for a moment, in which a burst must not all go to the canary.
  const hasMatch = (pod: Pod): boolean => {
    const summary = summarize(pod);
    return (
      summary.isCanary &&
      summary.fleet === fleet &&
      ((summary.isLoad && !isReserved(pod)) || reservedOn(pod).length > 0)
    );
  };
  const isFirst = awaitsFirstMatch(canary) && !pods.some(hasMatch);
  if ((isFirst || drawsCanary(claim.id, canary, countPods)) === isCanary) return [];
  const twins = selectors?.[best.selector]?.listTwins?.() ?? [];
  return matches.filter(
    ({ summary, selector, pod }) =>
      summary.isCanary !== isCanary &&
      summary.fleet === fleet &&
      summary.fitness === fitness &&
      (selector === best.selector || twins.includes(selector)) &&
      (!isAvoided(pod) || isAvoided(best.pod)),
  );
}

/** @throws OversizeError or BusyError */
export function pickPod(input: PickInput): Pod | undefined {
  const { claim, spreadsNodes, spreadsPods, mayJoin, priorities = [], isAvoided, random } = input;
  const ranks: Rank[] = [
    ({ summary }) => summary.fitness,
    ({ selector }) => selector,
    ({ pod }) => Number(isAvoided(pod)),
    ({ claims, room }) => -(spreadsPods ? room : claims),
    ...(spreadsNodes ? priorities : [...BY_NODE, ...priorities, ...(mayJoin ? BY_LATEST_JOIN : [])]),
  ];
  const choose = (among: readonly Match[]): Match | undefined => {
    const best = ranks.reduce(keepLowest, among);
    return best[Math.floor(random * best.length)];
  };
  let [oversized, refusal]: [number, string | undefined] = [0, undefined];
  let busy: Pod | undefined;
  const { matches, canaries } = survey(input);
  // Reading the data of all candidates would cost more than the rest.
  for (let left = matches; left.length > 0;) {
    const best = choose(left)!;
    const chosen = choose(listDrawn({ matches: left, canaries }, best, input)) ?? best;
    const problem = findOversize(chosen, claim);
    if (problem === undefined && hasRoomForData(chosen, claim)) {
      if (!isBusy(chosen, claim, input)) return chosen.pod;
      busy ??= chosen.pod;
    }
    if (chosen.isNamed || chosen.claims === 0) refusal ??= problem;
    const isHurried = problem !== undefined && ++oversized >= MAX_OVERSIZED;
    left = left.filter((each) => (isHurried ? sizeOf(each) < sizeOf(chosen) : each !== chosen));
  }
  if (busy !== undefined)
    throw new BusyError(`Server ${busy.metadata.name} has had too many joins lately, or its game has not got them yet`);
  if (refusal !== undefined) throw new OversizeError(refusal);
  return undefined;
}
