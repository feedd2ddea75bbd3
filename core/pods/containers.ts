/** Treats a pod's containers and its native sidecars alike: both keep running, and both can be updated in place. */
import { TEMPLATE_CONTAINERS_ANNOTATION } from '../../crds/api.ts';
import type { Container, ContainerStatus, Pod, PodSpec } from '../../crds/kubernetes.ts';
import { isFields } from '../util/plain-json.ts';

export const isSidecar = (initContainer: Container): boolean => initContainer.restartPolicy === 'Always';

/** For the spec of a template, in which the CRD checks only `containers`. Leaves out what is malformed. */
export const initContainersOf = ({ initContainers }: PodSpec): Container[] =>
  Array.isArray(initContainers) ? initContainers.filter(isFields) : [];

/** Native sidecars, then containers: the order in which the kubelet starts them. */
export const runningContainers = (spec: PodSpec): Container[] =>
  spec.initContainers ? [...initContainersOf(spec).filter(isSidecar), ...spec.containers] : spec.containers;

/** The annotation from which `ownContainersOf` reads. Unlike the revision, it is at hand wherever the pod is. */
export const recordOwnContainers = ({ containers }: PodSpec): Record<string, string> => ({
  [TEMPLATE_CONTAINERS_ANNOTATION]: containers.map(({ name }) => name).join(),
});

/** Leaves out those that a webhook has added, such as a mesh's proxy. A pod of 0.7.0 does not tell until its next update. */
export function ownContainersOf({ metadata, spec }: Pod): Container[] {
  const names = metadata.annotations?.[TEMPLATE_CONTAINERS_ANNOTATION]?.split(',');
  const own = spec.containers.filter(({ name }) => names?.includes(name));
  return own.length > 0 ? own : spec.containers;
}

export const findContainer = (spec: PodSpec, name: string): Container | undefined =>
  runningContainers(spec).find((container) => container.name === name);

export const containerStatusOf = ({ status }: Pod, name: string): ContainerStatus | undefined =>
  status?.containerStatuses?.find((each) => each.name === name) ??
  status?.initContainerStatuses?.find((each) => each.name === name);

const DEFAULT_TERMINATION_GRACE_SECONDS = 30;

/** How long the kubelet waits for a container to stop. */
export const terminationGraceSecondsOf = (spec: PodSpec): number =>
  Number(spec.terminationGracePeriodSeconds ?? DEFAULT_TERMINATION_GRACE_SECONDS);

/** The `spec` of a strategic merge patch, with each change in the list that has its container. */
export const buildContainersPatch = ({ spec }: Pod, changes: Container[]): Partial<PodSpec> => ({
  ...Object.groupBy(changes, ({ name }) =>
    spec.containers.some((container) => container.name === name) ? 'containers' : 'initContainers',
  ),
});

export const DEFAULT_CONTAINER_ANNOTATION = 'kubectl.kubernetes.io/default-container';

/** The container that `kubectl exec` and `kubectl logs` would choose if no webhook had added one. */
export function defaultContainerOf(pod: Pod): string {
  const { metadata, spec } = pod;
  const names = [...spec.containers, ...(spec.initContainers ?? [])].map(({ name }) => name);
  const wanted = metadata.annotations?.[DEFAULT_CONTAINER_ANNOTATION];
  return names.find((name) => name === wanted) ?? ownContainersOf(pod)[0]?.name ?? '';
}
