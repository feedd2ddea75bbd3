/** A loader replaces only files. A pod that was created during a rollout has the new program too, which must go unless that rollout passes. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { findContainer } from '../containers.ts';
import { sameImage } from '../images.ts';
import type { Revision } from '../new-pod.ts';
import { unpin } from '../pinned-images.ts';
import { loadedContainerOf } from './loader-status.ts';

type Recorded = Revision & { createdAt?: string; hasCompleted?: boolean };

/**
 * The loader's container, if its image belongs only to revisions that never became stable, and not to `target`.
 * The status lists only some that did, so a revision counts only if its rollouts have ended otherwise, or it is later than the
 * stable one. A revert gives the stable revision the highest number, and two revisions can be created in the same second.
 */
export function findAbortedProgram(
  { status = {} }: GameWorkload,
  revisions: readonly Recorded[],
  pod: Pod,
  target: string,
  stableName: string | undefined = status.currentRevision,
): string | undefined {
  const name = loadedContainerOf(pod);
  const stable = revisions.find((revision) => revision.name === stableName);
  if (name === undefined || stable === undefined) return undefined;
  const image = unpin(pod, findContainer(pod.spec, name)?.image ?? '');
  const sources = revisions.filter(({ template }) => sameImage(findContainer(template.spec, name)?.image ?? '', image));
  const accepted = [target, stableName, status.currentRevision, ...(status.previousRevisions ?? [])];
  const isLater = ({ number, createdAt = '' }: Recorded): boolean =>
    number > stable.number || createdAt > (stable.createdAt ?? '');
  const neverPassed = (source: Recorded): boolean =>
    !accepted.includes(source.name) && (source.hasCompleted === undefined ? isLater(source) : !source.hasCompleted);
  return sources.length > 0 && sources.every(neverPassed) ? name : undefined;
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
