/** A loader replaces only files. A pod that was created during a rollout has the new program too, and an abort must remove it. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { findContainer } from '../containers.ts';
import { sameImage } from '../images.ts';
import type { Revision } from '../new-pod.ts';
import { unpin } from '../pinned-images.ts';
import { loadedContainerOf } from './loader-status.ts';

/**
 * The loader's container, if `target` is the stable revision and only later ones have that container's image.
 * A revert gives the stable revision the highest number, and two revisions can be created in the same second.
 */
export function findAbortedProgram(
  { status }: GameWorkload,
  revisions: readonly (Revision & { createdAt?: string })[],
  pod: Pod,
  target: string,
): string | undefined {
  const name = target === status?.currentRevision ? loadedContainerOf(pod) : undefined;
  const stable = revisions.find((revision) => revision.name === target);
  if (name === undefined || stable === undefined) return undefined;
  const image = unpin(pod, findContainer(pod.spec, name)?.image ?? '');
  const sources = revisions.filter(({ template }) => sameImage(findContainer(template.spec, name)?.image ?? '', image));
  const isLater = sources.every(
    ({ number, createdAt = '' }) => number > stable.number || createdAt > (stable.createdAt ?? ''),
  );
  return sources.length > 0 && isLater ? name : undefined;
}

/** Whether an update to `target` gives the loader's container new files, and leaves its program running. */
export const keepsProgram = (
  workload: GameWorkload,
  revisions: readonly Revision[],
  pod: Pod,
  target: string,
): boolean =>
  workload.spec.updateStrategy?.type === 'HotPatchUpdate' &&
  findAbortedProgram(workload, revisions, pod, target) === undefined;
