/**
 * Decides which image reference each container gets in an update. The kubelet restarts a container only when its reference
 * changes. So a container gets the template's image if that is new, and otherwise, if it must restart for new inputs, a pin:
 * another name for the digest that it runs.
 *
 * For example, an edit of a ConfigMap turns `game:1` into a pin of `game:1`, and an edit of the image turns it into `game:2`.
 * After a hot patch, a restart gives the container the image whose files it has.
 * An update also takes over the images and restarts that an unfinished earlier one still owes.
 */
import type { ContainerStatus, Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { IN_PLACE_GRACE_ANNOTATION } from '../../well-known-keys.ts';
import { containerStatusOf, findContainer, runningContainers } from '../containers.ts';
import { findImageToCatchUp, withLoadedImage } from '../hot-patch/loader-status.ts';
import { digestOf, IMAGE_FAILURE_REASONS, sameImage } from '../images.ts';
import { listBrokenPins, nextPin, splitImage, withoutPins } from '../pinned-images.ts';
import { appliedAtMs, type RecordedContainer } from './completion.ts';
import { diffRevisions } from './diff.ts';
import { type ImagePatch, imagePatchOf, isPatchPending } from './state.ts';

export interface ContainerWrite {
  name: string;
  /** The template's image, if the container does not have it yet. */
  image?: string;
  /** The container has new inputs. */
  mustRestart: boolean;
  /** Restarts the container if `image` does not. */
  pin?: string;
  /** Why the container needs a pin and has none: an earlier image patch is under way, or the digest is unknown or unusable. */
  obstacle?: 'patchPending' | 'noDigest';
}

/** During a grace period started by a BCS operator, the pod has the new revision label but still the old images. */
export const isInBcsGracePeriod = ({ metadata }: Pod): boolean =>
  metadata.annotations?.[IN_PLACE_GRACE_ANNOTATION] !== undefined;

/** The pod's last image patch, if it is not complete yet. */
export const getPendingPatch = (pod: Pod, nowMs: number): ImagePatch | undefined =>
  isPatchPending(pod, nowMs) ? imagePatchOf(pod) : undefined;

/** The container's record, if the kubelet may not have applied its last patch. */
export function findUnapplied(pod: Pod, name: string, nowMs: number): RecordedContainer | undefined {
  const patch = imagePatchOf(pod);
  return patch && appliedAtMs(pod, name, patch) > nowMs ? patch.lastContainerStatuses[name] : undefined;
}

/** Whether a container that must restart still has the reference that it was started from. */
export const isUndone = (unapplied: RecordedContainer | undefined, current: string | undefined): boolean =>
  unapplied?.mustRestart !== undefined && !unapplied.replacesPatch && unapplied.specImage === current;

/** An image that was imported, or pulled under another name, has a digest that this repository may not know. */
function pinTo(image: string, imageID = ''): Pick<ContainerWrite, 'pin' | 'obstacle'> {
  const isSameRepository = sameImage(splitImage(image).name, splitImage(imageID).name);
  const digest = digestOf(image) ?? (isSameRepository ? digestOf(imageID) : undefined);
  return digest === undefined ? { obstacle: 'noDigest' } : { pin: nextPin(image, digest) };
}

const STARTING_REASONS: ReadonlySet<string | undefined> = new Set([undefined, 'ContainerCreating', 'PodInitializing']);

/** A new image needs no pin, unless it only returns to the one that still runs. */
function planRestart(pod: Pod, name: string, image: string | undefined, nowMs: number): Partial<ContainerWrite> {
  const current = findContainer(pod.spec, name)?.image ?? '';
  const status = containerStatusOf(pod, name);
  const unapplied = findUnapplied(pod, name, nowMs);
  if (image === undefined && listBrokenPins(pod).includes(name)) return { obstacle: 'noDigest' };
  if (image !== undefined && image !== current) {
    // A kubelet that has missed the patch which this one reverts would find nothing to do.
    const mayBeMissed = unapplied?.specImage === image && unapplied.containerID === status?.containerID;
    return mayBeMissed && status?.state?.running ? pinTo(image, unapplied.imageID) : {};
  }
  return pinRunningImage(current, status, unapplied);
}

function pinRunningImage(
  current: string,
  status?: ContainerStatus,
  unapplied?: RecordedContainer,
): Partial<ContainerWrite> {
  // The registry may have dropped the digest, or admission has undone the last pin. Another one would fare no better.
  if (isUndone(unapplied, current) || IMAGE_FAILURE_REASONS.has(status?.state?.waiting?.reason ?? ''))
    return { obstacle: 'noDigest' };
  if (unapplied === undefined || digestOf(current) !== undefined) return pinTo(current, status?.imageID);
  // The status may still have the digest of the previous image.
  return { obstacle: STARTING_REASONS.has(status?.state?.waiting?.reason) ? 'patchPending' : 'noDigest' };
}

/**
 * Returns the containers that differ between the revisions, plus those that an unfinished update has not patched yet, in
 * template order. A pod in a BCS grace period already has the new revision label, so its own images are compared instead.
 */
export function listContainerWrites(
  pod: Pod,
  from: PodTemplateSpec,
  to: PodTemplateSpec,
  nowMs: number,
): ContainerWrite[] {
  const diff = diffRevisions(from, to);
  const { images = {}, restarts = {} } = 'images' in diff ? diff : {};
  const unfinished = getPendingPatch(pod, nowMs);
  const pendingRestarts = new Map(Object.entries(unfinished?.restarts ?? {}));
  const comparable = withLoadedImage(withoutPins(pod)).spec;
  return runningContainers(to.spec).flatMap(({ name, image: wanted }): ContainerWrite[] => {
    const current = findContainer(comparable, name);
    if (current === undefined) return [];
    const isUnpatched = unfinished?.pending?.includes(name) && !pendingRestarts.get(name);
    const mayDiffer = isInBcsGracePeriod(pod) || Object.hasOwn(images, name) || isUnpatched;
    const image = mayDiffer && current.image !== wanted ? wanted : undefined;
    const hasPendingRestart =
      pendingRestarts.has(name) || (image !== undefined && findUnapplied(pod, name, nowMs)?.mustRestart);
    if (!Object.hasOwn(restarts, name) && !hasPendingRestart)
      return image === undefined ? [] : [{ name, image, mustRestart: false }];
    const next = image ?? findImageToCatchUp(pod, name);
    const pin = next === undefined ? pendingRestarts.get(name) : undefined;
    return [{ name, image: next, mustRestart: true, ...(pin ? { pin } : planRestart(pod, name, next, nowMs)) }];
  });
}
