/** Finds the pods whose images differ from their revision's, after an edit of the pod or a hot patch. */
import { containerStatusOf } from '../../../core/pods/containers.ts';
import { findImageToCatchUp, LOADER_CONTAINER } from '../../../core/pods/hot-patch/loader-status.ts';
import { digestOf, sameImage } from '../../../core/pods/images.ts';
import { isInBcsGracePeriod } from '../../../core/pods/in-place/container-writes.ts';
import { imagePatchOf } from '../../../core/pods/in-place/state.ts';
import { splitImage, unpin } from '../../../core/pods/pinned-images.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import type { RecordedRevision } from '../../../core/revisions/revisions.ts';
import { printable } from '../../../core/util/printable.ts';
import { truncateList } from '../../../core/util/truncate.ts';
import type { Container, Pod, PodSpec } from '../../../crds/kubernetes.ts';

export interface OtherImage {
  container: string;
  image: string;
  revisionImage: string;
  /** The container has the files of `revisionImage`, and gets its program at a restart. */
  isHotPatched?: true;
  pods: string[];
}

const MAX_LINES = 10;
const MAX_NAMES = 10;

/** Whether a webhook may have made `stored` from `wanted`, by moving it to a mirror or resolving its digest. */
function mayBeRewritten(wanted: string, stored: string): boolean {
  const [from, to] = [splitImage(wanted), splitImage(stored)];
  const [wantedDigest, storedDigest] = [digestOf(wanted), digestOf(stored)];
  if (wantedDigest !== undefined) return wantedDigest === storedDigest;
  const hasSameTag = (to.tag ?? 'latest') === (from.tag ?? 'latest') || (storedDigest !== undefined && !to.tag);
  return hasSameTag && to.name.endsWith(from.name.split('/').at(-1)!);
}

const listContainers = ({ containers, initContainers = [] }: PodSpec): Container[] => [
  ...containers,
  ...initContainers,
];

const runningDigestOf = (pod: Pod, name: string): string | undefined =>
  containerStatusOf(pod, name)?.imageID?.split('@').at(-1) || undefined;

/** `pods` have one revision, whose template gives the container the image `wanted`. */
function compare(pods: readonly Pod[], container: string, wanted: string): OtherImage[] {
  // An update that is under way has yet to write these images.
  const written = pods.filter((pod) => !isInBcsGracePeriod(pod) && !imagePatchOf(pod)?.pending?.includes(container));
  const imageOf = (pod: Pod): string =>
    unpin(pod, listContainers(pod.spec).find(({ name }) => name === container)?.image ?? wanted);
  const { same = [], other = [] } = Object.groupBy(written, (pod) =>
    sameImage(imageOf(pod), wanted) ? 'same' : 'other',
  );
  const digests = new Set(same.flatMap((pod) => runningDigestOf(pod, container) ?? []));
  const isHotPatched = (pod: Pod): boolean => findImageToCatchUp(pod, container) !== undefined;
  const differs = (pod: Pod): boolean => {
    if (!mayBeRewritten(wanted, imageOf(pod))) return true;
    const digest = runningDigestOf(pod, container);
    if (digest === undefined || digestOf(wanted) !== undefined) return false;
    return isHotPatched(pod)
      ? digest !== runningDigestOf(pod, LOADER_CONTAINER)
      : digests.size > 0 && !digests.has(digest);
  };
  const groups = Map.groupBy(other.filter(differs), (pod) => `${imageOf(pod)} ${isHotPatched(pod)}`);
  return [...groups.values()].map((alike) => ({
    container,
    image: imageOf(alike[0]!),
    revisionImage: wanted,
    ...(isHotPatched(alike[0]!) && { isHotPatched: true }),
    pods: alike.map(({ metadata }) => metadata.name).sort(),
  }));
}

/** Compares only the containers of the template, and so no injected one. */
export function findOtherImages(
  pods: readonly Pod[],
  revisions: readonly Pick<RecordedRevision, 'name' | 'template'>[],
  findRevision: (pod: Pod) => string | undefined,
): OtherImage[] {
  const byRevision = Map.groupBy(pods.filter(isActive), findRevision);
  return revisions.flatMap(({ name, template: { spec } }) =>
    listContainers(spec).flatMap((container) =>
      container.image ? compare(byRevision.get(name) ?? [], container.name, container.image) : [],
    ),
  );
}

export function describeOtherImages(all: readonly OtherImage[]): string[] {
  const lines = all.slice(0, MAX_LINES).map(({ container, image, revisionImage, isHotPatched, pods }) => {
    const images = `${image} instead of ${revisionImage}`;
    const what = isHotPatched ? `the program of ${images}, until Holdfast restarts it` : images;
    return printable(`${truncateList(pods, MAX_NAMES)}: container ${container} has ${what}`);
  });
  return all.length > MAX_LINES ? [...lines, `and ${all.length - MAX_LINES} more images`] : lines;
}
