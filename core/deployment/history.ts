/** Revision history: which old ReplicaSets to delete, and the rollback annotation of the beta APIs. */
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import { isTerminating } from '../pods/predicates.ts';
import type { EventNote } from '../util/events.ts';
import { findNewReplicaSet } from './find-new-replica-set.ts';
import { copiedAnnotations } from './new-replica-set.ts';
import {
  isActive,
  isObserved,
  lowestRevisionFirst,
  parseRevision,
  ROLLBACK_ANNOTATION,
  revisionOf,
  withoutHash,
} from './replica-sets.ts';
import type { DeploymentAction } from './types.ts';

/** As in the native controller, a ReplicaSet that still has pods is kept, and no newer one is deleted instead. */
export function findExpiredReplicaSets(old: readonly ReplicaSet[], limit = 10): ReplicaSet[] {
  const candidates = old.filter((set) => !isTerminating(set)).sort(lowestRevisionFirst);
  return candidates
    .slice(0, Math.max(0, candidates.length - limit))
    .filter((set) => !isActive(set) && !set.status?.replicas && isObserved(set));
}

/** Revision 0 means the previous one. The annotation is removed whether or not the rollback is possible. */
export function planAnnotatedRollback(
  deployment: Deployment,
  sets: readonly ReplicaSet[],
): DeploymentAction | undefined {
  const wanted = parseRevision(deployment.metadata.annotations?.[ROLLBACK_ANNOTATION] ?? '');
  if (wanted === undefined) return undefined;
  const ordered = sets.filter((set) => revisionOf(set) > 0n).sort(lowestRevisionFirst);
  const set = wanted === 0n ? ordered.at(-2) : ordered.find((each) => revisionOf(each) === wanted);
  const skip = (reason: string, message: string): DeploymentAction => ({
    type: 'roll-back',
    annotations: {},
    event: { type: 'Warning', reason, message },
  });
  if (set === undefined)
    return skip('DeploymentRollbackRevisionNotFound', 'There is no such revision to roll back to.');
  if (findNewReplicaSet(deployment, [set]) !== undefined)
    return skip('DeploymentRollbackTemplateUnchanged', `Revision ${revisionOf(set)} has the current template.`);
  const removed = Object.keys(copiedAnnotations(deployment)).map((key) => [key, null]);
  const event: EventNote = {
    type: 'Normal',
    reason: 'DeploymentRollback',
    message: `Rolled back to revision ${revisionOf(set)}.`,
  };
  const annotations = { ...Object.fromEntries(removed), ...copiedAnnotations(set) };
  return { type: 'roll-back', template: withoutHash(set.spec.template), annotations, event };
}
