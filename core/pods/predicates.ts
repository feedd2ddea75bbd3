/** Pod predicates and accessors shared by the planners. */

import { BACKUP_ON_STOP } from '../../crds/api.ts';
import type { Condition, ContainerStatus, KubernetesObject, Node, Pod } from '../../crds/kubernetes.ts';
import { findCondition, hasReadyCondition } from '../util/conditions.ts';
import { controllerOf } from '../util/ownership.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { GATE_WAITING_REASON, INSTANCE_ID_LABEL, READINESS_GATE, REVISION_LABEL } from '../well-known-keys.ts';
import { isFinishedHelper, podReadyOf } from './finished-helpers.ts';
import { LOADER_CONTAINER } from './hot-patch/loader-status.ts';
import { IMAGE_FAILURE_REASONS } from './images.ts';
import { isUnanswered, playerStateOf, playersSinceOf } from './player-state.ts';

/** A pod counts as broken after it has been unready for this long on a Ready node. */
export const BROKEN_AFTER_MS = 10_000;

export const FAILURE_WAITING_REASONS = new Set([
  'CrashLoopBackOff',
  ...IMAGE_FAILURE_REASONS,
  'CreateContainerConfigError',
  'CreateContainerError',
  'RunContainerError',
]);

export const conditionOf = (pod: Pod, type: string): Condition | undefined =>
  findCondition(pod.status?.conditions, type);

export const revisionOf = (pod: Pod): string => pod.metadata.labels?.[REVISION_LABEL] ?? '';

export const isTerminating = ({ metadata }: KubernetesObject): boolean => metadata.deletionTimestamp !== undefined;

/** NaN unless the pod is terminating. Its `deletionTimestamp` is the end of the grace period. */
export const deletionRequestedAtMs = ({ metadata }: Pod): number =>
  parseTimestampMs(metadata.deletionTimestamp) - 1000 * (metadata.deletionGracePeriodSeconds ?? 0);

/** Whether the pod will never run again. */
export const isTerminal = (pod: Pod): boolean => pod.status?.phase === 'Failed' || pod.status?.phase === 'Succeeded';

/** Such a pod stays after its end, until its claims are backed up. See core/restic/on-stop.ts. */
export const awaitsBackup = ({ metadata }: Pod): boolean => metadata.finalizers?.includes(BACKUP_ON_STOP) === true;

export const isActive = (pod: Pod): boolean => !isTerminating(pod) && !isTerminal(pod);

export const isScheduled = (pod: Pod): boolean => pod.spec.nodeName !== undefined && pod.spec.nodeName !== '';

/** The pod's condition Ready, as it would be if `spec.players` were one more readiness probe. */
export function readyConditionOf(pod: Pod): Condition | undefined {
  const ready = podReadyOf(pod);
  const state = playerStateOf(pod);
  if (state === undefined || ready?.status !== 'True') return ready;
  const since = playersSinceOf(pod);
  const isLater = parseTimestampMs(since) > parseTimestampMs(ready.lastTransitionTime);
  const timed = isLater ? { ...ready, lastTransitionTime: since } : ready;
  if (!isUnanswered(state)) return timed;
  return { ...timed, status: 'False', message: 'its game does not answer the query of spec.players' };
}

export const isReady = (pod: Pod): boolean => readyConditionOf(pod)?.status === 'True';

export const isNodeReady = (node: Node): boolean => hasReadyCondition(node);

export const hasReadinessGate = (pod: Pod): boolean =>
  pod.spec.readinessGates?.some((gate) => gate.conditionType === READINESS_GATE) ?? false;

/** Checks the condition first: it is True on most pods, which saves the scan of `spec.readinessGates`. */
function isReadinessGateClosed(pod: Pod): boolean {
  const gate = conditionOf(pod, READINESS_GATE);
  return gate !== undefined && gate.status !== 'True' && hasReadinessGate(pod);
}

/** The gate is closed so that Services send the pod no new players. It stays so during a hot patch. */
export function hasLeftServices(pod: Pod): boolean {
  const gate = conditionOf(pod, READINESS_GATE);
  return gate?.status === 'False' && gate.reason === GATE_WAITING_REASON;
}

/** `none`: the pod has no readiness gate. `absent`: it has one, but the condition has not been set yet. */
export function getReadinessGateState(pod: Pod): 'none' | 'absent' | 'open' | 'closed' {
  if (!hasReadinessGate(pod)) return 'none';
  const condition = conditionOf(pod, READINESS_GATE);
  if (condition === undefined) return 'absent';
  return condition.status === 'True' ? 'open' : 'closed';
}

/** Whether the kubelet has reported all containers as created. */
export const hasStarted = (pod: Pod): boolean => pod.status?.phase === 'Running';

/** When the pod became Ready, in epoch milliseconds. Undefined if it is not Ready. */
export function readySinceMs(pod: Pod, ready = readyConditionOf(pod)): number | undefined {
  if (ready?.status !== 'True') return undefined;
  return parseTimestampMs(ready.lastTransitionTime ?? pod.metadata.creationTimestamp) || 0;
}

/** Whether the pod serves if it is Ready. That condition lags behind a deletion and behind a closed gate. */
export const servesIfReady = (pod: Pod): boolean => isActive(pod) && !isReadinessGateClosed(pod);

/** When the pod started serving, in epoch milliseconds. Undefined if it does not serve. */
export const servingSinceMs = (pod: Pod): number | undefined => (servesIfReady(pod) ? readySinceMs(pod) : undefined);

/** A restart that the kubelet has not reported in time, or that no probe has noticed, leaves Ready as it was. */
function lastStartMs({ status }: Pod): number {
  // The loader restarts for each hot patch, under a running game.
  const sidecars = status?.initContainerStatuses?.filter(({ name }) => name !== LOADER_CONTAINER) ?? [];
  const startOf = ({ state }: ContainerStatus): number => parseTimestampMs(state?.running?.startedAt) || 0;
  return Math.max(0, ...[...(status?.containerStatuses ?? []), ...sidecars].map(startOf));
}

/** When a pod that has been Ready since `sinceMs` reaches minReadySeconds, in epoch milliseconds. */
export const minReadyAtMs = (pod: Pod, sinceMs: number, minReadySeconds: number): number =>
  minReadySeconds === 0 ? sinceMs : Math.max(sinceMs, lastStartMs(pod)) + minReadySeconds * 1000;

export function isAvailable(pod: Pod, minReadySeconds: number, nowMs: number): boolean {
  const since = servingSinceMs(pod);
  return since !== undefined && minReadyAtMs(pod, since, minReadySeconds) <= nowMs;
}

/** When a Ready pod reaches minReadySeconds, in epoch milliseconds. Undefined if it is not Ready. */
export function availableAtMs(pod: Pod, minReadySeconds: number): number | undefined {
  const since = readySinceMs(pod);
  return since === undefined ? undefined : minReadyAtMs(pod, since, minReadySeconds);
}

const getFailureReason = ({ state }: ContainerStatus): string | undefined => {
  const waiting = state?.waiting?.reason;
  if (waiting !== undefined && FAILURE_WAITING_REASONS.has(waiting)) return waiting;
  return state?.terminated === undefined ? undefined : (state.terminated.reason ?? 'Terminated');
};

/** Describes the first failing container, if any, e.g. `game: ImagePullBackOff`. */
export function describeContainerFailure(pod: Pod): string | undefined {
  for (const status of pod.status?.containerStatuses ?? []) {
    const reason = getFailureReason(status);
    if (reason !== undefined && !isFinishedHelper(pod, status)) return `${status.name}: ${reason}`;
  }
  return undefined;
}

/** Whether the container is down and keeps failing to start. After a first crash, the kubelet restarts it at once. */
export const keepsFailingToStart = (status: ContainerStatus): boolean =>
  getFailureReason(status) !== undefined && (status.state?.waiting !== undefined || (status.restartCount ?? 0) > 0);

/** Like `describeContainerFailure`, for init containers and native sidecars. Having exited is no failure for these. */
export function describeInitContainerFailure({ status }: Pod): string | undefined {
  const failing = status?.initContainerStatuses?.find(({ state }) =>
    FAILURE_WAITING_REASONS.has(state?.waiting?.reason ?? ''),
  );
  return failing && `${failing.name}: ${getFailureReason(failing)}`;
}

/**
 * Whether the pod itself is failing, so that disrupting it does not count against maxUnavailable. A pod on a node that
 * is not Ready never counts as broken.
 */
export function isBroken(pod: Pod, isNodeReady: boolean, isUnreadyForLong: boolean): boolean {
  if (!isScheduled(pod)) return true;
  const isPending = (pod.status?.phase ?? 'Pending') === 'Pending';
  return isNodeReady && (isPending || isUnreadyForLong || describeContainerFailure(pod) !== undefined);
}

export const hasBeenUnreadyForLong = (ready: Condition | undefined, nowMs: number): boolean =>
  ready !== undefined &&
  ready.status !== 'True' &&
  parseTimestampMs(ready.lastTransitionTime) + BROKEN_AFTER_MS <= nowMs;

/** The name suffix that identifies a pod within its GameDeployment. */
export const instanceIdOf = (pod: Pod): string =>
  pod.metadata.labels?.[INSTANCE_ID_LABEL] ?? pod.metadata.name.slice(pod.metadata.name.lastIndexOf('-') + 1);

/** Only a probe keeps a running container unready. `isLeaving` excludes one that an update has yet to replace. */
export function describeFailingProbe({ status }: Pod, isLeaving?: (name: string) => boolean): string | undefined {
  const containers = [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])];
  const unready = containers.find(({ name, ready, state }) => state?.running && !ready && !isLeaving?.(name));
  // An init container is unready while it runs.
  if (unready === undefined || status?.phase !== 'Running') return undefined;
  return `container ${unready.name} is running, but is not passing its ${unready.started === false ? 'startup' : 'readiness'} probe`;
}

export const hasRunningContainer = ({ status }: Pod): boolean =>
  status?.containerStatuses?.some(({ state }) => state?.running) ?? false;

/** The name of the pod's ControllerRevision or ReplicaSet. The admission policy derives the same. */
export const revisionNameOf = (pod: Pod): string | undefined => revisionOf(pod) || controllerOf(pod)?.name;
