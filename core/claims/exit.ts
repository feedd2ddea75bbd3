/** Finds the containers that have exited for good while another container keeps their pod Running. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Container, Pod } from '../../crds/kubernetes.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { findNamedContainers, listExposedContainers } from '../pods/game-containers.ts';

function hasExited(pod: Pod, container: Container): boolean {
  const exit = containerStatusOf(pod, container.name)?.state?.terminated;
  // Rules restart a container for some exit codes, whatever its policy says.
  if (exit === undefined || container.restartPolicyRules !== undefined) return false;
  const policy = container.restartPolicy ?? pod.spec.restartPolicy;
  return policy === 'Never' || (policy === 'OnFailure' && exit.exitCode === 0);
}

/** With any such container, the pod will never be Ready again. Sidecars always restart. */
export const findExitedContainers = (pod: Pod): Container[] =>
  pod.spec.containers.filter((container) => hasExited(pod, container));

/**
 * The containers with a host port, among those of `spec.players.containers`. Without one, all of those count: a wrong guess
 * would end a match, so this guesses less than `classifyContainers`.
 */
export function findGameContainers(pod: Pod, workload: GameWorkload | undefined): Container[] {
  const narrow = (containers: Container[], names: string[] = []): Container[] => {
    const found = containers.filter(({ name }) => names.includes(name));
    return found.length > 0 ? found : containers;
  };
  return narrow(narrow(pod.spec.containers, findNamedContainers(pod, workload)), listExposedContainers(pod));
}

/** Whether no player can reach the pod any more. */
export function hasGameExited(pod: Pod, workload: GameWorkload | undefined): boolean {
  const exited = findExitedContainers(pod);
  return exited.length > 0 && findGameContainers(pod, workload).every((container) => exited.includes(container));
}
