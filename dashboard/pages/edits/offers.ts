/** Which of Roll back and Restart a page offers. Their previews decide whether they can be done. */

import type { Rollout } from '../../../client/overview/rollout.ts';
import { chooseVersion } from '../../../client/release/rollback-version.ts';
import { toHistory } from '../../../client/revisions/history.ts';
import { chooseRollbackTarget } from '../../../client/revisions/rollback-choice.ts';
import type { HistoryEntry } from '../../../client/workload/view.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { hasReleaseLabel } from '../../../core/release-label.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { Edit, Tone } from '../../protocol/pages.ts';

const ROLL_BACK: Edit = { verb: 'rollback', label: 'Roll back' };
const RESTART: Edit = { verb: 'restart', label: 'Restart' };

export function listWorkloadEdits({ workload, open }: Rollout, entries: HistoryEntry[], tone: Tone): Edit[] {
  if (workload.metadata.deletionTimestamp !== undefined) return [];
  const hasTarget = attempt(() => chooseRollbackTarget(toHistory(workload, entries), undefined)) !== undefined;
  // During a rollout, a restart would ship the new template, also an aborted one.
  if (open === undefined) return hasTarget ? [ROLL_BACK, RESTART] : [RESTART];
  if (!hasTarget || tone !== 'failed') return [];
  // A member goes back with its Release.
  return [open.isAborted && !hasReleaseLabel(workload) ? { ...ROLL_BACK, emphasis: 'primary' } : ROLL_BACK];
}

export function listReleaseEdits(release: Release): Edit[] {
  const to = attempt(() => chooseVersion(release, undefined).to);
  if (to === undefined || to === release.spec.version) return [];
  return [release.status?.phase === 'Aborted' ? { ...ROLL_BACK, emphasis: 'primary' } : ROLL_BACK];
}

/** Undefined if the choice is refused. */
function attempt<T>(choose: () => T): T | undefined {
  try {
    return choose();
  } catch (error) {
    if (error instanceof UserFacingError) return undefined;
    throw error;
  }
}
