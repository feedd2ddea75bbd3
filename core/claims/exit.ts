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

/**
 * Whether no player can reach the pod any more, because all containers with a host port have exited. Without host ports,
 * nothing tells the game from its helpers, and ending a claim by mistake ends a match.
 */
export function hasGameExited(pod: Pod): boolean {
  const exited = findExitedContainers(pod);
  if (exited.length === 0) return false;
  const numbers = getHostPorts(pod);
  const games = pod.spec.containers.filter(
    ({ ports }) => Array.isArray(ports) && ports.some((port) => Object.hasOwn(numbers, String(fieldsOf(port).name))),
  );
  return games.length > 0 && games.every((container) => exited.includes(container));
}
