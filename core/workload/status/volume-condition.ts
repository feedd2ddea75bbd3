/** The condition that the leader writes while claims lack their template's size. No other condition depends on it. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { NEEDS_ATTENTION } from '../../outcome/attention.ts';
import { findCondition } from '../../util/conditions.ts';
import { formatStatusMessage } from '../../util/status-message.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import { OUTAGE_CONDITION } from '../outage/status.ts';

const TYPE = 'VolumeSizeMismatch';

export const findVolumeCondition = ({ status }: GameWorkload): Condition | undefined =>
  findCondition(status?.conditions, TYPE);

/** Returns all conditions, or undefined if they are up to date. */
export function updateVolumeCondition(
  workload: GameWorkload,
  finding: { reason: string; message: string } | undefined,
  nowMs: number,
): Condition[] | undefined {
  const stored = findVolumeCondition(workload);
  const others = (workload.status?.conditions ?? []).filter((each) => each !== stored);
  if (finding === undefined) return stored && others;
  const { reason } = finding;
  const message = formatStatusMessage(finding.message);
  if (stored?.reason === reason && stored.message === message) return undefined;
  const lastTransitionTime = stored?.reason === reason ? stored.lastTransitionTime : formatRfc3339(nowMs);
  // In any other place than `computeStatus` gives it, the workflow would write the status again.
  const index = others.findIndex(({ type }) => type === OUTAGE_CONDITION || type === NEEDS_ATTENTION);
  return others.toSpliced(index < 0 ? others.length : index, 0, {
    type: TYPE,
    status: 'True',
    reason,
    message,
    lastTransitionTime,
  });
}
