import type { GameWorkload } from '../../../crds/game-workload.ts';
import { keepsProgram } from '../../pods/hot-patch/aborted-program.ts';
import { loadedContainerOf } from '../../pods/hot-patch/loader-status.ts';
import { getPendingPatch, isInBcsGracePeriod } from '../../pods/in-place/container-writes.ts';
import { diffRevisions } from '../../pods/in-place/diff.ts';
import type { Revision } from '../../pods/new-pod.ts';
import type { PodView } from './pod-view.ts';
import type { PlanInput } from './types.ts';

/** The part of a `PlanSnapshot` that is known before its hold. */
export interface KnownRevisions {
  input: PlanInput<GameWorkload>;
  revisions: ReadonlyMap<string, Revision>;
}

/**
 * The containers that an in-place update to `revision` may restart, with those that an unfinished update has left for
 * later. Undefined if that is unknown.
 */
export function listRestarts(
  { revisions, input }: KnownRevisions,
  view: PodView,
  revision: string,
): string[] | undefined {
  const { pod, stage } = view;
  const [from, to] = [revisions.get(view.revision), revisions.get(revision)];
  const diff = from && to && diffRevisions(from.template, to.template);
  if (diff === undefined || diff.kind === 'other' || isInBcsGracePeriod(pod)) return undefined;
  const { images = {}, restarts } = 'images' in diff ? diff : {};
  const unfinished = stage.stage === 'none' ? undefined : getPendingPatch(pod, input.nowMs);
  const loaded = keepsProgram(input.workload, input.revisions, pod, revision) ? loadedContainerOf(pod) : undefined;
  const forImages = [...Object.keys(images), ...(unfinished?.pending ?? [])].filter((name) => name !== loaded);
  return [...forImages, ...Object.keys({ ...restarts, ...unfinished?.restarts })];
}
