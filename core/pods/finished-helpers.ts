/**
 * With the Agones SDK, a container other than the game may do one job and exit with code 0. Kubernetes then reports the pod
 * as not Ready for good, so the leader records on it what that condition would be without the container.
 */

import { READY_ANNOTATION, STATE_LABEL } from '../../crds/api.ts';
import type { Condition, ContainerStatus, Pod } from '../../crds/kubernetes.ts';
import { findCondition } from '../util/conditions.ts';
import { fieldsOf, itemsOf } from '../util/plain-json.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { AGONES_SDK_ANNOTATION, ANSWER_GATE } from '../well-known-keys.ts';
import { chosenContainerOf, defaultContainerOf, ownContainersOf } from './own-containers.ts';
import { playerStateOf, playersSinceMs } from './player-state.ts';

/** The game is the chosen default container and any with a host port, or else the first. */
export function isFinishedHelper(pod: Pod, { name, state }: Pick<ContainerStatus, 'name' | 'state'>): boolean {
  if (state?.terminated?.exitCode !== 0 || pod.metadata.annotations?.[AGONES_SDK_ANNOTATION] === undefined)
    return false;
  const exposed = ownContainersOf(pod).filter(({ ports }) => itemsOf(ports).some((port) => fieldsOf(port).hostPort));
  if (exposed.some((container) => container.name === name)) return false;
  return name !== (exposed.length > 0 ? chosenContainerOf(pod) : defaultContainerOf(pod));
}

export const listFinishedHelpers = (pod: Pod): string[] =>
  pod.status?.containerStatuses?.flatMap((each) => (isFinishedHelper(pod, each) ? [each.name] : [])) ?? [];

function isReadyWithout({ spec, status = {} }: Pod, helpers: string[]): boolean {
  const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  return (
    helpers.length > 0 &&
    containers.every(({ name, ready }) => ready || helpers.includes(name)) &&
    (spec.readinessGates ?? []).every(({ conditionType }) => findCondition(status.conditions, conditionType, 'True'))
  );
}

const readRecord = ({ metadata }: Pod): string[] => metadata.annotations?.[READY_ANNOTATION]?.split(' ') ?? [];

/**
 * Undefined unless only the gate of `spec.players` keeps the pod unready. Players may reach it all the same, as through a host
 * port, so it must not pass for a pod that fails. `readyConditionOf` accounts for the missing answer.
 */
function readyWithoutAnswerGate(pod: Pod, ready: Condition): Condition | undefined {
  const gates = pod.spec.readinessGates?.map(({ conditionType }) => conditionType) ?? [];
  if (ready.reason !== 'ReadinessGatesNotReady' || !gates.includes(ANSWER_GATE)) return undefined;
  const others = ['ContainersReady', ...gates.filter((type) => type !== ANSWER_GATE)].map((type) =>
    findCondition(pod.status?.conditions, type, 'True'),
  );
  if (others.includes(undefined)) return undefined;
  const sinceMs = Math.max(
    playersSinceMs(pod),
    ...others.map((each) => parseTimestampMs(each?.lastTransitionTime) || 0),
  );
  const lastTransitionTime = formatRfc3339(sinceMs);
  // Once the game has answered, the pod serves only when Kubernetes says so.
  return playerStateOf(pod) === 'starting'
    ? { type: 'Ready', status: 'True', lastTransitionTime }
    : { ...ready, lastTransitionTime };
}

/** The pod's condition Ready, as it would be without its finished helpers, and without the wait for its game's answer. */
export function podReadyOf(pod: Pod): Condition | undefined {
  const ready = findCondition(pod.status?.conditions, 'Ready');
  if (ready?.status !== 'False') return ready;
  const ungated = readyWithoutAnswerGate(pod, ready);
  if (ungated !== undefined) return ungated;
  const [status, time] = readRecord(pod);
  if (status === 'False') return { type: 'Ready', status, lastTransitionTime: time };
  // A pod in service must not leave it between a helper's exit and the record.
  if (status === undefined && pod.metadata.labels?.[STATE_LABEL] === undefined) return ready;
  if (isReadyWithout(pod, listFinishedHelpers(pod)))
    return { type: 'Ready', status: 'True', lastTransitionTime: time ?? pod.metadata.creationTimestamp };
  if (time === undefined) return ready;
  // The leader has yet to record the change, and does not once the pod has ended.
  const exitsMs = pod.status?.containerStatuses?.map(
    ({ state }) => parseTimestampMs(state?.terminated?.finishedAt) || 0,
  );
  return { ...ready, lastTransitionTime: formatRfc3339(Math.max(parseTimestampMs(time) || 0, ...(exitsMs ?? []))) };
}

/** The annotation to write, if any. Kubernetes marks the pods of a lost node as not Ready, which this one is already. */
export function planReadyRecord(pod: Pod, isNodeReady: boolean, nowMs: number): Record<string, string> | undefined {
  const helpers = listFinishedHelpers(pod);
  if (helpers.length === 0) return undefined;
  const status = isNodeReady && isReadyWithout(pod, helpers) ? 'True' : 'False';
  if (status === 'False' && readRecord(pod).length === 0) return undefined;
  const known = podReadyOf(pod);
  const isUnchanged = known?.status === status && (readRecord(pod)[0] ?? status) === status;
  const record = [status, (isUnchanged && known.lastTransitionTime) || formatRfc3339(nowMs), ...helpers].join(' ');
  return record === pod.metadata.annotations?.[READY_ANNOTATION] ? undefined : { [READY_ANNOTATION]: record };
}
