/** Tells the game's containers from its helpers, and whether they run. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findExitedContainers } from '../claims/exit.ts';
import { containerStatusOf, DEFAULT_CONTAINER_ANNOTATION, defaultContainerOf } from '../pods/containers.ts';
import { findDeclaredPort, listDeclaredPorts } from '../pods/declared-ports.ts';
import { findNamedContainers, listExposedContainers } from '../pods/game-containers.ts';
import { keepsFailingToStart } from '../pods/predicates.ts';

/** Container names. No list is empty. */
export interface GameContainers {
  /** Those that players depend on. */
  all: string[];
  /** Nobody plays once all of these have stopped. */
  possible: string[];
  /** The best guess at the game. */
  likely: string[];
  /** A port of `spec.hostPorts` or `spec.players` backs that guess. */
  isIdentified: boolean;
}

export const findQueriedContainer = (pod: Pod, { spec: { players, template } }: GameWorkload): string | undefined =>
  players && findDeclaredPort(pod.spec, players.port, template?.spec)?.container;

export function classifyContainers(pod: Pod, workload: GameWorkload): GameContainers {
  const named = findNamedContainers(pod, workload);
  const all = named ?? pod.spec.containers.map(({ name }) => name);
  const among = (names: (string | undefined)[]): string[] => all.filter((name) => names.includes(name));
  const ports = listDeclaredPorts(pod.spec);
  const exposed = listExposedContainers(pod);
  const queried = findQueriedContainer(pod, workload);
  // Any helper can serve HTTP.
  const identified = among(workload.spec.players?.protocol === 'HTTP' ? exposed : [...exposed, queried]);
  if (identified.length > 0)
    return { all, possible: named ?? among([...identified, queried]), likely: identified, isIdentified: true };
  const main = defaultContainerOf(pod);
  const isAnnotated = pod.metadata.annotations?.[DEFAULT_CONTAINER_ANNOTATION] === main;
  const guessed = among(isAnnotated ? [main] : [main, ...ports.map(({ container }) => container)]);
  const likely = guessed.length > 0 ? guessed : all;
  return { all, possible: isAnnotated && !named ? among([...likely, queried]) : all, likely, isIdentified: false };
}

/** The IDs of those of the containers that run. */
export const listProcesses = (pod: Pod, containers: readonly string[]): string[] =>
  containers.flatMap((name) => {
    const status = containerStatusOf(pod, name);
    return status?.state?.running === undefined ? [] : [status.containerID ?? name];
  });

export const isAnyRunning = (pod: Pod, containers: readonly string[]): boolean =>
  listProcesses(pod, containers).length > 0;

/** Whether each of the containers keeps failing to start, or has exited for good. False for none. */
export function cannotStart(pod: Pod, containers: readonly string[]): boolean {
  const isDown = (name: string): boolean => {
    const status = containerStatusOf(pod, name);
    if (status === undefined) return false;
    return keepsFailingToStart(status) || findExitedContainers(pod).some((exited) => exited.name === name);
  };
  return containers.length > 0 && containers.every(isDown);
}
