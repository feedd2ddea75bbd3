/** Detects from cached objects that a workload has more unused versions than `revisionHistoryLimit` allows. */

import type { GameWorkload } from '../../crds/game-workload.ts';
import { releasedOrdinalsOf } from '../pods/held-ordinals.ts';
import { revisionOf } from '../pods/predicates.ts';
import { revisionsToDelete } from '../revisions/revisions.ts';
import type { PlanInput } from './plan/types.ts';

const DEFAULT_REVISION_HISTORY_LIMIT = 10;

export const getRevisionHistoryLimit = ({ spec }: GameWorkload): number =>
  spec.revisionHistoryLimit ?? DEFAULT_REVISION_HISTORY_LIMIT;

/** The revisions that a held or released ordinal or a world keeps while it has no pod. */
export function listPinnedRevisions(status: GameWorkload['status']): string[] {
  const held = (status && 'heldOrdinals' in status && status.heldOrdinals) || [];
  return [...held, ...releasedOrdinalsOf(status), ...(status?.newerWorlds ?? [])].flatMap(
    ({ revision }) => revision ?? [],
  );
}

/** A revision can become unused without a status change, when its last terminating pod disappears. */
export function countExcessRevisions(input: PlanInput<GameWorkload>): number {
  const { workload, controllerRevisions = [], pods, unselected = [], issued, stableRevision, updateRevision } = input;
  const limit = getRevisionHistoryLimit(workload);
  const others = controllerRevisions.filter(
    ({ metadata: { name } }) => name !== stableRevision && name !== updateRevision,
  );
  if (others.length <= limit) return 0;
  const live = new Set([
    ...[...pods, ...unselected].map(revisionOf),
    ...issued.map(({ revision }) => revision),
    ...listPinnedRevisions(workload.status),
    ...[stableRevision, updateRevision],
  ]);
  // Each restart prunes the revisions of earlier ones.
  return revisionsToDelete(controllerRevisions, live, limit, () => true).length;
}
