/**
 * With `spec.players`, no further server is updated while an updated one fails or is overdue, or until a first batch has
 * answered. The budget alone would let a bad version reach `maxUnavailable` servers, and any number that are down already.
 */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { isClaimedForMatch } from '../../claims/claim.ts';
import { examinePod, FAILING_AFTER_MS, STUCK_AFTER_MS } from '../../outcome/pod-trouble.ts';
import { changedAtMs, SILENT_AFTER_MS } from '../../players/label.ts';
import { findLastExit } from '../../pods/crash.ts';
import { classifyContainers } from '../../pods/game-containers.ts';
import { getRelabeledAtMs } from '../../pods/in-place/running-since.ts';
import { imagePatchOf, revisionTimestampOf } from '../../pods/in-place/state.ts';
import { getMoveMark } from '../../pods/marks.ts';
import { isUnanswered, playerStateOf, playersSinceMs } from '../../pods/player-state.ts';
import { describeContainerFailure, describeInitContainerFailure, isActive, revisionOf } from '../../pods/predicates.ts';
import { parseTimestampMs, TIMESTAMP_RESOLUTION_MS } from '../../util/timestamps.ts';
import type { WorkloadLimits } from './limits.ts';
import type { PodView } from './pod-view.ts';
import type { Blocker, Move, PlanInput } from './types.ts';

/** An updated server that fails, or has yet to answer. */
interface Suspect {
  view: PodView;
  /** Completes "Pod NAME". Absent while the pod is merely starting. */
  failure?: string;
  /** From then on, its trouble is not expected to pass soon. */
  lastsFromMs?: number;
  /** When it stops being a suspect by itself. */
  endsAtMs?: number;
  /** Nothing has failed: the server only has not answered yet. */
  isStarting?: true;
}

export interface RolloutHold {
  /** No update begins, and no hook of one. */
  isHolding: boolean;
  /** Updates in their grace period are canceled too. */
  isFailing: boolean;
  /** Hooks lose their results, pods return to their Services, and a fleet refills with the stable revision. */
  isLasting: boolean;
  blockers: Blocker[];
  deadlinesMs: number[];
  /** Set if saves.ts holds the rollout. */
  forSave?: Blocker;
}

/** A game in a crash loop answers between its crashes. */
const CALM_AFTER_MS = 60_000;
/** Short enough that the save of a hook that has already run is still worth something. */
const MAX_START_MS = 300_000;

/** Some games exit after each match. A wrapper script can also hide a crash behind the code 0. */
function hasExitedInOrder(pod: Pod, status: ContainerStatus): boolean {
  const exit = findLastExit(pod, status);
  const lastedMs = parseTimestampMs(exit?.finishedAt) - parseTimestampMs(exit?.startedAt);
  return exit?.exitCode === 0 && (lastedMs >= CALM_AFTER_MS || playerStateOf(pod) === 'occupied');
}

/** Returns 0 if no container has restarted after a crash. */
function getCalmAtMs(pod: Pod, statuses: readonly ContainerStatus[]): number {
  const restartsMs = statuses.flatMap((status) =>
    findLastExit(pod, status) ? parseTimestampMs(status.state?.running?.startedAt) || [] : [],
  );
  return restartsMs.length === 0 ? 0 : Math.max(...restartsMs) + CALM_AFTER_MS;
}

/** An update that does not restart the game is not to blame for an earlier silence. */
export const wasSilentBeforeUpdate = (pod: Pod): boolean =>
  playerStateOf(pod) === 'silent' &&
  playersSinceMs(pod) > 0 &&
  playersSinceMs(pod) < parseTimestampMs(revisionTimestampOf(pod));

function examineFailure(view: PodView, statuses: ContainerStatus[], nowMs: number): Suspect | undefined {
  const { pod } = view;
  if (playerStateOf(pod) === 'silent' && !wasSilentBeforeUpdate(pod))
    return { view, failure: 'has stopped answering', lastsFromMs: playersSinceMs(pod) + SILENT_AFTER_MS };
  const containerStatuses = statuses.filter(({ state }) => state?.terminated?.exitCode !== 0);
  const error =
    describeContainerFailure({ ...pod, status: { containerStatuses } }) ?? describeInitContainerFailure(pod);
  // Right after a patch, the status still shows the failure of the revision before.
  const failsAtMs = changedAtMs(pod) + FAILING_AFTER_MS;
  if (error !== undefined)
    return { view, lastsFromMs: failsAtMs, ...(failsAtMs <= nowMs && { failure: `fails in container ${error}` }) };
  const endsAtMs = getCalmAtMs(pod, statuses);
  return endsAtMs > nowMs ? { view, failure: 'has crashed', endsAtMs } : undefined;
}

function examine(
  view: PodView,
  { workload, nowMs }: PlanInput<GameWorkload>,
  isRefilling: boolean,
  getsNextPatch: boolean,
): Suspect | undefined {
  const { pod, stage } = view;
  const all = pod.status?.containerStatuses ?? [];
  const isCalm = ({ state }: ContainerStatus): boolean =>
    parseTimestampMs(state?.running?.startedAt) + CALM_AFTER_MS <= nowMs;
  // True for most pods, and spares reading the record of their update.
  if (view.isAvailable && stage.stage === 'none' && all.every(isCalm)) return undefined;
  const finished = all.filter((status) => hasExitedInOrder(pod, status));
  const failure = examineFailure(
    view,
    all.filter((status) => !finished.includes(status)),
    nowMs,
  );
  if (failure !== undefined) return failure;
  const isBetweenMatches = finished.some(({ name }) => classifyContainers(pod, workload).likely.includes(name));
  // Until its restart, the answers are those of the old process. A wait for players can last, and holds nobody.
  const awaitsFiles = stage.stage === 'next' && stage.delivery?.awaitsSync && !view.mark;
  const isRestarting = stage.stage === 'restarting' || awaitsFiles || getsNextPatch;
  const isStarting = (playerStateOf(pod) === 'starting' && !isBetweenMatches) || view.isPending || isRestarting;
  // Relabeling a pod removes the record of its last patch.
  const isNew = isRefilling && imagePatchOf(pod) === undefined && getRelabeledAtMs(pod) === 0;
  if (!isStarting || (isNew && examinePod(pod).dueAtMs > nowMs)) return undefined;
  // A surge pod whose containers cannot be created may be waiting for the volume of an old one.
  const endsAtMs = view.createdAtMs + STUCK_AFTER_MS;
  if (view.isPending && all.every(({ state }) => state?.running === undefined))
    return endsAtMs > nowMs ? { view, endsAtMs, isStarting } : undefined;
  const lastsFromMs = Math.max(changedAtMs(pod), playersSinceMs(pod)) + MAX_START_MS;
  return { view, lastsFromMs, ...(lastsFromMs <= nowMs ? { failure: 'has not become available' } : { isStarting }) };
}

/**
 * Whether the rollout need not wait for these servers, because a batch of others has answered and none of these is overdue.
 * With a median start of 10 s, a server is overdue after 22 s. The 2 s are for the rounding of timestamps.
 */
function areStartingOnTime(suspects: Suspect[], updated: PodView[], batchSize: number, nowMs: number): boolean {
  // Servers that are down already, and those of a fleet whose claim has ended, take no slot of the budget.
  if (suspects.length >= batchSize || !suspects.every(({ isStarting }) => isStarting)) return false;
  // The answers of others say nothing about a server that was silent before. Only its restart can be seen.
  if (suspects.some(({ view }) => playerStateOf(view.pod) === 'silent')) return false;
  const starting = new Set(suspects.map(({ view }) => view));
  const startsMs = updated
    // A partly updated server may still run its old game.
    .filter(({ stage }) => stage.stage !== 'next')
    .filter((view) => !starting.has(view) && !isUnanswered(playerStateOf(view.pod) ?? 'starting'))
    .map(({ pod }) => Math.max(0, playersSinceMs(pod) - changedAtMs(pod)))
    .sort((a, b) => a - b);
  if (startsMs.length < batchSize) return false;
  const limitMs = 2 * (startsMs[Math.floor((startsMs.length - 1) / 2)]! + TIMESTAMP_RESOLUTION_MS);
  return suspects.every(({ view }) => nowMs <= changedAtMs(view.pod) + limitMs);
}

/** A return to the stable revision is never held. `patched` has the names of the partly updated pods that this plan patches. */
export function assessRolloutHold(
  input: PlanInput<GameWorkload>,
  views: readonly PodView[],
  target: string,
  { maxUnavailable, maxSurge }: Pick<WorkloadLimits, 'maxUnavailable' | 'maxSurge'>,
  patched: ReadonlySet<string> = new Set(),
): RolloutHold {
  const { workload, stableRevision, nowMs } = input;
  const active =
    workload.spec.players !== undefined && target !== stableRevision ? views.filter(({ isActive }) => isActive) : [];
  // A fleet with matches always has new pods that are starting.
  const isRefilling = active.some(({ pod }) => isClaimedForMatch(pod));
  // A pod without a working node says nothing about its revision. It may even need the room of an old pod.
  const updated = active.filter(({ revision, isNodeReady }) => revision === target && isNodeReady);
  const suspects = updated.flatMap((view) => examine(view, input, isRefilling, patched.has(view.name)) ?? []);
  // The hook before a deletion may stop the game, which must not abort the rollout.
  const failing = suspects.find(({ failure, view }) => failure !== undefined && view.mark?.kind !== 'scale-in');
  const hasOld = active.some(({ revision }) => revision !== target);
  return {
    isHolding: suspects.length > 0 && !areStartingOnTime(suspects, updated, maxUnavailable + maxSurge, nowMs),
    isFailing: failing !== undefined,
    isLasting: suspects.some(({ lastsFromMs = Number.POSITIVE_INFINITY }) => lastsFromMs <= nowMs),
    blockers: failing !== undefined && hasOld ? [toBlocker(failing)] : [],
    deadlinesMs: suspects.flatMap(({ lastsFromMs, endsAtMs }) => lastsFromMs ?? endsAtMs ?? []),
  };
}

function toBlocker({ view: { name }, failure }: Suspect): Blocker {
  const message = `Pod ${name} ${failure} since its update, so no further server is updated.`;
  return { reason: 'PodsNotReady', message, pod: name, runsClock: true };
}

/** A version that hangs after some time shows it first on the servers that have run it the longest. */
const MAX_FIRST_UPDATED_PODS = 10;

/**
 * A server that has fallen silent since its update holds the next plan, but its label can be newer than the current one.
 * The hook before a scale-in may stop the game, so that silence says nothing about the revision.
 */
function mustAnswer(pod: Pod): boolean {
  const state = playerStateOf(pod);
  if (state !== 'silent') return !isUnanswered(state);
  return !wasSilentBeforeUpdate(pod) && getMoveMark(pod)?.kind !== 'scale-in';
}

/** The updated servers that must answer just before a further one is updated, because their labels can be much older than a failure. */
export const listFirstUpdatedPods = (pods: readonly Pod[], target: string, isNodeReady: (pod: Pod) => boolean): Pod[] =>
  pods
    .filter((pod) => revisionOf(pod) === target && isActive(pod) && mustAnswer(pod) && isNodeReady(pod))
    .map((pod) => ({ pod, atMs: changedAtMs(pod) }))
    .sort((a, b) => a.atMs - b.atMs)
    .slice(0, MAX_FIRST_UPDATED_PODS)
    .map(({ pod }) => pod);

/** Whether the move brings a further server to the target revision. */
export function updatesFurtherServer(move: Move, pod: Pod | undefined): boolean {
  if (move.act === 'delete') return move.cause === 'update';
  return (move.act === 'close-gate' || move.act === 'patch-images') && (pod && revisionOf(pod)) !== move.revision;
}
