/**
 * The kubelet reports a pod as Ready while it stops a container, pulls an image and starts the next. Without a probe,
 * Ready may never change at all. So where an update has left the gate open, Holdfast acts as if it had closed it.
 */
import type { Condition, Pod } from '../../../crds/kubernetes.ts';
import { containerStatusOf } from '../containers.ts';
import { readyConditionOf } from '../predicates.ts';
import type { RecordedContainer } from './completion.ts';
import { type ImagePatch, type InPlaceStage, imagePatchOf, inPlaceStageOf } from './state.ts';

/** Whether an update that has left the gate open has yet to restart a container, or to confirm that. */
export function isRestartingWithOpenGate(pod: Pod, { stage }: InPlaceStage): boolean {
  const patch = stage === 'restarting' || stage === 'next' ? imagePatchOf(pod) : undefined;
  return patch?.leavesGateOpen === true && !isOnlyRecorded(patch);
}

/** The patch that follows the record of new files may never have been sent. Until then the pod serves as before. */
const isOnlyRecorded = ({ delivery, lastContainerStatuses }: ImagePatch): boolean =>
  delivery?.step === 'write' && Object.keys(lastContainerStatuses).length === 0;

/**
 * Whether the kubelet has yet to report one of that update's new containers. The stage alone also matches a container that
 * fails long after its update.
 */
export function awaitsRestartWithOpenGate(pod: Pod, nowMs: number): boolean {
  if (!isRestartingWithOpenGate(pod, inPlaceStageOf(pod, nowMs))) return false;
  return imagePatchOf(pod)?.pending !== undefined || hasUnreportedRestart(pod);
}

/** Whether a container that an update has patched still shows the process from before. */
export function hasUnreportedRestart(pod: Pod): boolean {
  const isUnreported = ([name, { containerID }]: [string, RecordedContainer]): boolean =>
    (containerStatusOf(pod, name)?.containerID ?? containerID) === containerID;
  return Object.entries(imagePatchOf(pod)?.lastContainerStatuses ?? {}).some(isUnreported);
}

export function trustedReadyOf(pod: Pod, stage: InPlaceStage): Condition | undefined {
  const ready = readyConditionOf(pod);
  if (ready?.status !== 'True' || !isRestartingWithOpenGate(pod, stage)) return ready;
  const lastTransitionTime = imagePatchOf(pod)?.updateTimestamp;
  return { type: 'Ready', status: 'False', message: 'its restart is not confirmed', lastTransitionTime };
}

export const isTrustedReady = (pod: Pod, nowMs: number): boolean =>
  trustedReadyOf(pod, inPlaceStageOf(pod, nowMs))?.status === 'True';
