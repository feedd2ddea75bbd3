/** Reads and changes the claims of a pod, whether one claim has all of it or several share it. See docs/adr/0059-allocator.md. */
import {
  CLAIM_LABEL,
  CLAIMED_AT_ANNOTATION,
  JOINS_ANNOTATION,
  OPEN_LABEL,
  SHARED_CLAIM,
  SHARED_CLAIM_PREFIX,
  STATE_LABEL,
  VALUES_ANNOTATION,
} from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { keepNodeWith, managedKeysOf } from '../pods/autoscaler-annotations.ts';
import { hasGameExited } from '../pods/game-containers.ts';
import { preconditions } from '../pods/in-place/patches.ts';
import { isActive, isReady } from '../pods/predicates.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { buildLogPatch, findLogEntry } from './allocation-log.ts';
import { claimDataOf, claimedAtMs, isClaimed, isFree, isShared, type PodPatch } from './claim.ts';
import { byteLengthOf } from './data.ts';
import { buildWholePatch, hasEarlierJoins, hasHolder } from './joins.ts';
import { type Actions, applyActions, buildValuesPatch, entryOf, readValues, type Values } from './values.ts';

export interface NewClaim {
  /** A label value. */
  id: string;
  /** Text for the server, of at most `MAX_CLAIM_DATA_BYTES`. */
  data?: string;
  /** What the same patch does to the pod's counters and lists. */
  actions?: Actions;
}

export interface StoredClaim extends NewClaim {
  atMs: number;
}

/** What one patch does to a pod. */
export interface ClaimChange {
  /** On a pod that is not shared, each claim after the pod's first is a join. */
  claims: readonly NewClaim[];
  /** An ID that a joined pod lacks only ends its epoch. */
  unclaims: readonly string[];
}

const TIME_AND_SPACE_BYTES = '2027-01-05T19:00:00.000Z '.length;

export const isSharedClaimKey = (key: string): boolean => key.startsWith(SHARED_CLAIM_PREFIX);

const keyOf = (id: string): string => SHARED_CLAIM_PREFIX + id;

/** A pod that was claimed without an ID has the empty one. */
export function listClaimIds(pod: Pod): string[] {
  const { labels = {} } = pod.metadata;
  if (!isShared(pod)) return isClaimed(pod) ? [labels[CLAIM_LABEL] ?? ''] : [];
  return Object.keys(labels)
    .filter(isSharedClaimKey)
    .map((key) => key.slice(SHARED_CLAIM_PREFIX.length));
}

function readClaim(pod: Pod, id: string): StoredClaim {
  if (!isShared(pod)) return { id, atMs: claimedAtMs(pod), data: claimDataOf(pod) };
  const text = pod.metadata.annotations?.[keyOf(id)] ?? '';
  const space = text.indexOf(' ');
  const [time, data] = space === -1 ? [text] : [text.slice(0, space), text.slice(space + 1)];
  return { id, atMs: parseTimestampMs(time) || claimedAtMs(pod), data };
}

/** Oldest first. */
export const listClaims = (pod: Pod): StoredClaim[] =>
  listClaimIds(pod)
    .map((id) => readClaim(pod, id))
    .sort((a, b) => a.atMs - b.atMs);

/** Finds a join too. Undefined also if the match cannot be going on any more. A pod never comes back from that. */
export function findOpenClaim(pod: Pod, id: string): StoredClaim | undefined {
  const { labels = {} } = pod.metadata;
  const hasClaim = isShared(pod)
    ? keyOf(id) in labels
    : hasHolder(pod, id) || (hasEarlierJoins(pod) && findLogEntry(pod, id));
  return hasClaim && isActive(pod) && !hasGameExited(pod, undefined) ? readClaim(pod, id) : undefined;
}

/** For messages. */
export function formatClaimIds(pod: Pod): string {
  const [first = '', ...others] = listClaimIds(pod);
  return others.length === 0 ? `"${first}"` : `"${first}" and ${others.length} more`;
}

/** How many claims the pod may share. Undefined if it takes one claim, or none. */
export function placesOf({ metadata }: Pod): number | undefined {
  const text = metadata.labels?.[OPEN_LABEL];
  return text === undefined ? undefined : Number.parseInt(text, 10) || 0;
}

/** How many more claims the admission policy would let through. */
export function countRoom(pod: Pod): number {
  if (isFree(pod)) return placesOf(pod) ?? 1;
  if (!isShared(pod) || !isActive(pod) || !isReady(pod)) return 0;
  return Math.max(0, (placesOf(pod) ?? 0) - listClaimIds(pod).length);
}

/** What these claims count toward `MAX_SHARED_CLAIM_BYTES`, at most. */
export const countBytes = (claims: readonly NewClaim[]): number =>
  claims.reduce((sum, { data = '' }) => sum + TIME_AND_SPACE_BYTES + byteLengthOf(data), 0);

/** Each request of a burst asks for the values after all that wait before it, so each step is computed once. */
const steps = new WeakMap<Values, WeakMap<Actions, Values>>();

function applyOnce(values: Values, { actions }: NewClaim): Values {
  if (actions === undefined) return values;
  const known = steps.get(values) ?? new WeakMap<Actions, Values>();
  const next = known.get(actions) ?? applyActions(values, actions);
  steps.set(values, known.set(actions, next));
  return next;
}

export const findValuesAfter = (pod: Pod, claims: readonly NewClaim[]): Values =>
  claims.reduce(applyOnce, readValues(pod));

export const changesCounters = ({ actions }: NewClaim): boolean => Object.keys(actions?.counters ?? {}).length > 0;

/** `annotations` are the other ones of the patch. A plain claim needs no log. */
function planLog(
  pod: Pod,
  { claims, unclaims }: ClaimChange,
  { annotations }: PodPatch['metadata'],
  nowMs: number,
): object {
  const isJoined = typeof annotations[JOINS_ANNOTATION] === 'string';
  if (!isJoined && !claims.some(changesCounters)) return {};
  const lastMs = parseTimestampMs(annotations[CLAIMED_AT_ANNOTATION] ?? undefined);
  let values = readValues(pod);
  const added = claims.map((claim, index) => {
    values = applyOnce(values, claim);
    const changed = Object.entries(values.counters).filter(([key]) => entryOf(claim.actions?.counters ?? {}, key));
    const counts = Object.fromEntries(changed.map(([key, { count }]) => [key, count]));
    return { ...claim, counts, atMs: isJoined ? lastMs - (claims.length - 1 - index) : lastMs };
  });
  return buildLogPatch(pod, { added, unclaims, isJoined }, nowMs);
}

/** Whether a claim on this pod takes a place, instead of all of it. */
export const sharesPlaces = (pod: Pod): boolean => (isClaimed(pod) ? isShared(pod) : placesOf(pod) !== undefined);

/** The merge patch of a claimant. It applies only to this version of the pod, so an unclaim cannot end another claim. */
export function buildChangePatch(
  pod: Pod,
  change: ClaimChange,
  nowMs: number,
  autoscalerKeys: readonly string[] = managedKeysOf(pod),
): object {
  const { metadata } = (sharesPlaces(pod) ? buildSharedPatch : buildWholePatch)(pod, change, nowMs, autoscalerKeys);
  if (change.claims.some(({ actions }) => actions) && pod.metadata.annotations?.[VALUES_ANNOTATION] !== undefined)
    Object.assign(metadata.annotations, buildValuesPatch(pod, findValuesAfter(pod, change.claims)));
  Object.assign(metadata.annotations, planLog(pod, change, metadata, nowMs));
  return { metadata };
}

/** The pod's own time is that of its newest claim, so no hook can end a match whose players are still on their way. */
function buildSharedPatch(pod: Pod, change: ClaimChange, nowMs: number, autoscalerKeys: readonly string[]): PodPatch {
  const { claims, unclaims } = change;
  const time = new Date(nowMs).toISOString();
  const keys = (valueFor: (claim: NewClaim) => string): Record<string, string | null> =>
    Object.fromEntries([
      ...unclaims.map((id) => [keyOf(id), null]),
      ...claims.map((claim) => [keyOf(claim.id), valueFor(claim)]),
    ]);
  const isKept = claims.length > 0 || listClaimIds(pod).some((id) => !unclaims.includes(id));
  return {
    metadata: {
      ...preconditions(pod),
      labels: {
        [STATE_LABEL]: isKept ? 'claimed' : null,
        [CLAIM_LABEL]: isKept ? SHARED_CLAIM : null,
        ...keys(() => ''),
      },
      annotations: {
        ...(!isClaimed(pod) && keepNodeWith(autoscalerKeys)),
        ...(claims.length > 0 && { [CLAIMED_AT_ANNOTATION]: time }),
        ...keys(({ data }) => (data === undefined ? time : `${time} ${data}`)),
      },
    },
  };
}
