/**
 * Finds out what an admission policy does to the image references of an update. A restart needs a new reference, and
 * a pin's tag exists in no registry. So a policy that drops a part of the pin stops the game, or never restarts it.
 */
import type { Pod } from '../../../crds/kubernetes.ts';
import { parseObject } from '../../util/plain-json.ts';
import { containerStatusOf, findContainer } from '../containers.ts';
import { loadedContainerOf } from '../hot-patch/loader-status.ts';
import { digestOf } from '../images.ts';
import { listBrokenPins, splitImage } from '../pinned-images.ts';
import { type ContainerWrite, findUnapplied, getPendingPatch, isUndone } from './container-writes.ts';

/** On a pod: a `RestartRejection` as JSON. The patch that changes the pod's revision removes it. */
export const REJECTION_ANNOTATION = 'holdfast.dev/restart-rejected';

/** The result of a dry run in which admission did not let a container restart for `revision`. */
export interface RestartRejection {
  revision: string;
  cause: string;
}

export const buildRejectionAnnotation = (rejection: RestartRejection): Record<string, string> => ({
  [REJECTION_ANNOTATION]: JSON.stringify(rejection),
});

/** Undefined if the annotation is missing or malformed. */
export function restartRejectionOf({ metadata }: Pod): RestartRejection | undefined {
  const { revision, cause } = parseObject(metadata.annotations?.[REJECTION_ANNOTATION]) ?? {};
  return typeof revision === 'string' && typeof cause === 'string' ? { revision, cause } : undefined;
}

/** The references for which the kubelet may leave the container running. It can miss a patch that the next one reverts. */
function listCurrentImages(pod: Pod, name: string, nowMs: number): (string | undefined)[] {
  const [unapplied, status] = [findUnapplied(pod, name, nowMs), containerStatusOf(pod, name)];
  const isStillRunning = status?.state?.running !== undefined && unapplied?.containerID === status.containerID;
  return [findContainer(pod.spec, name)?.image, ...(isStillRunning ? [unapplied?.specImage] : [])];
}

/** Whether `stored` can be the image `sent` under another name: resolved to its digest, or in a mirror. */
function mayResolveTo(sent: string, stored: string): boolean {
  const tagOf = (image: string): string => splitImage(image).tag ?? 'latest';
  if (digestOf(sent) !== undefined) return digestOf(sent) === digestOf(stored);
  return digestOf(stored) !== undefined || tagOf(sent) === tagOf(stored);
}

/** `admitted` is the pod as the API server would store it after `writes`. Undefined if each container would get its update. */
export function findSpoiledRestart(
  pod: Pod,
  writes: ContainerWrite[],
  admitted: Pod,
  nowMs: number,
): string | undefined {
  for (const { name, image, pin, mustRestart } of writes) {
    const [sent, stored = ''] = [pin ?? image, findContainer(admitted.spec, name)?.image];
    if (sent === undefined || sent === stored) continue;
    // A loader brings the files of the new image, whatever its container has.
    const isIgnored = mustRestart
      ? listCurrentImages(pod, name, nowMs).includes(stored)
      : name !== loadedContainerOf(pod) &&
        stored === findContainer(pod.spec, name)?.image &&
        !mayResolveTo(sent, stored);
    if (isIgnored) return `an admission policy undoes the new image reference of container ${name}`;
    if (pin !== undefined && digestOf(stored) !== digestOf(pin))
      return `an admission policy drops the digest that container ${name} must keep`;
  }
  return undefined;
}

/**
 * Why a restart that has begun can never finish, if so. A dry run does not prevent this if the policy is newer than
 * that run, or than the pod's pins.
 */
export function findFailedRestart(pod: Pod, nowMs: number): string | undefined {
  const patch = getPendingPatch(pod, nowMs);
  const hasLastReference = (name: string): boolean => !patch?.pending?.includes(name);
  const broken = listBrokenPins(pod).find(hasLastReference);
  if (broken !== undefined) return `an admission policy has dropped the digest of container ${broken}`;
  const undone = Object.keys(patch?.lastContainerStatuses ?? {})
    .filter(hasLastReference)
    .find((name) => isUndone(findUnapplied(pod, name, nowMs), findContainer(pod.spec, name)?.image));
  if (undone !== undefined)
    return `container ${undone} has kept its image reference, so the kubelet does not restart it`;
  return patch?.restarts === undefined ? undefined : restartRejectionOf(pod)?.cause;
}
