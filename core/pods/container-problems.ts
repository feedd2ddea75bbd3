/** Finds the container or node that keeps a pod from running. */

import type { ContainerStatus, Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { describeKill } from './container-kill.ts';
import { IMAGE_FAILURE_REASONS } from './images.ts';

const START_ERRORS = new Set([
  'CrashLoopBackOff',
  'CreateContainerConfigError',
  'CreateContainerError',
  'RunContainerError',
]);

export const explainDeadNode = ({ metadata, spec }: Pod): Cause => ({
  reason: 'NodeUnreachable',
  message: `Pod ${metadata.name} is on node ${spec.nodeName}, which is not ready`,
});

export const imageOf = ({ spec }: Pod, container: string): string | undefined =>
  [...spec.containers, ...(spec.initContainers ?? [])].find(({ name }) => name === container)?.image;

/** `fieldOf` names the field that has a container's image, with a colon. */
export function findStartProblem(pod: Pod, fieldOf = (_container: string): string => ''): Cause | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  for (const status of [...initContainerStatuses, ...containerStatuses]) {
    if (IMAGE_FAILURE_REASONS.has(status.state?.waiting?.reason ?? '')) {
      // The kubelet's own message alternates between the error and the backoff, which would rewrite the status each time.
      return {
        reason: 'ImagePullFailed',
        message: `${fieldOf(status.name)}${imageOf(pod, status.name)} cannot be pulled. See the events of pod ${pod.metadata.name}`,
      };
    }
    if (keepsFailing(status)) return { reason: 'ContainerFailed', message: describeFailure(status) };
  }
  return undefined;
}

/** During the restart backoff, some kubelet versions report the container as terminated instead of waiting. */
const keepsFailing = ({ state, lastState }: ContainerStatus): boolean =>
  START_ERRORS.has(state?.waiting?.reason ?? '') ||
  (state?.terminated?.exitCode === 1 && lastState?.terminated?.exitCode === 1);

function describeFailure({ name, state, lastState }: ContainerStatus): string {
  const exit = state?.terminated ?? lastState?.terminated;
  const kill = exit && describeKill(name, exit);
  if (kill !== undefined) return kill;
  const detail = exit === undefined ? state?.waiting?.message : (exit.message ?? `exit code ${exit.exitCode}`);
  return `Container ${name} cannot start: ${detail?.trim()}`;
}
