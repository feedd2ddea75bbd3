/** What the backup of a claim tells people: its events, and the sentences of its audit. */
import type { BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { quote } from '../../audit/text.ts';
import type { Cause } from '../../cause.ts';
import { listBackupEvents } from '../../compute-node/backup/events.ts';
import { COMPLETE_ACTION, FAIL_ACTION } from '../../restic/event-actions.ts';
import { findCondition } from '../../util/conditions.ts';
import { shortId } from '../repository/names.ts';
import { HOOK_FAILING } from './plan.ts';

type WorldEvent = Cause & { type: 'Normal' | 'Warning'; action?: string };

export function listWorldEvents(stored: ComputeNodeBackup, status: BackupStatus): WorldEvent[] {
  // Every stop has two backups, so their ordinary progress is left out.
  const events: WorldEvent[] = listBackupEvents(stored, status).filter(({ action }) => action ?? status.blockedSince);
  const { phase, reason = 'RestoreFailed', message = '' } = status.restore ?? {};
  if (phase === 'Completed' && stored.status?.restore?.phase !== phase) {
    const text = `The claim ${stored.spec.claim} has the files of backup ${stored.spec.restore?.backup}`;
    events.push({ type: 'Normal', reason: 'Restored', message: text, action: COMPLETE_ACTION });
  }
  if (phase === 'Failed' && stored.status?.restore?.phase !== phase && status.phase !== 'Failed')
    events.push({ type: 'Warning', reason, message: `The restore has failed. ${message}`, action: FAIL_ACTION });
  const failing = findCondition(status.conditions, HOOK_FAILING);
  if (failing && !findCondition(stored.status?.conditions, HOOK_FAILING))
    events.push({ type: 'Warning', reason: HOOK_FAILING, message: failing.message ?? '', action: FAIL_ACTION });
  return events;
}

const STATES: Record<string, string> = {
  Stopped: 'No pod could write to it',
  Held: 'The game was held by its hooks',
  Running: 'The game was running',
};

/** All that has happened so far. The workflow notes each sentence once. A backup that was only listed has none. */
export function listWorldNotes({ spec, status = {} }: ComputeNodeBackup): string[] {
  if (spec.snapshot !== undefined) return [];
  const { stop, atStop, restore } = spec;
  const claim = `the claim ${quote(spec.claim ?? '')}`;
  const notes: string[] = [];
  if (stop !== undefined) {
    const wish = restore ? `restore backup ${quote(restore.backup)} to ${claim}` : `stop and back up ${claim}`;
    notes.push(`${quote(stop.user)} asked to ${wish}.${stop.reason ? ` Reason: ${quote(stop.reason)}` : ''}`);
  }
  const { pod = '', revision = '' } = atStop?.server ?? {};
  const occasion = atStop
    ? ` ${atStop.when.toLowerCase()} the stop of pod ${quote(pod)}, revision ${quote(revision)}`
    : '';
  if (status.snapshot !== undefined)
    notes.push(
      `Backed up ${claim}${occasion} as snapshot ${shortId(status.snapshot.id)}. ${STATES[status.consistency ?? '']}.`,
    );
  if (status.phase === 'Failed') notes.push(`The backup of ${claim}${occasion} failed: ${quote(status.reason ?? '')}.`);
  if (status.hold?.failures)
    notes.push(`The hook after the copy failed for pod ${quote(status.hold.pod)}, and is repeated.`);
  const { phase, reason = '', snapshot = '', startedAt } = status.restore ?? {};
  if (phase === 'Completed') notes.push(`Restored snapshot ${shortId(snapshot)} to ${claim}, and verified it.`);
  if (phase === 'Failed')
    notes.push(
      `The restore failed: ${quote(reason)}. ${startedAt ? 'The claim stays locked' : 'No file was changed'}.`,
    );
  return notes;
}
