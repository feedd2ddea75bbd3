/** Tells the game's containers from its helpers, and whether they run. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findExitedContainers } from '../claims/exit.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { type DeclaredPort, findDeclaredPort, listDeclaredPorts } from '../pods/declared-ports.ts';
import { getHostPorts } from '../pods/host-ports.ts';
import { playerStateOf } from '../pods/player-state.ts';
import { keepsFailingToStart } from '../pods/predicates.ts';

/** A port of `spec.hostPorts` or `spec.players` identifies the game. Without one, it is `presumed`, or else all containers. */
function listGameContainers(pod: Pod, { spec }: GameWorkload, presumed?: string): string[] {
  const all = pod.spec.containers.map(({ name }) => name);
  const ports = listDeclaredPorts(pod.spec);
  const numbers = getHostPorts(pod);
  // Any helper can serve HTTP, or have a fixed host port for its metrics.
  const queried =
    spec.players && spec.players.protocol !== 'HTTP'
      ? findDeclaredPort(pod.spec, spec.players.port, spec.template?.spec)
      : undefined;
  const certain = [...ports.filter(({ name = '' }) => Object.hasOwn(numbers, name)), ...(queried ? [queried] : [])];
  const ownersOf = (some: DeclaredPort[]): string[] =>
    all.filter((name) => some.some(({ container }) => container === name));
  const exposed = ownersOf(ports.filter(({ hasHostPort }) => hasHostPort));
  const known = ownersOf(certain);
  if (known.length === 0 && presumed === undefined) return all;
  return all.filter((name) => exposed.includes(name) || (known.length > 0 ? known.includes(name) : name === presumed));
}

/** Whether each of the containers keeps failing to start, or has exited for good. False for none. */
export function cannotStart(pod: Pod, containers: readonly string[]): boolean {
  const isDown = (name: string): boolean => {
    const status = containerStatusOf(pod, name);
    if (status === undefined) return false;
    return keepsFailingToStart(status) || findExitedContainers(pod).some((exited) => exited.name === name);
  };
  return containers.length > 0 && containers.every(isDown);
}

export const gameCannotStart = (pod: Pod, workload: GameWorkload, presumed?: string): boolean =>
  cannotStart(pod, listGameContainers(pod, workload, presumed));

/** The IDs of the game's running containers. No player outlasts all of them. */
export const listGameProcesses = (pod: Pod, workload: GameWorkload): string[] =>
  listGameContainers(pod, workload).flatMap((name) => {
    const status = containerStatusOf(pod, name);
    return status?.state?.running === undefined ? [] : [status.containerID ?? name];
  });

export const isGameRunning = (pod: Pod, workload: GameWorkload): boolean => listGameProcesses(pod, workload).length > 0;

/** Whether an unclaimed server may have players, because they can join by themselves and no query has ruled it out. */
export const mayHaveVisitors = (pod: Pod, workload: GameWorkload): boolean =>
  workload.spec.players !== undefined && playerStateOf(pod) !== 'empty' && isGameRunning(pod, workload);
