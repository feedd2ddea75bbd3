/** Treats a pod's containers and its native sidecars alike: both keep running, and both can be updated in place. */

import type { Container, ContainerStatus, Pod, PodSpec } from '../../crds/kubernetes.ts';
import { isFields } from '../util/plain-json.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

export const isSidecar = (initContainer: Container): boolean => initContainer.restartPolicy === 'Always';

/** For the spec of a template, in which the CRD checks only `containers`. Leaves out what is malformed. */
export const initContainersOf = ({ initContainers }: PodSpec): Container[] =>
  Array.isArray(initContainers) ? initContainers.filter(isFields) : [];

/** Native sidecars, then containers: the order in which the kubelet starts them. */
export const runningContainers = (spec: PodSpec): Container[] =>
  spec.initContainers ? [...initContainersOf(spec).filter(isSidecar), ...spec.containers] : spec.containers;

export const findContainer = (spec: PodSpec, name: string): Container | undefined =>
  runningContainers(spec).find((container) => container.name === name);

export const containerStatusOf = ({ status }: Pod, name: string): ContainerStatus | undefined =>
  status?.containerStatuses?.find((each) => each.name === name) ??
  status?.initContainerStatuses?.find((each) => each.name === name);

/** When each container started, without the init containers. Undefined while one has not. */
export function listStartsMs({ status }: Pod): number[] | undefined {
  const starts = status?.containerStatuses?.map(({ state }) => (state?.running ?? state?.terminated)?.startedAt);
  return starts?.length && starts.every(Boolean) ? starts.map(parseTimestampMs) : undefined;
}

export const DEFAULT_TERMINATION_GRACE_SECONDS = 30;

/** How long the kubelet waits for a container to stop. */
export const terminationGraceSecondsOf = (spec: PodSpec): number =>
  Number(spec.terminationGracePeriodSeconds ?? DEFAULT_TERMINATION_GRACE_SECONDS);

/** The `spec` of a strategic merge patch, with each change in the list that has its container. */
export const buildContainersPatch = ({ spec }: Pod, changes: Container[]): Partial<PodSpec> => ({
  ...Object.groupBy(changes, ({ name }) =>
    spec.containers.some((container) => container.name === name) ? 'containers' : 'initContainers',
  ),
});
