/** Finds the containers that have exited for good while another container keeps their pod Running. */
import type { Container, Pod } from '../../crds/kubernetes.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { getHostPorts } from '../pods/host-ports.ts';
import { fieldsOf } from '../util/plain-json.ts';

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

/** The containers with a host port. Without host ports, nothing tells the game from its helpers, so all count. */
export function findGameContainers(pod: Pod): Container[] {
  const numbers = getHostPorts(pod);
  const games = pod.spec.containers.filter(
    ({ ports }) => Array.isArray(ports) && ports.some((port) => Object.hasOwn(numbers, String(fieldsOf(port).name))),
  );
  return games.length > 0 ? games : pod.spec.containers;
}

/** Whether no player can reach the pod any more. */
export function hasGameExited(pod: Pod): boolean {
  const exited = findExitedContainers(pod);
  return exited.length > 0 && findGameContainers(pod).every((container) => exited.includes(container));
}
