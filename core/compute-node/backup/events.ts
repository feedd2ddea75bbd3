/** The events for a change of a backup's status. */
import type { BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import { COMPLETE_ACTION, FAIL_ACTION } from '../../restic/event-actions.ts';
import { findCondition } from '../../util/conditions.ts';
import { SHARES_NODE } from './claim/shared-node.ts';

type BackupEvent = Cause & { type: 'Normal' | 'Warning'; action?: string };

/** Only for the causes that a guest without the guest agent does not have. */
export const explainMissingFreeze = ({ freezeReason, freezeError }: BackupStatus): string | undefined =>
  freezeReason && `The backup is crash-consistent. ${freezeError}`;

export function listBackupEvents(stored: ComputeNodeBackup, status: BackupStatus): BackupEvent[] {
  const events = [describePhase(stored, status) ?? [], describeFreeze(stored, status) ?? []].flat();
  const shared = findCondition(status.conditions, SHARES_NODE);
  if (shared === undefined || findCondition(stored.status?.conditions, SHARES_NODE) !== undefined) return events;
  return [...events, { type: 'Warning', reason: SHARES_NODE, message: shared.message ?? '' }];
}

/** A backup that is only listed from a repository has no transfer. */
function describeFreeze({ status: before = {} }: ComputeNodeBackup, status: BackupStatus): BackupEvent | undefined {
  const { freezeReason = 'Disabled', freezeError = '' } = status;
  if (freezeReason === 'Disabled' || before.transfer === undefined || before.freezeReason === freezeReason)
    return undefined;
  return { type: 'Warning', reason: `Freeze${freezeReason}`, message: freezeError };
}

function describePhase(
  { spec, status: before = {} }: ComputeNodeBackup,
  status: BackupStatus,
): BackupEvent | undefined {
  const { phase = 'Pending', reason = phase, message = `The backup is ${phase}`, snapshot } = status;
  const hasFailed = phase === 'Failed' || phase === 'Lost';
  if (snapshot !== undefined && before.transfer !== undefined && !hasFailed)
    return { type: 'Normal', reason: 'Completed', message, action: COMPLETE_ACTION };
  if (phase === before.phase && status.reason === before.reason) return undefined;
  if (hasFailed) return { type: 'Warning', reason, message, action: FAIL_ACTION };
  // A listing or an outage concerns all backups of a repository, which has its own events.
  if ((snapshot ?? spec.snapshot) !== undefined && before.phase !== 'Lost') return undefined;
  if (phase !== 'Completed') return { type: 'Normal', reason, message };
  // A backup also returns to Completed when its data or its cluster is back.
  const action = before.completedAt === undefined ? COMPLETE_ACTION : undefined;
  return { type: 'Normal', reason, message, action };
}
