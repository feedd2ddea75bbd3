/**
 * The lock that keeps new pods off a claim while it is backed up or restored. It is a label of a ComputeNodeBackup, which has
 * it from its creation. The label is only ever weakened or removed, by core/backups/worlds/release.ts or by a person.
 * The planner obeys it, and deploy/manifests/backups.ts enforces the same rule for every pod.
 */
import { LOCK_LABEL } from '../../crds/api.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../cause.ts';
import { isSettled } from './backup.ts';

export type LockMode = 'all' | 'only' | 'except';

/** An unknown value locks everything, as in the admission policy. */
export function lockOf({ metadata, spec }: ComputeNodeBackup): LockMode | undefined {
  const value = spec.claim === undefined ? undefined : metadata.labels?.[LOCK_LABEL];
  return value === undefined || value === 'only' || value === 'except' ? value : 'all';
}

/** The revisions that `only` and `except` are about. */
export const lockedRevisionsOf = ({ spec: { stop, atStop } }: ComputeNodeBackup): string[] =>
  stop?.revisions ?? [atStop?.server.revision ?? []].flat();

export function refuses(backup: ComputeNodeBackup, revision: string | undefined): boolean {
  const mode = lockOf(backup);
  if (mode === undefined || mode === 'all') return mode === 'all';
  return lockedRevisionsOf(backup).includes(revision ?? '') === (mode === 'except');
}

/** The claim's files may be a mix of two states. Whoever removes the lock has accepted that. */
export const isHalfRestored = (backup: ComputeNodeBackup): boolean =>
  lockOf(backup) === 'all' &&
  backup.status?.restore?.startedAt !== undefined &&
  backup.status.restore.phase !== 'Completed';

export interface LockCause extends Cause<'WaitsForBackup' | 'WorldLocked'> {
  needsPerson: boolean;
}

export function describeLock(backup: ComputeNodeBackup): LockCause {
  const { metadata, spec, status = {} } = backup;
  const claim = `the claim ${spec.claim}`;
  const subject = `ComputeNodeBackup ${metadata.name}`;
  const locked = (message: string): LockCause => ({
    reason: 'WorldLocked',
    message: `${message} To end the lock: holdfast unlock ${spec.claim} -n ${metadata.namespace}`,
    needsPerson: true,
  });
  const revisions = lockedRevisionsOf(backup).join(', ');
  const problem = (status.restore ?? status).message ?? 'It did not begin in time';
  if (lockOf(backup) === 'except')
    return locked(`Revision ${revisions} must not start on ${claim}, which is restored. Roll the workload back.`);
  if (lockOf(backup) === 'only')
    return locked(`Only revision ${revisions} may start on ${claim}, because ${subject} has failed. ${problem}.`);
  if (isSettled(backup) && isHalfRestored(backup)) {
    const undo = status.snapshot === undefined ? '' : `, or undo it with holdfast restore ${metadata.name}`;
    return locked(
      `No pod starts on ${claim}, because its restore has failed. ${problem}. Repeat it with holdfast restore ${spec.restore?.backup}${undo}.`,
    );
  }
  if (isSettled(backup) && spec.stop?.hold) return locked(`No pod starts on ${claim}, because ${subject} holds it.`);
  const message = `No pod starts on ${claim} until ${subject} has ${spec.restore ? 'restored' : 'copied'} it.`;
  return { reason: 'WaitsForBackup', message, needsPerson: false };
}
