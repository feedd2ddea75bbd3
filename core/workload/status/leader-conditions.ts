/** The conditions that the leader's tasks write, and the workflow only keeps. No other condition depends on them. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { NEEDS_ATTENTION } from '../../outcome/attention.ts';
import { findCondition } from '../../util/conditions.ts';
import { formatStatusMessage } from '../../util/status-message.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import { OUTAGE_CONDITION } from '../outage/status.ts';

export const VOLUME_CONDITION = 'VolumeSizeMismatch';
export const PATH_CONDITION = 'PathClosed';
export const ADDRESS_CONDITION = 'AddressMissing';
export const START_CONDITION = 'StartBlocked';
export const DRAINED_CONDITION = 'WorldOnDrainedNode';
export const BACKUP_CONDITION = 'BackupFailed';
/** In their order in a status. */
const TYPES = [
  VOLUME_CONDITION,
  PATH_CONDITION,
  ADDRESS_CONDITION,
  START_CONDITION,
  DRAINED_CONDITION,
  BACKUP_CONDITION,
  OUTAGE_CONDITION,
] as const;

export const findVolumeCondition = ({ status }: GameWorkload): Condition | undefined =>
  findCondition(status?.conditions, VOLUME_CONDITION);

export const findPathCondition = ({ status }: { status?: { conditions?: Condition[] } }): Condition | undefined =>
  findCondition(status?.conditions, PATH_CONDITION);

export const findAddressCondition = ({ status }: { status?: { conditions?: Condition[] } }): Condition | undefined =>
  findCondition(status?.conditions, ADDRESS_CONDITION);

export const listLeaderConditions = ({ status }: GameWorkload): Condition[] =>
  TYPES.flatMap((type) => findCondition(status?.conditions, type) ?? []);

/** Returns all conditions, or undefined if they are up to date. */
export function updateLeaderCondition(
  { status }: GameWorkload,
  type: Exclude<(typeof TYPES)[number], typeof OUTAGE_CONDITION>,
  finding: Cause | undefined,
  nowMs: number,
): Condition[] | undefined {
  const stored = findCondition(status?.conditions, type);
  const others = (status?.conditions ?? []).filter((each) => each !== stored);
  if (finding === undefined) return stored && others;
  const { reason } = finding;
  const message = formatStatusMessage(finding.message);
  if (stored?.reason === reason && stored.message === message) return undefined;
  const lastTransitionTime = stored?.reason === reason ? stored.lastTransitionTime : formatRfc3339(nowMs);
  // In any other place than `computeStatus` gives it, the workflow would write the status again.
  const later: string[] = [...TYPES.slice(TYPES.indexOf(type)), NEEDS_ATTENTION];
  const index = others.findIndex((each) => later.includes(each.type));
  return others.toSpliced(index < 0 ? others.length : index, 0, {
    type,
    status: 'True',
    reason,
    message,
    lastTransitionTime,
  });
}
