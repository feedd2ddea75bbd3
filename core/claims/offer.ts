/** Decides what the leader writes on a running pod: its address, its offer, the end of its claim and what autoscalers read. */

import {
  ALLOCATION_LOG_ANNOTATION,
  AUTOSCALER_ANNOTATIONS,
  CLAIM_DATA_ANNOTATION,
  CLAIM_LABEL,
  CLAIMED_AT_ANNOTATION,
  CLOSED_LABEL,
  FIRST_MATCH_ANNOTATION,
  JOINS_ANNOTATION,
  LEAVING_LABEL,
  OPEN_LABEL,
  OUTDATED_LABEL,
  PLAYERS_CLAIM,
  SHARE_ANNOTATION,
  SHARED_CLAIM_PREFIX,
  STATE_LABEL,
} from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision, Node, Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { type AddressInput, isPastStart, isWarmingUp, lacksAddress, planAddress } from '../pods/address.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { planReadyRecord } from '../pods/finished-helpers.ts';
import { classifyContainers } from '../pods/game-containers.ts';
import { isDelivering } from '../pods/in-place/delivery.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { getResizeProgress, resizeRecordOf } from '../pods/in-place/resize.ts';
import { imagePatchOf, inPlaceStageOf } from '../pods/in-place/state.ts';
import { getMoveMark, getPostUpdateMark } from '../pods/marks.ts';
import { findLeavingTaints } from '../pods/node-taints.ts';
import { ownContainersOf, planMissingRecord } from '../pods/own-containers.ts';
import { mayHavePlayers, playerStateOf } from '../pods/player-state.ts';
import { getReadinessGateState, isActive, isAvailable, isNodeReady, isTerminating } from '../pods/predicates.ts';
import { findBrokenRange } from '../pods/replaced-ports.ts';
import { awaitsPing } from '../pods/silent-game.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { isMarkedEvictable, type Occupancy, planAutoscalerAnnotations } from './autoscalers.ts';
import {
  isClaimed,
  isClaimedForMatch,
  isClaimedForPlayers,
  isListedForDeletion,
  isOffered,
  isOpen,
  isOwnClaim,
  isRetired,
  isShared,
  stateOf,
} from './claim.ts';
import { isJoined } from './joins.ts';
import { isSharedClaimKey, listClaims, placesOf } from './matches.ts';
import { isAbandoned, isLastResort, isOutdated, makesRoom, mayStayOpen, mustEmpty } from './places.ts';
import { awaitsFirstMatch, isSplit, planShare, shareOf } from './share.ts';
import {
  findAbortedRevision,
  findWhySpent,
  formatRestartCounts,
  isBecomingFleet,
  OFFER_ANNOTATION,
  readRestartCountsAtOffer,
} from './spent.ts';
import { findUnusedShare } from './tally.ts';

export interface OfferInput extends Pick<AddressInput, 'service'> {
  pod: Pod;
  /** Absent if no game workload controls the pod. */
  workload?: GameWorkload;
  node?: Node;
  nowMs: number;
  /** All pods of the workload. */
  siblings?: () => readonly Pod[];
  /** The pod's revision. */
  revision?: ControllerRevision;
  /** The template of the pod's revision. */
  findTemplate?: () => PodTemplateSpec | undefined;
  /** True only if it is known that an eviction of the pod waits for its claim. */
  evictionWaits?: boolean;
  /** The cluster refuses the annotations for autoscalers, so none is added, and those that Holdfast maintains are removed. */
  isAnnotationRefused?: boolean;
}

type Keys = Record<string, string | null>;

interface Changes {
  labels?: Keys;
  annotations?: Keys;
}

const WITHDRAWAL = { labels: { [STATE_LABEL]: null }, annotations: { [OFFER_ANNOTATION]: null } } as const;

/** Errs on the side of the match, for the reasons in docs/adr/0044. */
function hasRestartedSince({ pod, workload }: OfferInput, claimedMs: number): boolean {
  const atOffer = readRestartCountsAtOffer(pod);
  if (atOffer === undefined || !isActive(pod)) return false;
  // The kubelet's timestamps are whole seconds, so an exit in the second of the claim may have preceded it.
  const claimMs = Math.floor(claimedMs / 1000) * 1000;
  const exitOf = (name: string) => containerStatusOf(pod, name)?.lastState?.terminated;
  const hasRestarted = (name: string): boolean => {
    const { restartCount = 0 } = containerStatusOf(pod, name) ?? {};
    const countAtOffer = atOffer.get(name) ?? restartCount;
    return restartCount > countAtOffer && parseTimestampMs(exitOf(name)?.finishedAt) > claimMs;
  };
  // A container with a host port may be a proxy, whose crash the match survives. Only a game exits on purpose.
  return (
    ownContainersOf(pod).every(({ name }) => hasRestarted(name)) ||
    classifyContainers(pod, workload).ending.every((name) => hasRestarted(name) && exitOf(name)?.exitCode === 0)
  );
}

/** A failed resize keeps its record, but the pod serves as it did before. */
export function isBeingMoved(pod: Pod, nowMs: number): boolean {
  if ((getMoveMark(pod) ?? getPostUpdateMark(pod)) !== undefined) return true;
  const resize = resizeRecordOf(pod);
  const isResizing = resize !== undefined && getResizeProgress(pod, resize, nowMs).state !== 'failed';
  return isResizing || inPlaceStageOf(pod, nowMs).stage !== 'none';
}

const isFleet = (workload: GameWorkload | undefined): workload is GameDeployment =>
  workload?.kind === 'GameDeployment' && workload.spec?.fleet !== undefined;

/** A deleted fleet only lets its claims end. */
export const offersPods = (workload: GameWorkload | undefined): workload is GameDeployment =>
  isFleet(workload) && !isTerminating(workload);

function mayOffer(input: OfferInput): boolean {
  const { pod, workload, node, nowMs } = input;
  if (!offersPods(workload) || node === undefined || !isNodeReady(node) || awaitsPing(pod)) return false;
  if (lacksAddress(input) || isWarmingUp(input, nowMs)) return false;
  const { minReadySeconds = 0 } = workload.spec;
  if (!isAvailable(pod, minReadySeconds, nowMs) || isBeingMoved(pod, nowMs) || mayHavePlayers(pod)) return false;
  const whySpent = findWhySpent(pod, {
    workload,
    abortedRevision: findAbortedRevision(workload),
    isListed: isListedForDeletion(pod, workload),
  });
  return whySpent === undefined && !isBecomingFleet(workload) && findBrokenRange(pod, workload) === undefined;
}

/** An idle server that hangs is not claimed, or an abort could not take it back. */
const needsClaimForPlayers = ({ pod, workload }: OfferInput): boolean =>
  isFleet(workload) && (isClaimed(pod) ? mayHavePlayers(pod) : playerStateOf(pod) === 'occupied');

/** The planner would leave a claimed pod in the middle of its update, so until that ends its hook protects it. */
function planClaimForPlayers(input: OfferInput): Changes | undefined {
  const { pod, node, nowMs } = input;
  if (!needsClaimForPlayers(input) || !isActive(pod) || node === undefined || !isNodeReady(node)) return undefined;
  if (getReadinessGateState(pod) === 'closed' || inPlaceStageOf(pod, nowMs).stage === 'next') return undefined;
  const { pending, delivery } = imagePatchOf(pod) ?? {};
  if (pending !== undefined || isDelivering(delivery)) return undefined;
  return {
    labels: { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: PLAYERS_CLAIM },
    annotations: {
      [OFFER_ANNOTATION]: pod.metadata.annotations?.[OFFER_ANNOTATION] ?? formatRestartCounts(pod),
      [CLAIMED_AT_ANNOTATION]: formatRfc3339(nowMs),
    },
  };
}

/** A claim can land on a shared pod after its server has exited, and then belongs to the new process. */
const listRunningClaims = (input: OfferInput): string[] =>
  listClaims(input.pod).flatMap(({ id, atMs }) => (hasRestartedSince(input, atMs) ? [] : [id]));

function hasClaimEnded(input: OfferInput): boolean {
  const { pod } = input;
  if (isClaimedForPlayers(pod)) return isActive(pod) && !needsClaimForPlayers(input);
  // A claimant may unclaim its part of a shared pod by removing only its own label.
  return listRunningClaims(input).length === 0;
}

function planState(input: OfferInput): Changes | undefined {
  const { pod, node } = input;
  if (isRetired(pod)) return undefined;
  if (isClaimed(pod))
    return hasClaimEnded(input) ? { labels: { [STATE_LABEL]: null, [CLAIM_LABEL]: null } } : undefined;
  if (!mayOffer(input)) return planClaimForPlayers(input) ?? (isOffered(pod) ? WITHDRAWAL : undefined);
  const { labels = {}, annotations = {} } = pod.metadata;
  const restartCounts = formatRestartCounts(pod);
  const isLeaving = node !== undefined && findLeavingTaints(node).length > 0;
  const isCurrent = annotations[OFFER_ANNOTATION] === restartCounts && LEAVING_LABEL in labels === isLeaving;
  if (isOffered(pod) && isCurrent) return undefined;
  return {
    labels: { [STATE_LABEL]: 'free', [CLAIM_LABEL]: null, [LEAVING_LABEL]: isLeaving ? 'true' : null },
    annotations: { [OFFER_ANNOTATION]: restartCounts, [CLAIMED_AT_ANNOTATION]: null },
  };
}

/** The data and the joins end with the claim, also if the claimant has removed only its labels. */
function planClaimData(pod: Pod, state: Changes | undefined): Keys | undefined {
  const staysClaimed = isClaimed(pod) && state === undefined;
  if (staysClaimed && isJoined(pod)) return undefined;
  const ended = staysClaimed
    ? [JOINS_ANNOTATION]
    : [CLAIM_DATA_ANNOTATION, JOINS_ANNOTATION, ALLOCATION_LOG_ANNOTATION];
  const left = ended.filter((key) => pod.metadata.annotations?.[key] !== undefined);
  return Object.fromEntries(left.map((key) => [key, null]));
}

/** Removes the keys of the shared claims that have ended. */
function planSharedClaims(input: OfferInput, state: Changes | undefined): Changes {
  const { pod } = input;
  const { labels = {}, annotations = {} } = pod.metadata;
  const kept = new Set(state === undefined && isShared(pod) ? listRunningClaims(input) : []);
  const isKept = (key: string): boolean => kept.has(key.slice(SHARED_CLAIM_PREFIX.length));
  const remove = (keys: Keys): Keys =>
    Object.fromEntries(
      Object.keys(keys).flatMap((key) => (isSharedClaimKey(key) && !isKept(key) ? [[key, null]] : [])),
    );
  return { labels: remove(labels), annotations: remove(annotations) };
}

/** The value of `OPEN_LABEL` after the change `state`. A free pod needs one in any case, because it sets the form of its claim. */
function countPlaces(input: OfferInput, state: Changes | undefined, isTold: boolean): number | undefined {
  const { pod, workload, node, nowMs } = input;
  if (!isFleet(workload) || node === undefined) return undefined;
  const { claimsPerPod } = workload.spec.fleet ?? {};
  // A claim that has one place, and fills it, takes no join.
  if (state === undefined && isClaimedForMatch(pod) && !isShared(pod))
    return isTerminating(workload) ||
      isListedForDeletion(pod, workload) ||
      lacksAddress(input) ||
      (claimsPerPod !== undefined && !isOwnClaim(pod, 'allocated'))
      ? 1
      : undefined;
  if (claimsPerPod === undefined || isTerminating(workload)) return undefined;
  if (state === undefined ? isOffered(pod) : state.labels?.[STATE_LABEL] === 'free')
    return mustEmpty(pod, workload, node) ? 1 : claimsPerPod;
  if (state !== undefined || !isShared(pod) || (isTold && !isLastResort(pod, workload))) return undefined;
  return mayStayOpen(pod, workload, node, nowMs) && !lacksAddress(input) ? claimsPerPod : undefined;
}

function planPlaces(input: OfferInput, state: Changes | undefined): Keys {
  const { pod, workload, node, siblings = () => [] } = input;
  if (!isActive(pod)) return {};
  const staysClaimed = isClaimed(pod) && state === undefined;
  const isTold = staysClaimed && isFleet(workload) && (isOutdated(pod, workload) || makesRoom(pod, workload, siblings));
  const wanted = {
    [OPEN_LABEL]: countPlaces(input, state, isTold)?.toString() ?? null,
    [OUTDATED_LABEL]: isTold ? 'true' : null,
    [CLOSED_LABEL]: isTold && isAbandoned(pod, workload) ? 'true' : null,
    ...(staysClaimed && node && { [LEAVING_LABEL]: findLeavingTaints(node).length > 0 ? 'true' : null }),
  };
  return Object.fromEntries(
    Object.entries(wanted).filter(([key, value]) => (pod.metadata.labels?.[key] ?? null) !== value),
  );
}

/** A new pod gets its share with its first offer, so no claimant takes it for a stable one. */
function planCanaryShare({ pod, workload, revision }: OfferInput, state: Changes | undefined): Keys {
  const isUsable = isActive(pod) && (state !== undefined || stateOf(pod) !== undefined);
  const share = isFleet(workload) ? planShare(pod, workload) : undefined;
  if (!isUsable) return {};
  const awaits = isSplit(share) && revision !== undefined && findUnusedShare(revision) === share;
  return {
    ...(share !== shareOf(pod) && { [SHARE_ANNOTATION]: share ?? null }),
    ...(awaits !== awaitsFirstMatch(pod) && { [FIRST_MATCH_ANNOTATION]: awaits ? 'true' : null }),
  };
}

/** As of after the change `state`. A fleet's new pod waits for its first offer, which saves a write. */
function findOccupancy(
  { pod, workload, evictionWaits, isAnnotationRefused }: OfferInput,
  state: Changes | undefined,
): Occupancy | undefined {
  if (isAnnotationRefused) return undefined;
  if (state === undefined ? isClaimed(pod) : state.labels?.[STATE_LABEL] === 'claimed') return 'claimed';
  // The writes of the player label set and remove this mark.
  if (!isFleet(workload) && workload?.spec?.players && evictionWaits && isMarkedEvictable(pod)) return 'empty';
  if (!isFleet(workload))
    return (workload?.spec?.preDeleteUpdateStrategy?.hook ?? workload?.spec?.players) && isPastStart(pod)
      ? 'hooked'
      : undefined;
  const { annotations = {} } = pod.metadata;
  return state !== undefined || OFFER_ANNOTATION in annotations || AUTOSCALER_ANNOTATIONS in annotations
    ? 'idle'
    : undefined;
}

/** Returns the merge patch to send, if any. An offer includes the address, if the pod still lacks it. */
export function planOffer(input: OfferInput): object | undefined {
  const [address, state] = [planAddress(input), planState(input)];
  const data = planClaimData(input.pod, state);
  const autoscalers = isActive(input.pod)
    ? planAutoscalerAnnotations(input.pod, findOccupancy(input, state), input.evictionWaits === true)
    : undefined;
  const record = input.findTemplate && isActive(input.pod) ? planMissingRecord(input.pod, input.findTemplate) : {};
  const ready =
    isActive(input.pod) && planReadyRecord(input.pod, input.node !== undefined && isNodeReady(input.node), input.nowMs);
  const ended = planSharedClaims(input, state);
  const labels = { ...ended.labels, ...planPlaces(input, state), ...state?.labels };
  const annotations = {
    ...address,
    ...record,
    ...ready,
    ...data,
    ...autoscalers,
    ...planCanaryShare(input, state),
    ...ended.annotations,
    ...state?.annotations,
  };
  const hasLabels = Object.keys(labels).length > 0;
  if (!hasLabels && Object.keys(annotations).length === 0) return undefined;
  return { metadata: { ...preconditions(input.pod), ...(hasLabels && { labels }), annotations } };
}

/** Makes a move's patch withdraw the offer too, or close a shared pod, so that no claim can follow it. The status subresource also takes labels. */
export function withoutOffer(body: object, pod: Pod): object {
  if (!isOffered(pod) && !isOpen(pod)) return body;
  const withdrawal: Changes = isOffered(pod) ? WITHDRAWAL : {};
  const closing = placesOf(pod) === undefined ? {} : { [OPEN_LABEL]: null };
  const { metadata } = body as { metadata?: Changes };
  const labels = { ...metadata?.labels, ...withdrawal.labels, ...closing };
  const annotations = { ...metadata?.annotations, ...withdrawal.annotations };
  return { ...body, metadata: { ...metadata, labels, annotations } };
}
