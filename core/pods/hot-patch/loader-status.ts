/** Reads from a pod what its loader serves, and whether the last load failed. See docs/adr/0027-hot-patch-loader.md. */
import type { Container, Pod, PodSpec } from '../../../crds/kubernetes.ts';
import { fieldsOf, itemsOf } from '../../util/plain-json.ts';
import { BUSYBOX_INSTALLER, BUSYBOX_VOLUME } from '../busybox.ts';
import { containerStatusOf, findContainer } from '../containers.ts';
import { sameImage } from '../images.ts';
import { ownContainersOf } from '../own-containers.ts';
import { unpin } from '../pinned-images.ts';

export const LOADER_CONTAINER = 'holdfast-loader';
export const FILES_VOLUME = 'holdfast-hot-patch';
export const LOADER_LOCAL_VOLUMES = [BUSYBOX_VOLUME.name, FILES_VOLUME];
/** Shows `LOAD_ANNOTATION` to the restart probe. */
export const LOAD_VOLUME = 'holdfast-hot-patch-load';
/** Identifies one load. It is written with the loader's image, and the loader reads it when it starts. */
export const LOAD_ANNOTATION = 'holdfast.dev/hot-patch-load';

export const loaderOf = ({ spec }: Pod): Container | undefined =>
  spec.initContainers?.find(({ name }) => name === LOADER_CONTAINER);

export const hasLoader = (pod: Pod): boolean => loaderOf(pod) !== undefined;

/** Whether the loader restarts for a new load even if the kubelet ignores its new image. */
export const hasRestartProbe = (pod: Pod): boolean => loaderOf(pod)?.livenessProbe !== undefined;

const mountsFiles = ({ volumeMounts }: Container): boolean =>
  itemsOf(volumeMounts).some((mount) => fieldsOf(mount).name === FILES_VOLUME);

/** The name of the container that gets its files from the loader. An injected agent may copy its mounts. */
export const loadedContainerOf = (pod: Pod): string | undefined =>
  hasLoader(pod) ? ownContainersOf(pod).find(mountsFiles)?.name : undefined;

/** The image whose files a hot patch has given the container, if that still has the program of another one. */
export function findImageToCatchUp(pod: Pod, name: string): string | undefined {
  if (pod.metadata.annotations?.[LOAD_ANNOTATION] === undefined || name !== loadedContainerOf(pod)) return undefined;
  const { image = '' } = loaderOf(pod)!;
  return sameImage(image, unpin(pod, findContainer(pod.spec, name)?.image ?? '')) ? undefined : image;
}

/** Gives that container the loader's image, which makes the pod comparable with a template. */
export function withLoadedImage(pod: Pod): Pod {
  const image = loaderOf(pod)?.image;
  if (image === undefined) return pod;
  const containers = pod.spec.containers.map((container) =>
    mountsFiles(container) ? { ...container, image } : container,
  );
  return { ...pod, spec: { ...pod.spec, containers } };
}

/** Removes the parts of the loader that depend on Holdfast's version, the controller's flags and the nodes, not on the template. */
export function withoutLoaderProgram(spec: PodSpec): PodSpec {
  const initContainers = spec.initContainers?.filter(
    ({ name }) => name !== LOADER_CONTAINER && name !== BUSYBOX_INSTALLER,
  );
  if (initContainers?.length === spec.initContainers?.length) return spec;
  const volumes = itemsOf(spec.volumes).filter((volume) => fieldsOf(volume).name !== LOAD_VOLUME);
  return { ...spec, initContainers, volumes };
}

/** The loader reports a failure by exiting with the termination message `load <id> failed: <reason>`. */
export function getLoadFailure(pod: Pod): string | undefined {
  const status = containerStatusOf(pod, LOADER_CONTAINER);
  if (status === undefined) return undefined;
  const id = pod.metadata.annotations?.[LOAD_ANNOTATION];
  // Only a pod's first load is retried, so a loader that runs has succeeded since.
  if (id === undefined && status.state?.running !== undefined) return undefined;
  const prefix = `load ${id ?? 'initial'} failed: `;
  const { message } = status.state?.terminated ?? status.lastState?.terminated ?? {};
  return message?.startsWith(prefix) ? message.slice(prefix.length).trim() : undefined;
}
