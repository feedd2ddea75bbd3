/** Names the images that pods have run by their digests, because a tag can move. */
import type { Pod } from '../../crds/kubernetes.ts';
import { quote } from '../audit/text.ts';
import { digestOf } from '../pods/images.ts';
import { imagePatchOf } from '../pods/in-place/state.ts';

const MAX_IMAGES = 20;
const OVERFLOW = 'further images, which are not recorded';

/** Appends those that `known` lacks. A container runtime that has pulled no digest reports the image's own ID. */
export function addImageDigests(known: string[] | undefined, pods: readonly Pod[]): string[] {
  const all = [...new Set([...(known ?? []), ...pods.flatMap(listDigests)])];
  return all.length > MAX_IMAGES ? [...all.slice(0, MAX_IMAGES), OVERFLOW] : all;
}

function listDigests(pod: Pod): string[] {
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  const beforePatch = imagePatchOf(pod)?.lastContainerStatuses;
  return [...containerStatuses, ...initContainerStatuses].flatMap(({ name, image, imageID, containerID }) => {
    // An update in place changes the pod's revision before its old container ends.
    const isOld = beforePatch?.[name]?.imageID === imageID && beforePatch[name].containerID === containerID;
    return !imageID || isOld ? [] : `${quote(digestOf(imageID) ?? imageID, 80)} (image ${quote(image, 150)})`;
  });
}
