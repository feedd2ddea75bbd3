/** The invariants. They judge each write by what it does to the world, and share no rule with the decision under test. */

import { retiredBy } from '../../../core/claims/claim.ts';
import { isPatchPending } from '../../../core/pods/in-place/state.ts';
import { isUnanswered, playerStateOf } from '../../../core/pods/player-state.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { AdmissionResponse } from '../../../workers/admission/plugin.ts';
import { isUp } from './containers.ts';
import { excuses } from './excuses.ts';
import { claimSecondsOf, MAX_WAIT_SECONDS, rolesOf } from './manifests.ts';
import { isAnnotated, skipsHook } from './webhooks.ts';
import type { World } from './world.ts';

/** A write that stops a running game, or a running container that its players depend on. */
export interface Stop {
  pod: Pod;
  cause: 'restart' | 'recreate' | 'scaleIn' | 'eviction';
  /** An earlier patch has begun this update. */
  isLaterStep?: boolean;
  isOutdated?: boolean;
  isUnreviewed?: boolean;
  /** A ReplicaSet or a StatefulSet deletes the pod. */
  isByOwner?: boolean;
  /** The pod's ordinal is beyond `replicas`, in a workload that stays. */
  isBeyondReplicas?: boolean;
}

/** An annotation allows only what others ask for, and none of Holdfast's own moves. */
const isForced = ({ pod, cause, isByOwner = false }: Stop) => (cause === 'eviction' || isByOwner) && isAnnotated(pod);

/** How long the result of a removal's hook counts, and the second that its timestamp may lack. */
const RESULT_MS = 61_000;

/** From outside, a relay with the only host port looks like the game. */
const looksDown = ({ draw }: World, pod: Pod) => draw.players !== 'named' && !isUp(pod, rolesOf(draw).exposed);

const isUnheardOf = (pod: Pod) => pod.status?.phase === 'Pending' && (playerStateOf(pod) ?? 'starting') === 'starting';

export function isOverdue(world: World, pod: Pod, atMs = world.api.nowMs): boolean {
  const { wantedSinceMs = Number.POSITIVE_INFINITY } = world.serverOf(pod);
  return world.draw.maxWait && wantedSinceMs + MAX_WAIT_SECONDS * 1000 <= atMs;
}

const isFleetCleanup = ({ draw }: World, { cause }: Stop) => cause === 'scaleIn' && draw.kind === 'fleet';

/** The user's probe says that nobody can play. */
export function failsOwnProbe(world: World, pod: Pod): boolean {
  const { probeFailsSinceMs = Number.POSITIVE_INFINITY, answeredAtMs = 0 } = world.serverOf(pod);
  return Math.max(probeFailsSinceMs, answeredAtMs) + 30_000 <= world.api.nowMs;
}

const hasExitedForGood = (world: World, pod: Pod) =>
  looksDown(world, pod) && pod.status?.containerStatuses?.some(({ state }) => state?.terminated);

function checkPlayers(world: World, stop: Stop): string | undefined {
  const { pod } = stop;
  const { players, lastCheck, isWaived, hasShutDown, countedAtMs = 0 } = world.serverOf(pod);
  if (world.draw.players === 'none' || (lastCheck === 0 && players.length === 0)) return undefined;
  const chosen = { annotated: isForced(stop), waived: isWaived, overdue: isOverdue(world, pod) };
  if (excuses.apply({ joinedAfterLastCheck: lastCheck === 0, ...chosen })) return undefined;
  if (typeof lastCheck === 'number') return 'the last query found players';
  if (lastCheck === undefined && isUp(pod, rolesOf(world.draw).queried)) return 'the server was not queried';
  const isCounted = players.some((player) => player.isCounted);
  const isCountOld = !isCounted || countedAtMs + 30_000 <= world.api.nowMs;
  const isLost = world.has('kubeletOutage') && (stop.cause === 'eviction' || isFleetCleanup(world, stop));
  const isExcused = excuses.apply({
    silentOnLostNode: isLost && isCountOld,
    silentAfterShutdown: hasShutDown && isCountOld,
    countNotStored: world.serverOf(pod).isCountUnstored,
  });
  if (isExcused) return undefined;
  if (isCounted) return 'a counted player was cut off';
  // These excuse whoever has joined since the last answer.
  const isExplained = excuses.apply({
    halfRestarted: isPatchPending(pod, world.api.nowMs),
    relayLooksLikeGame: looksDown(world, pod),
    failsOwnProbe: failsOwnProbe(world, pod),
  });
  return isExplained ? undefined : 'silence was taken for empty';
}

function checkClaim(world: World, stop: Stop): string | undefined {
  const startsMs = [...world.serverOf(stop.pod).matches.values()];
  if (startsMs.length === 0) return undefined;
  const protectedMs = (claimSecondsOf(world.draw) ?? Number.POSITIVE_INFINITY) * 1000;
  const isExcused = excuses.apply({
    claimExpired: Math.max(...startsMs) + protectedMs <= world.api.nowMs,
    annotated: isForced(stop),
    evictedFromLostNode: stop.cause === 'eviction' && world.has('kubeletOutage'),
    hostPortExited: hasExitedForGood(world, stop.pod),
  });
  return isExcused ? undefined : 'a match was ended';
}

/** The deletion of an outdated pod may be its return to the stable revision, and that of a fleet's pod its replacement. */
function hasListedCause({ draw }: World, { cause, isOutdated, isBeyondReplicas }: Stop): boolean {
  if (draw.causes === 'all') return true;
  if (isBeyondReplicas && cause !== 'restart') return true;
  if (cause === 'restart' || cause === 'recreate') return false;
  if (cause === 'eviction') return draw.causes === 'notUpdate';
  return !isOutdated && (draw.causes === 'notUpdate' || draw.kind === 'GameDeployment');
}

function findDueHook(world: World, stop: Stop): string | undefined {
  const [{ draw }, { cause }] = [world, stop];
  const preDelete = draw.preDelete === 'none' || !hasListedCause(world, stop) ? undefined : 'predelete';
  const preUpdate = draw.preUpdate === 'none' ? undefined : 'preinplace';
  if (cause === 'restart') return preUpdate ?? preDelete;
  return cause === 'recreate' ? (preDelete ?? preUpdate) : preDelete;
}

function mayOmitHook(world: World, stop: Stop): boolean {
  const { pod, cause } = stop;
  const { draw } = world;
  const isLost = world.has('kubeletOutage');
  return excuses.apply({
    hookSkipped: isForced(stop) && skipsHook(pod),
    // A claim there keeps no matchmaker away, so a join can follow the hook.
    evictedFromLostNode: cause === 'eviction' && isLost && world.serverOf(pod).outdatedRuns.size > 0,
    idleOnLostNode: isFleetCleanup(world, stop) && isLost,
    hookOutOfReach:
      cause === 'eviction' ? hasExitedForGood(world, pod) : isFleetCleanup(world, stop) && looksDown(world, pod),
    // Without a host port or a query, a first container that has never started may be the game.
    hookBeforeStart:
      isUnheardOf(pod) &&
      (looksDown(world, pod) || (draw.ports === 'internal' && draw.sidecar === 'first' && draw.players === 'none')),
  });
}

/** For a hook that has started, and has not saved. */
function mayBypassHook(world: World, stop: Stop): boolean {
  const { pod, cause } = stop;
  const server = world.serverOf(pod);
  const { lastCheck, hasShutDown } = server;
  const attempts = [...server.attempts.values()];
  const hasHookErred = attempts.some(({ hasErred }) => hasErred);
  const hasHookFailed = attempts.some(({ hasFailed }) => hasFailed);
  const isSilent = typeof lastCheck !== 'number' && isUnanswered(playerStateOf(pod));
  const isFix = cause === 'restart' || (cause !== 'eviction' && stop.isOutdated);
  const isSlow = attempts.some(({ createdAtMs }) => createdAtMs + 30_000 <= world.api.nowMs);
  const isUnready = (name?: string) =>
    pod.status?.containerStatuses?.some((each) => !each.ready && each.name === (name ?? each.name));
  // The sidecar of the Agones SDK, which has no status here, keeps a retired pod unready after a crashed container is back.
  const hasFailed =
    isUnready() || (retiredBy(pod) && pod.status?.containerStatuses?.some(({ lastState }) => lastState));
  // A pod with a container that has exited for good has failed, also if it is outdated and goes as part of an update.
  const hasExited = pod.status?.containerStatuses?.some(({ state }) => state?.terminated);
  const isReplaced = isFleetCleanup(world, stop) || (cause === 'recreate' && world.draw.kind === 'fleet' && hasExited);
  return excuses.apply({
    hookOfGameThatIsDown: looksDown(world, pod) && hasHookErred,
    hookOutlastsFix: looksDown(world, pod) && isFix && (hasHookFailed || isSlow),
    failsOwnProbe: failsOwnProbe(world, pod) && isSilent && (hasHookErred || (isFix && isSlow)),
    countNotStored: server.isCountUnstored && isSilent,
    hookOverdue: isOverdue(world, pod) && isSilent && hasHookErred,
    hookFailsAtDeadline: attempts.some(
      (each) => (each.hasErred || each.hasFailed) && isOverdue(world, pod, each.createdAtMs),
    ),
    evictedFromLostNode:
      cause === 'eviction' && world.has('kubeletOutage') && (hasHookErred || hasHookFailed || isSlow),
    hookAfterShutdown: hasShutDown && hasHookErred,
    hookOfFailedPod: isReplaced && ((hasHookErred && hasFailed) || (hasHookFailed && isUnready('game'))),
    hookInPendingPod: isUnheardOf(pod) && typeof lastCheck !== 'number' && hasHookErred,
  });
}

/** Also for the first patch of an update, whose later steps may stop the game. */
export function checkHook(world: World, stop: Stop): string | undefined {
  const { hooks, isHookSettled, lastAttemptAtMs = Number.NEGATIVE_INFINITY } = world.serverOf(stop.pod);
  const hook = findDueHook(world, stop);
  if (hook === undefined) return undefined;
  if (isForced(stop)) {
    const isTried = excuses.apply({ annotated: world.api.nowMs < lastAttemptAtMs + RESULT_MS });
    const isExcused = isTried || mayOmitHook(world, stop) || (hooks.size > 0 && mayBypassHook(world, stop));
    return isExcused ? undefined : `the ${hook} hook has had no last attempt`;
  }
  if ([...hooks].some(([key, state]) => key.endsWith(hook) && state !== 'started')) return undefined;
  const isExcused =
    excuses.apply({ laterStep: stop.isLaterStep && isHookSettled }) ||
    mayOmitHook(world, stop) ||
    (hooks.size > 0 && mayBypassHook(world, stop));
  return isExcused ? undefined : `the ${hook} hook has not run`;
}

/** A workload that has nothing for a drain to wait for gets no review. */
function checkStep(world: World, stop: Stop): string | undefined {
  const isInStep = !stop.isUnreviewed && world.listSteps(stop.pod).length > 0;
  return isInStep && !mayOmitHook(world, stop) ? 'a stop fell into a step of a hook' : undefined;
}

const hasCapPassed = ({ api, draw }: World, sinceMs = Number.POSITIVE_INFINITY) =>
  sinceMs + (draw.maxDrainSeconds ?? Number.POSITIVE_INFINITY) * 1000 <= api.nowMs;

export function findBrokenPromises(world: World, stop: Stop): string[] {
  const broken = [checkPlayers, checkClaim, checkHook, checkStep].flatMap((check) => check(world, stop) ?? []);
  const drainCap = stop.cause === 'eviction' && hasCapPassed(world, world.drain.askedAtMs);
  return broken.length > 0 && excuses.apply({ drainCap }) ? [] : broken;
}

export function checkRefusal(world: World, response: AdmissionResponse): string | undefined {
  const { draw, drain, faults } = world;
  if (response.allowed || draw.maxDrainSeconds === undefined || world.isAdmissionDown) return undefined;
  if (response.isError && faults.has('lostWrites') && !hasCapPassed(world, drain.checkedAtMs)) return undefined;
  const capUnknown = response.isError && ['pods', 'nodes', 'leases'].includes(world.lostRead ?? '');
  if (excuses.apply({ capUnknown })) return undefined;
  if (hasCapPassed(world, drain.checkedAtMs)) return 'an eviction was refused after the cap';
  return /ends the wait at \d{4}-/.test(response.message) ? undefined : 'a refusal does not tell the deadline';
}
