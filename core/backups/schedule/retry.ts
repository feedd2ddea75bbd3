/** Decides when a schedule takes another backup in place of one that has failed. */
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { findCondition } from '../../util/conditions.ts';
import { type Cron, lastDueMs, nextDueMs } from './cron.ts';

/** After the first and the second failure since a due time. Each attempt freezes the guest, so there are few. */
const DELAYS_MS = [300_000, 3_600_000];

/** These last until a person changes something. */
const LASTING_REASONS = new Set([
  'AgentOutdated',
  'BlockVolume',
  'BucketFull',
  'ComputeNodeDeleted',
  'DiskMissing',
  'DiskNotIncluded',
  'IdentityNotFound',
  'InvalidRecord',
  'RepositoryChanged',
  'RepositoryNotFound',
  'RepositoryReadOnly',
  'SecretNotFound',
  'StageFull',
  'WrongPassword',
]);

export const hasFailed = ({ status }: ComputeNodeBackup): boolean =>
  status?.phase === 'Failed' && status.snapshot === undefined;

const failedAtMs = ({ status }: ComputeNodeBackup): number =>
  Date.parse(findCondition(status?.conditions, 'Stalled')?.lastTransitionTime ?? '');

/** The time from which a retry is due, if one is. `history` has the schedule's backups of one VM, newest first. */
export function findDueRetryMs(history: readonly ComputeNodeBackup[], cron: Cron, nowMs: number): number | undefined {
  const [newest] = history;
  if (newest === undefined || !hasFailed(newest) || LASTING_REASONS.has(newest.status?.reason ?? '')) return undefined;
  const dueMs = lastDueMs(cron, nowMs);
  // A later retry could make the next run skip the VM.
  if (nowMs > (dueMs + nextDueMs(cron, nowMs)) / 2) return undefined;
  const failures = history.filter((backup) => hasFailed(backup) && failedAtMs(backup) >= dueMs);
  const delayMs = DELAYS_MS[failures.length - 1];
  return delayMs !== undefined && failedAtMs(newest) + delayMs <= nowMs ? failedAtMs(newest) + delayMs : undefined;
}
