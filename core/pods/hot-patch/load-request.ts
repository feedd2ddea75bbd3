/** Turns a container's new image into a request to its loader. */
import type { Pod } from '../../../crds/kubernetes.ts';
import { containerStatusOf } from '../containers.ts';
import { LOAD_ANNOTATION, LOADER_CONTAINER, loadedContainerOf, loaderOf } from './loader-status.ts';

export type Images = [container: string, image: string][];

/**
 * Returns the images and annotations to write. The loader always gets its container's image, because its files hide
 * those of the image. Unless `isLoadOnly`, the container gets the image too, and restarts.
 */
export function routeToLoader(
  pod: Pod,
  images: Images,
  isLoadOnly: boolean,
): { images: Images; annotations?: Record<string, string> } {
  const loaded = loadedContainerOf(pod);
  const change = images.find(([name]) => name === loaded);
  // A restart that only catches up with the loader asks for no load, which would also hide the failure of the last one.
  if (change === undefined || change[1] === loaderOf(pod)?.image) return { images };
  const [container, image] = change;
  const status = containerStatusOf(pod, container);
  // A container that is not running has nothing to lose, and its old image may be the reason.
  const keepsImage = isLoadOnly && status?.state?.running !== undefined;
  // A server that is down cannot reload. It still needs the files, which may be the fix for its crash.
  const mayBeDown = !keepsImage || status?.ready !== true;
  return {
    images: [[LOADER_CONTAINER, image], ...images.filter((each) => each !== change || !keepsImage)],
    annotations: { [LOAD_ANNOTATION]: `${pod.metadata.resourceVersion}${mayBeDown ? '-unready' : ''}` },
  };
}
