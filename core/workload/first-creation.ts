/** Decides whether a workload has nothing that a rollout could protect. */

import type { GameWorkload } from '../../crds/game-workload.ts';
import { countDesired } from '../kinds.ts';
import { isReady, isTerminal } from '../pods/predicates.ts';
import { hasReleaseLabel } from '../release-label.ts';
import { findCondition } from '../util/conditions.ts';
import { hasStepsOrPartition } from './plan/limits.ts';
import type { PlanInput } from './plan/types.ts';

type Creation = Pick<
  PlanInput<GameWorkload>,
  'workload' | 'pods' | 'hasNeverServed' | 'updateRevision' | 'stableRevision'
>;

/**
 * True if there is nothing to roll out to: no pod is running or terminating, or the template changed before any pod of
 * the initial creation became ready. A member of a Release keeps its stable revision in both cases, or its pods would
 * get the new one before its stage. So does a workload with a canary that has served, which waits for a scale-out.
 */
export function isFirstCreation(creation: Creation): boolean {
  const { workload, pods, hasNeverServed, updateRevision, stableRevision } = creation;
  const isEdited = updateRevision !== stableRevision;
  if (isEdited && hasReleaseLabel(workload)) return hasNeverServed === true && isStableRejected(workload);
  const hasServed = hasNeverServed !== true || pods.some(isReady);
  if (isEdited && hasServed && hasStepsOrPartition(workload)) return false;
  return countDesired(workload) === 0 || pods.every(isTerminal) || (isEdited && !hasServed);
}

/** No pod can be created from such a first template, so the workload's creation is still ahead. */
const isStableRejected = ({ status = {} }: GameWorkload): boolean =>
  status.updateRevision === status.currentRevision &&
  findCondition(status.conditions, 'Progressing')?.reason === 'InvalidTemplate';
