/** What the spec says about which containers are the game. Claims and player counts draw their own conclusions from it. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { findContainer } from './containers.ts';
import { listDeclaredPorts } from './declared-ports.ts';
import { getHostPorts } from './host-ports.ts';

/** Undefined if players depend on all containers. That includes a pod from before one of them was renamed. */
export function findNamedContainers(pod: Pod, workload: GameWorkload | undefined): string[] | undefined {
  const names = workload?.spec?.players?.containers;
  return names?.every((name) => findContainer(pod.spec, name) !== undefined) ? names : undefined;
}

/** The containers and sidecars with a port of `spec.hostPorts`. */
export function listExposedContainers(pod: Pod): string[] {
  const numbers = getHostPorts(pod);
  return listDeclaredPorts(pod.spec).flatMap(({ name = '', container }) =>
    Object.hasOwn(numbers, name) ? container : [],
  );
}
