/**
 * Which backups a VM's disks descend from. A name and a UUID do not tell: a restore keeps both, and so does a copy in another
 * cluster. Each backup records the whole history, because the backups in between may expire.
 */
import { MAX_LINEAGE } from '../../../crds/api.ts';
import type { DiskPeriod } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { fieldsOf, parseObject } from '../../util/plain-json.ts';

/** Newest first. A migration changes neither the VM's UID nor `status.restore`, so it begins no period. */
export function lineageOf({ metadata, status }: ComputeNode): DiskPeriod[] {
  const { restore, uuid, recovery } = status ?? {};
  // A backup in a claim records no history.
  if (recovery?.rootCopy !== undefined) return [{ id: recovery.rootCopy.id, since: recovery.rootCopy.at }];
  if (restore === undefined)
    return [{ id: metadata.uid, since: uuid === metadata.uid ? undefined : metadata.creationTimestamp }];
  const { id, takenAt, completedAt, lineage = [{ since: takenAt, until: takenAt }] } = restore;
  return completedAt === undefined ? lineage : [{ id, since: completedAt }, ...lineage].slice(0, MAX_LINEAGE);
}

/** The history of disks that are restored from `backup`. `known` stands in for the record that 0.4.0 did not write. */
export function lineageUpTo(backup: ComputeNodeBackup, known: readonly DiskPeriod[]): DiskPeriod[] | undefined {
  const snapshot = backup.status?.snapshot;
  const index = known.findIndex((period) => isOfPeriod(backup, period));
  const [last, ...earlier] = snapshot?.vm.lineage ?? (index < 0 ? [] : known.slice(index));
  return last && [{ ...last, until: snapshot?.takenAt }, ...earlier];
}

/** Does not check the name and UUID of the VM. */
export function listAncestors(vm: ComputeNode, backups: readonly ComputeNodeBackup[]): ComputeNodeBackup[] {
  const lineage = lineageOf(vm);
  return backups.filter((backup) => lineage.some((period) => isOfPeriod(backup, period)));
}

function isOfPeriod({ status }: ComputeNodeBackup, { id, since, until }: DiskPeriod): boolean {
  if (status?.snapshot === undefined) return false;
  const { takenAt, vm } = status.snapshot;
  const takenAtMs = Date.parse(takenAt);
  const untilMs = until === undefined ? Number.POSITIVE_INFINITY : Date.parse(until);
  if (takenAtMs > untilMs) return false;
  const recordedId = vm.lineage?.[0]?.id;
  if (recordedId !== undefined && id !== undefined) return recordedId === id;
  if (takenAtMs === untilMs) return true;
  // Of a backup of 0.4.0, only the time is known, and whether this cluster took it: a listed one has no `startedAt`.
  const isTakenHere = status.startedAt !== undefined;
  if (since !== undefined) return isTakenHere && takenAtMs >= Date.parse(since);
  // Another cluster can have this UUID only in a VM that it has restored.
  return isTakenHere || fieldsOf(fieldsOf(parseObject(vm.manifest)?.spec).image).backup === undefined;
}
