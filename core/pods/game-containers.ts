/** Tells the game's containers from its helpers, and whether they run. The game is always among the template's containers. */

import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Container, Pod } from '../../crds/kubernetes.ts';
import { isPlayerGuard } from '../kinds.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { containerStatusOf, findContainer } from './containers.ts';
import { findPodPort, listDeclaredPorts } from './declared-ports.ts';
import { listFinishedHelpers } from './finished-helpers.ts';
import { getHostPorts } from './host-ports.ts';
import { chosenContainerOf, defaultContainerOf, ownContainersOf } from './own-containers.ts';
import { keepsFailingToStart } from './predicates.ts';

/** Container names. No list is empty. */
interface GameContainers {
  /** Those that players depend on. */
  all: string[];
  /** Nobody plays once all of these have stopped. */
  possible: string[];
  /** The best guess at the game. */
  likely: string[];
  /** In a Pending pod, the game has started once any of these runs. They are the best guesses among `likely`. */
  starting: string[];
  /** A match is over once all of these have exited. A wrong guess would end one, so only a port narrows them. */
  ending: string[];
  /** A port of `spec.hostPorts` or `spec.players` backs the guess. */
  isIdentified: boolean;
}

/** Undefined if players depend on all containers. That includes a pod from before one of them was renamed. */
export function findNamedContainers(pod: Pod, workload: WorkloadOrGuard | undefined): string[] | undefined {
  const names = workload?.spec?.players?.containers;
  return names?.every((name) => findContainer(pod.spec, name) !== undefined) ? names : undefined;
}

export function findQueriedContainer(pod: Pod, workload: WorkloadOrGuard | undefined): string | undefined {
  const { players, template } = workload?.spec ?? {};
  return players && findPodPort(pod, players.port, template?.spec)?.container;
}

export function classifyContainers(pod: Pod, workload: WorkloadOrGuard | undefined): GameContainers {
  const named = findNamedContainers(pod, workload);
  const all = named ?? ownContainersOf(pod).map(({ name }) => name);
  const among = (names: (string | undefined)[]): string[] => all.filter((name) => names.includes(name));
  const orAll = (names: string[]): string[] => (names.length > 0 ? names : all);
  const ports = listDeclaredPorts(pod.spec);
  const hostPorts = getHostPorts(pod);
  const exposed = among(ports.map(({ name = '', container }) => (Object.hasOwn(hostPorts, name) ? container : '')));
  const queried = findQueriedContainer(pod, workload);
  // Any helper can serve HTTP.
  const speakers = workload?.spec?.players?.protocol === 'HTTP' ? [] : among([queried]);
  const identified = among([...exposed, ...speakers]);
  if (identified.length > 0) {
    const possible = named ?? among([...identified, queried]);
    const ending = named && exposed.length > 0 ? identified : orAll(exposed);
    const starting = speakers.length > 0 ? speakers : identified;
    return { all, possible, likely: identified, starting, ending, isIdentified: true };
  }
  const main = defaultContainerOf(pod);
  // A mesh annotates the first container, whatever that is. Only a guard can have a query without a known container,
  // and its silence may then be that of a wrong port number.
  const isUnlocated = workload !== undefined && isPlayerGuard(workload) && queried === undefined;
  const isAnnotated = chosenContainerOf(pod) === main && !isUnlocated;
  const likely = orAll(among(isAnnotated ? [main] : [main, ...ports.map(({ container }) => container)]));
  const possible = isAnnotated && !named ? among([...likely, queried]) : all;
  // A first container without a port is hardly the game, if another answers the query.
  const first = queried === undefined || ports.some(({ container }) => container === main) ? main : undefined;
  const starting = isUnlocated || named || isAnnotated ? likely : orAll(among([first, queried]));
  return { all, possible, likely, starting, ending: all, isIdentified: false };
}

/** The IDs of those of the containers that run. */
export const listProcesses = (pod: Pod, containers: readonly string[]): string[] =>
  containers.flatMap((name) => {
    const status = containerStatusOf(pod, name);
    return status?.state?.running === undefined ? [] : [status.containerID ?? name];
  });

export const isAnyRunning = (pod: Pod, containers: readonly string[]): boolean =>
  listProcesses(pod, containers).length > 0;

/** When the last of those containers that run has started, or 0. */
export const startedAtMs = (pod: Pod, containers: readonly string[]): number =>
  Math.max(
    0,
    ...containers.map((name) => parseTimestampMs(containerStatusOf(pod, name)?.state?.running?.startedAt) || 0),
  );

function hasExited(pod: Pod, container: Container): boolean {
  const exit = containerStatusOf(pod, container.name)?.state?.terminated;
  // Rules restart a container for some exit codes, whatever its policy says.
  if (exit === undefined || container.restartPolicyRules !== undefined) return false;
  const policy = container.restartPolicy ?? pod.spec.restartPolicy;
  return policy === 'Never' || (policy === 'OnFailure' && exit.exitCode === 0);
}

/** Those that have exited for good, apart from finished helpers. With any such container, the pod will never be Ready again. Sidecars always restart. */
export const findExitedContainers = (pod: Pod): Container[] =>
  pod.spec.containers.filter(
    (container) => hasExited(pod, container) && !listFinishedHelpers(pod).includes(container.name),
  );

/** Whether no player can reach the pod any more, although another container may keep it Running. */
export function hasGameExited(pod: Pod, workload: WorkloadOrGuard | undefined): boolean {
  const exited = findExitedContainers(pod).map(({ name }) => name);
  const isOver = (name: string): boolean => exited.includes(name) || listFinishedHelpers(pod).includes(name);
  return exited.length > 0 && classifyContainers(pod, workload).ending.every(isOver);
}

/** Whether each of the containers keeps failing to start, or has exited for good. False for none. */
export function cannotStart(pod: Pod, containers: readonly string[]): boolean {
  const isDown = (name: string): boolean => {
    const status = containerStatusOf(pod, name);
    if (status === undefined) return false;
    return (
      keepsFailingToStart(status) || pod.spec.containers.some((each) => each.name === name && hasExited(pod, each))
    );
  };
  return containers.length > 0 && containers.every(isDown);
}
