/** Reads a pod that is not a game server, such as that of a hook's Job or a backup, by its own containers alone. */
import type { Condition, Container, ContainerStatus, Pod, PodPhase } from '../../crds/kubernetes.ts';
import { fieldsOf, itemsOf } from '../util/plain-json.ts';
import { containerStatusOf, runningContainers } from './containers.ts';
import { conditionOf } from './predicates.ts';

/**
 * The pod as it would be if no webhook had added a container. Such a container may never exit, start or get ready, and
 * the kubelet includes it in the pod's phase and readiness. `names` has the own containers and init containers, so the
 * pod needs no record of them. The result is only for reading.
 */
export function withoutInjected(pod: Pod, names: readonly string[]): Pod {
  const isOwn = ({ name }: { name: string }): boolean => names.includes(name);
  const { spec, status = {} } = pod;
  const containers = spec.containers.filter(isOwn);
  if (containers.length === 0 || [...spec.containers, ...(spec.initContainers ?? [])].every(isOwn)) return pod;
  const hasStarted = containers.every(({ name }) => hasRun(containerStatusOf(pod, name)));
  // Until then, any init container can be the reason why the own containers wait.
  const isKept = (initContainer: { name: string }): boolean => !hasStarted || isOwn(initContainer);
  const ownSpec = { ...spec, containers, initContainers: spec.initContainers?.filter(isKept) };
  const isReady = runningContainers(ownSpec).every(({ name }) => containerStatusOf(pod, name)?.ready);
  return {
    ...pod,
    spec: ownSpec,
    status: {
      ...status,
      phase: findEnd(pod, containers) ?? (status.phase === 'Pending' && hasStarted ? 'Running' : status.phase),
      conditions: isReady ? status.conditions?.map(withoutUnreadyContainers) : status.conditions,
      containerStatuses: status.containerStatuses?.filter(isOwn),
      initContainerStatuses: status.initContainerStatuses?.filter(isKept),
    },
  };
}

const hasRun = (status: ContainerStatus | undefined): boolean =>
  (status?.state?.running ?? status?.state?.terminated ?? status?.lastState?.terminated) !== undefined;

/** Any other reason, such as a lost node, also applies to the own containers. */
const withoutUnreadyContainers = (condition: Condition): Condition =>
  condition.type === 'Ready' && condition.reason === 'ContainersNotReady'
    ? { type: 'Ready', status: 'True', lastTransitionTime: condition.lastTransitionTime }
    : condition;

function findEnd(pod: Pod, containers: Container[]): PodPhase | undefined {
  // A container that an eviction or a deadline has stopped may exit with 0 before its work is done.
  if (pod.status?.reason !== undefined || conditionOf(pod, 'DisruptionTarget')?.status === 'True') return undefined;
  const codes = containers.map((container) => {
    const code = containerStatusOf(pod, container.name)?.state?.terminated?.exitCode;
    return code === undefined || restartsAfter(pod, container, code) ? undefined : code;
  });
  if (codes.includes(undefined)) return undefined;
  return codes.every((code) => code === 0) ? 'Succeeded' : 'Failed';
}

function restartsAfter({ spec }: Pod, container: Container, exitCode: number): boolean {
  const matchesRule = itemsOf(container.restartPolicyRules).some((rule) => {
    const { operator, values } = fieldsOf(fieldsOf(rule).exitCodes);
    return itemsOf(values).includes(exitCode) === (operator === 'In');
  });
  const policy = container.restartPolicy ?? spec.restartPolicy ?? 'Always';
  return matchesRule || policy === 'Always' || (policy === 'OnFailure' && exitCode !== 0);
}
