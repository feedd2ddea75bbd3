/** Names the state of a server that somebody wants to stop. `RULES` in rules.ts says what follows from it. */

import type { Pod } from '../../crds/kubernetes.ts';
import { isClaimedForMatch, retiredBy } from '../claims/claim.ts';
import { isTerminal } from '../hooks/phases.ts';
import { findUnansweredMetric } from '../hooks/unanswered.ts';
import { isPlayerGuard } from '../kinds.ts';
import { SILENT_AFTER_MS } from '../players/label.ts';
import { lastCountOf } from '../players/wait.ts';
import { containerStatusOf, runningContainers } from '../pods/containers.ts';
import { hasUnwrittenCall } from '../pods/cut-off-sidecar.ts';
import {
  cannotStart,
  classifyContainers,
  findNamedContainers,
  hasGameExited,
  isAnyRunning,
} from '../pods/game-containers.ts';
import { isDelivering } from '../pods/in-place/delivery.ts';
import { awaitsRestartWithOpenGate } from '../pods/in-place/readiness.ts';
import { imagePatchOf } from '../pods/in-place/state.ts';
import { ownContainersOf } from '../pods/own-containers.ts';
import { hasHadPlayers, isUnanswered, playerStateOf, playersSinceMs } from '../pods/player-state.ts';
import { getReadinessGateState, hasStarted, isActive } from '../pods/predicates.ts';
import { getProbeFailedAtMs } from './failing-probe.ts';
import type { Stop } from './types.ts';

/** What the game's process does. The first that applies counts. */
export type ProcessState =
  /** Its node is not Ready, and the pod is being evicted or cleaned up. An update waits for the node instead. */
  | 'lost'
  /** The pod is Pending, and the game does not run yet. */
  | 'unstarted'
  /** The game has exited for good, or it keeps failing to start or has lost its node, and none of the pod's containers runs. */
  | 'down'
  /** What seems to be the game keeps failing to start, beside a container that runs. */
  | 'crashing'
  /** It has called Shutdown. It may close its ports, and then wait for SIGTERM. */
  | 'shutDown'
  /** It gives no count and keeps failing its own probe, and its last answer, if any, had no player. */
  | 'hung'
  /** It runs in a Pending pod, and has never answered. It may need the container that does not start. */
  | 'pending'
  /** No container runs, as after a first crash, but the kubelet may start them at any moment. */
  | 'restarting'
  /** An update has restarted some of its containers. It may be silent until all have restarted. */
  | 'halfRestarted'
  | 'running';

/** What is known about its players. The first that applies counts. */
type PlayersState =
  /** The stop would end no process that could have a player. */
  | 'none'
  /** It has reported a player, and has not been silent for long. */
  | 'occupied'
  /** It has been silent for long, and its last answer may have had a player. */
  | 'silent'
  /** No player has been counted. Whether that means empty depends on the process. */
  | 'uncounted';

export interface ServerState {
  process: ProcessState;
  players: PlayersState;
}

export function readServerState(stop: Stop): ServerState {
  const { pod } = stop;
  // True for most pods of a plan, and much cheaper to find out than which container is the game.
  const isAllRunning = runningContainers(pod.spec).every(({ name }) => containerStatusOf(pod, name)?.state?.running);
  const isStopped = !isActive(pod) || (!isAllRunning && stopsNoGame(stop));
  const process = readProcess(stop, isAllRunning);
  return { process, players: isStopped ? 'none' : readPlayers(stop, process) };
}

/** The restarts of containers that players depend on. Undefined if all containers may stop. */
export function listGameRestarts({ pod, workload, restarts }: Stop): string[] | undefined {
  const named = findNamedContainers(pod, workload);
  return named === undefined ? restarts : restarts?.filter((name) => named.includes(name));
}

/** A match survives the crashes of a proxy, so in its pod any container may be the game. */
export const hasMatch = ({ pod, workload }: Stop): boolean =>
  (isClaimedForMatch(pod) || hasUnwrittenCall(pod)) && isActive(pod) && !hasGameExited(pod, workload);

/** A container with the game's ports may be a proxy. Where somebody has played, any container that runs may hold their world. */
const mayGuessGame = (stop: Stop): boolean =>
  hasGameExited(stop.pod, stop.workload) || !(hasMatch(stop) || hasHadPlayers(stop.pod));

const restartsOnlyCrashed = (stop: Stop): boolean => cannotStart(stop.pod, listGameRestarts(stop) ?? []);

function stopsNoGame(stop: Stop): boolean {
  const { all, possible } = classifyContainers(stop.pod, stop.workload);
  return !isAnyRunning(stop.pod, mayGuessGame(stop) ? possible : all) || restartsOnlyCrashed(stop);
}

/** No last query would correct a wrong guess that the game is down, so such a hook is bypassed only if nothing could be the game. */
const hasOnlyHook = (workload: Stop['workload']): boolean =>
  isPlayerGuard(workload) && workload.spec.players === undefined;

function readProcess(stop: Stop, isAllRunning: boolean): ProcessState {
  const { pod, workload, cause, count, isNodeReady, nowMs } = stop;
  if (!isNodeReady && (cause === 'eviction' || cause === 'cleanup'))
    return isAnyRunning(pod, classifyContainers(pod, workload).all) ? 'lost' : 'down';
  if (hasOnlyHook(workload) && isAnyRunning(pod, classifyContainers(pod, workload).possible)) return 'running';
  const hasAnswered = typeof count === 'number';
  const isPending = !hasStarted(pod) && (playerStateOf(pod) ?? 'starting') === 'starting' && !hasAnswered;
  const failure = isAllRunning ? undefined : findFailure(stop, isPending);
  if (failure !== undefined) return failure;
  if (retiredBy(pod) === 'shutdown') return 'shutDown';
  // A cleanup would replace the pod with one that answers for a while, and the rollout would go on.
  const mayHang = cause !== 'cleanup' && !hasAnswered && !hasMatch(stop);
  if (mayHang && (getProbeFailedAtMs(stop) ?? Number.POSITIVE_INFINITY) <= nowMs) return 'hung';
  if (isPending) return 'pending';
  if (!isAllRunning && runsNothing(stop)) return 'restarting';
  const patch = stop.finishesUpdate ? imagePatchOf(pod) : undefined;
  return patch?.pending !== undefined && !isDelivering(patch.delivery) ? 'halfRestarted' : 'running';
}

/** For a pod with a container that does not run. Undefined if the game does not seem to fail. */
function findFailure(stop: Stop, isPending: boolean): ProcessState | undefined {
  const { pod, workload, run: { hookRun } = {} } = stop;
  const { all, likely, starting, isIdentified } = classifyContainers(pod, workload);
  // A sidecar that cannot start keeps its pod Pending, although the game runs.
  if (isPending && !isAnyRunning(pod, starting)) return 'unstarted';
  // A hook or a query that gets no answer confirms a guess at the game's container.
  const isConfirmed =
    playerStateOf(pod) === 'starting' ||
    (hookRun !== undefined && (hookRun.status?.phase === 'Error' || findUnansweredMetric(hookRun) !== undefined));
  const game = mayGuessGame(stop) && (isIdentified || isConfirmed) ? likely : all;
  if (!cannotStart(pod, game) && !restartsOnlyCrashed(stop)) return undefined;
  return runsNothing(stop) || hasGameExited(pod, workload) ? 'down' : 'crashing';
}

/** A pod that is only between two images still holds its state. */
function runsNothing({ pod, nowMs }: Stop): boolean {
  const states = ownContainersOf(pod).map(({ name }) => containerStatusOf(pod, name)?.state);
  if (states.some((state) => state?.running !== undefined)) return false;
  const isUpdating = getReadinessGateState(pod) === 'closed' || awaitsRestartWithOpenGate(pod, nowMs);
  return !isUpdating || states.some((state) => state?.waiting?.reason?.endsWith('BackOff'));
}

function readPlayers(stop: Stop, process: ProcessState): PlayersState {
  const { pod, workload, run, count, nowMs } = stop;
  const label = playerStateOf(pod);
  const hasShutDown = retiredBy(pod) === 'shutdown';
  // Such a server may never answer again, so only a recent player keeps it.
  const isOver = process === 'lost' || hasShutDown || (process === 'down' && hasExitedCleanly(stop));
  // A failed run keeps its last count, and a game that has called Shutdown may never give another.
  const isStale = hasShutDown && isUnanswered(label) && isTerminal(run?.hookRun?.status?.phase);
  const wasCounted =
    label === 'occupied' ||
    (isOver && nowMs < (getSilentForLongAtMs(pod) ?? 0)) ||
    (run?.state === 'open' && !isStale && Boolean(lastCountOf(run.hookRun)));
  if (workload.spec.players !== undefined && (typeof count === 'number' ? count > 0 : wasCounted)) return 'occupied';
  const mayBeSilent = isOver || process === 'hung' || (process === 'halfRestarted' && !hasHadPlayers(pod));
  return !mayBeSilent && label === 'silent' && count !== 0 ? 'silent' : 'uncounted';
}

/** A container with a host port may be a proxy, but only a game exits on purpose. */
const hasExitedCleanly = ({ pod, workload }: Stop): boolean =>
  classifyContainers(pod, workload).likely.every(
    (name) => containerStatusOf(pod, name)?.state?.terminated?.exitCode === 0,
  );

/** When a server that may never answer again counts as empty. The label alone does not tell, because in a rollout one missed query sets it. */
export const getSilentForLongAtMs = (pod: Pod): number | undefined =>
  playerStateOf(pod) === 'silent' ? playersSinceMs(pod) + SILENT_AFTER_MS : undefined;
