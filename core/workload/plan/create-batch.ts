/**
 * Creates a new workload's pods in batches (`createBatch`), so that a bad template affects only one batch. BCS does not
 * specify the field further. Holdfast waits for whole batches, because a sliding window would cost a wave per pod.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Counts } from '../../rollout/messages.ts';
import { resolveIntOrPercent } from '../../util/int-or-percent.ts';
import type { PodView } from './pod-view.ts';
import type { PlanInput } from './types.ts';

/** A status with a revision but no `createdInFull` comes from a BCS operator. Its initial creation counts as complete. */
const isFromBcs = (status: GameWorkload['status']): boolean =>
  status?.currentRevision !== undefined || status?.canary?.revision !== undefined;

type CreationInput = Pick<PlanInput<GameWorkload>, 'workload' | 'createdInFull'>;

/**
 * Whether the initial creation is complete: all replicas have existed at the same time. After that, missing pods are
 * created without batching. The pods alone cannot show this, so the status records it. The workflow keeps the flag
 * until that status is written.
 */
export function isCreatedInFull(
  { workload, createdInFull }: CreationInput,
  counts: Pick<Counts, 'replicas' | 'fleet'>,
): boolean {
  const { spec, status } = workload;
  const { replicas = 1 } = spec;
  const isKnown = createdInFull ?? status?.createdInFull ?? isFromBcs(status);
  return isKnown || (replicas > 0 && counts.replicas + (counts.fleet?.reserved ?? 0) >= replicas);
}

/**
 * Returns the maximum number of pods for now: the fully available batches plus one more. A percentage refers to
 * `replicas` and rounds up. A batch has at least one pod, or creation would never start.
 */
export function getBatchLimit(creation: CreationInput, active: readonly PodView[]): number {
  const { replicas = 1, scaleStrategy } = creation.workload.spec;
  const batch = resolveIntOrPercent(scaleStrategy?.createBatch, replicas, 'up');
  if (batch === undefined || isCreatedInFull(creation, { replicas: active.length })) return Number.POSITIVE_INFINITY;
  const available = active.filter(({ isAvailable }) => isAvailable).length;
  const size = Math.max(1, batch);
  return size * (Math.floor(available / size) + 1);
}
