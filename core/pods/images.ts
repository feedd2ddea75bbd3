/** Compares and lists image references. The container runtime reports `redis:7` as `docker.io/library/redis:7`. */
import type { Container } from '../../crds/kubernetes.ts';
import { ownSpecOf } from './own-containers.ts';
import { unpin } from './pinned-images.ts';

export function normalizeImage(image: string): string {
  let rest = image.replace(/^docker:\/\//, '').replace(/^docker-pullable:\/\//, '');
  rest = rest.replace(/^(index\.)?docker\.io\//, '').replace(/^library\//, '');
  const [name = '', digest] = rest.split('@');
  const hasTag = name.lastIndexOf(':') > name.lastIndexOf('/');
  if (digest !== undefined) return `${hasTag ? name.slice(0, name.lastIndexOf(':')) : name}@${digest}`;
  return hasTag ? name : `${name}:latest`;
}

/** Compares after normalizing the registry, the library prefix and the default tag. */
export const sameImage = (a: string, b: string): boolean => a === b || normalizeImage(a) === normalizeImage(b);

/** The digest of a reference such as `game@sha256:…`; undefined for a tag or a bare image ID. */
export const digestOf = (reference: string): string | undefined => reference.split('@')[1];

/** The reasons for which a container waits when the kubelet cannot get its image. */
export const IMAGE_FAILURE_REASONS: ReadonlySet<string> = new Set([
  'ErrImagePull',
  'ImagePullBackOff',
  'InvalidImageName',
  'ErrImageNeverPull',
  'ImageInspectError',
  'RegistryUnavailable',
  'SignatureValidationFailed',
]);

const MAX_LISTED_IMAGES = 32;
const MAX_IMAGE_LENGTH = 1024;

/** The distinct images of these pods or templates, without injected ones. Those of first containers come first, because sidecars matter less. */
export function listImages(
  pods: readonly { metadata?: { annotations?: Record<string, string> }; spec?: { containers?: Container[] } }[],
): string[] {
  const positions = new Map<string, number>();
  for (const pod of pods)
    for (const [index, container] of ownSpecOf({
      ...pod,
      spec: { containers: pod.spec?.containers ?? [] },
    }).containers.entries()) {
      const image = typeof container.image === 'string' ? unpin(pod, container.image) : undefined;
      if (image !== undefined && image.length <= MAX_IMAGE_LENGTH)
        positions.set(image, Math.min(index, positions.get(image) ?? index));
    }
  const sorted = [...positions].sort(([left, leftAt], [right, rightAt]) => leftAt - rightAt || (left < right ? -1 : 1));
  return sorted.slice(0, MAX_LISTED_IMAGES).map(([image]) => image);
}
