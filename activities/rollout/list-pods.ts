/** Implements `listNewPods`: what the pods of a revision have to add to the rollout's notes. */

import { findNewPods } from '../../core/deployment/new-pods.ts';
import { addImageDigests } from '../../core/rollout/image-digests.ts';
import { toPodChange } from '../../core/rollout/pod-changes.ts';
import type { NewPods, NewPodsRequest } from '../deployment/types.ts';
import { listRevisionPods, type PodSource } from './revision-pods.ts';

/** @throws ApiError. */
export async function listNewPods(
  ports: PodSource,
  { namespace, revision, step, since, workloadUid: uid }: NewPodsRequest,
  signal: AbortSignal,
): Promise<NewPods> {
  const { pods: found } = await listRevisionPods(ports, { namespace, revision, workloadUid: uid }, signal);
  // A game workload signals which pods it has changed.
  const { names, cursor } = findNewPods(uid ? [] : found.map(({ metadata }) => metadata), since);
  return {
    pods: toPodChange(step, 'created', names),
    cursor: { ...cursor, images: addImageDigests(since.images, found) },
  };
}
