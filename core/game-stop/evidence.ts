/** What a pod shows about its game. A counted player outranks what only seems so, but not `isStopped`. */
import type { Pod } from '../../crds/kubernetes.ts';
import { isClaimedForMatch, retiredBy } from '../claims/claim.ts';
import { isTerminal } from '../hooks/phases.ts';
import { findUnansweredMetric } from '../hooks/unanswered.ts';
import { playersSinceMs, SILENT_AFTER_MS } from '../players/label.ts';
import { lastCountOf } from '../players/wait.ts';
import { containerStatusOf, runningContainers } from '../pods/containers.ts';
import {
  cannotStart,
  classifyContainers,
  findNamedContainers,
  hasGameExited,
  isAnyRunning,
} from '../pods/game-containers.ts';
import { awaitsRestartWithOpenGate } from '../pods/in-place/readiness.ts';
import { isMuteSinceUpdate, isUnanswered, mayHavePlayers, playerStateOf } from '../pods/player-state.ts';
import { getReadinessGateState, hasStarted, isActive } from '../pods/predicates.ts';
import type { Stop } from './types.ts';

/** The restarts of containers that players depend on. Undefined if all containers may stop. */
export function listGameRestarts({ pod, workload, restarts }: Stop): string[] | undefined {
  const named = findNamedContainers(pod, workload);
  return named === undefined ? restarts : restarts?.filter((name) => named.includes(name));
}

export const restartsOnlyCrashed = (stop: Stop): boolean => cannotStart(stop.pod, listGameRestarts(stop) ?? []);

export const hasExited = ({ pod, workload }: Pick<Stop, 'pod' | 'workload'>): boolean =>
  hasGameExited(pod, workload) &&
  (findNamedContainers(pod, workload) === undefined || !isAnyRunning(pod, classifyContainers(pod, workload).likely));

/** A container with a host port may be a proxy, but only a game exits on purpose. */
export const hasExitedCleanly = (stop: Stop): boolean =>
  hasExited(stop) &&
  classifyContainers(stop.pod, stop.workload).likely.every(
    (name) => containerStatusOf(stop.pod, name)?.state?.terminated?.exitCode === 0,
  );

/** Such a game may close its ports, and then wait for SIGTERM. */
export const hasShutDown = ({ pod }: Pick<Stop, 'pod'>): boolean => retiredBy(pod) === 'shutdown';

/** When the silence of such a game means empty. The label alone does not tell, because in a rollout one missed query sets it. */
export const getShutdownEmptyAtMs = (pod: Pod): number | undefined =>
  hasShutDown({ pod }) && playerStateOf(pod) === 'silent' && mayHavePlayers(pod)
    ? playersSinceMs(pod) + SILENT_AFTER_MS
    : undefined;

/** A match survives the crashes of a proxy, so in its pod any container may be the game. */
export const hasMatch = (stop: Stop): boolean => isClaimedForMatch(stop.pod) && isActive(stop.pod) && !hasExited(stop);

/** True for most pods of a plan, and much cheaper to find out than which container is the game. */
const isAllRunning = ({ pod }: Stop): boolean =>
  runningContainers(pod.spec).every(({ name }) => containerStatusOf(pod, name)?.state?.running !== undefined);

/** Whether the stop would end no process that could have a player. */
export function isStopped(stop: Stop): boolean {
  if (!isActive(stop.pod)) return true;
  if (isAllRunning(stop)) return false;
  const { all, possible } = classifyContainers(stop.pod, stop.workload);
  return !isAnyRunning(stop.pod, hasMatch(stop) ? all : possible) || restartsOnlyCrashed(stop);
}

/** A pod that is only between two images still holds its state. */
export function hasCrashedEntirely({ pod, nowMs }: Stop): boolean {
  const states = (pod.status?.containerStatuses ?? []).map(({ state }) => state);
  if (states.some((state) => state?.running !== undefined)) return false;
  const isUpdating = getReadinessGateState(pod) === 'closed' || awaitsRestartWithOpenGate(pod, nowMs);
  return !isUpdating || states.some((state) => state?.waiting?.reason?.endsWith('BackOff'));
}

/** A sidecar that cannot start keeps its pod Pending, although the game runs. */
export function seemsUnstarted(stop: Stop): boolean {
  const { pod, workload } = stop;
  return (
    isPendingAndUnanswered(stop) && !classifyContainers(pod, workload).likely.every((name) => isAnyRunning(pod, [name]))
  );
}

/** A Pending pod's game that has never answered may be waiting for the container that does not start, or be queried through it. */
export const isPendingAndUnanswered = ({ pod, count }: Stop): boolean =>
  !hasStarted(pod) && (playerStateOf(pod) ?? 'starting') === 'starting' && typeof count !== 'number';

/** A hook or a query that gets no answer confirms a guess at the game's container. */
export function seemsCrashed(stop: Stop): boolean {
  if (isAllRunning(stop)) return false;
  const { pod, workload, run: { hookRun } = {} } = stop;
  const { all, likely, isIdentified } = classifyContainers(pod, workload);
  const isConfirmed =
    playerStateOf(pod) === 'starting' ||
    (hookRun !== undefined && (hookRun.status?.phase === 'Error' || findUnansweredMetric(hookRun) !== undefined));
  return cannotStart(pod, !hasMatch(stop) && (isIdentified || isConfirmed) ? likely : all);
}

/** A cleanup would replace the pod with one that answers for a while, and the rollout would go on. */
export const seemsBrokenByUpdate = (stop: Stop): boolean =>
  stop.cause !== 'cleanup' && isMuteSinceUpdate(stop.pod) && !hasMatch(stop) && typeof stop.count !== 'number';

/** Whether the server has reported a player, and has not been silent for long. */
export function isOccupied(stop: Stop): boolean {
  const { pod, workload, run, count, nowMs } = stop;
  const state = playerStateOf(pod);
  // A failed run keeps its last count, and a game that has called Shutdown may never give another.
  const isStale = hasShutDown(stop) && isUnanswered(state) && isTerminal(run?.hookRun?.status?.phase);
  const isLabeled = state === 'occupied' || nowMs < (getShutdownEmptyAtMs(pod) ?? 0);
  const wasCounted = isLabeled || (run?.state === 'open' && !isStale && Boolean(lastCountOf(run.hookRun)));
  const hasPlayers = typeof count === 'number' ? count > 0 : wasCounted;
  return hasPlayers && workload.spec.players !== undefined && !isStopped(stop);
}

/** Whether the last answer of this game's process may have had a player, however long ago that was. */
export const hasCountedPlayers = (stop: Stop): boolean =>
  isOccupied(stop) ||
  (playerStateOf(stop.pod) === 'silent' && mayHavePlayers(stop.pod) && stop.count !== 0 && !isStopped(stop));
