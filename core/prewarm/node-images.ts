/**
 * Decides whether a node has an image, so that it needs no pull pod. A no only means that nothing proves it: the kubelet
 * lists its 50 largest images, and a pull pod settles the rest.
 */
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { digestOf, normalizeImage, sameImage } from '../pods/images.ts';
import { shortHash } from '../util/hash.ts';
import type { PullImage } from './types.ts';

const keyOf = (image: string): string => ` ${shortHash(normalizeImage(image))} `;

/** The images that a node lists, as one string of hashes with a comma after each image. The names would take several kilobytes for each cached node. */
export const imageKeysOf = ({ status }: Pick<Node, 'status'>): string | undefined =>
  status?.imageKeys ?? status?.images?.map(({ names }) => `${(names ?? []).map(keyOf).join('')},`).join('');

/** What is known about one node. */
export interface NodeImages {
  /** From `imageKeysOf`. */
  imageKeys?: string;
  /** Any of the pods on that node. */
  pods?: readonly Pod[];
}

/**
 * With `Always`, the kubelet asks the registry at each start, and a tag may have moved or gone, so only a digest counts.
 * `Never` is like `IfNotPresent`: if the image is not listed, the pull pod finds it or fails. A hot patch's directories
 * always need a pod that checks them.
 */
export function hasImage({ imageKeys, pods = [] }: NodeImages, wanted: PullImage): boolean {
  const { image, imagePullPolicy, directories } = wanted;
  const isAlways = imagePullPolicy ? imagePullPolicy === 'Always' : normalizeImage(image).endsWith(':latest');
  if (directories !== undefined || (isAlways && digestOf(image) === undefined)) return false;
  return imageKeys?.includes(keyOf(image)) === true || pods.some((pod) => runsImage(pod, image));
}

/** The kubelet's default. A shorter list is complete. */
const MAX_LISTED_IMAGES = 50;

/** Whether the node has evidently removed an image. */
export function lacksImage(node: NodeImages, { image }: PullImage): boolean {
  const count = node.imageKeys?.match(/,/g)?.length ?? MAX_LISTED_IMAGES;
  return count < MAX_LISTED_IMAGES && !hasImage(node, { image, imagePullPolicy: 'IfNotPresent' });
}

/** The spec proves nothing, because an update in place changes it before the pull. */
const runsImage = ({ status }: Pod, image: string): boolean =>
  [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])].some(
    (each) => each.state?.running !== undefined && (sameImage(each.image, image) || sameImage(each.imageID, image)),
  );
