/**
 * Which backups a VM's disks descend from. A name and a UUID do not tell: a restore keeps both, and so does a copy in another
 * cluster. Each backup records the whole history, because the backups in between may expire.
 */

import { MAX_LINEAGE } from '../../../crds/api.ts';
import type { DiskPeriod } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { isOfPeriodByTime, unknownLineage } from '../backup/old-formats.ts';
import { tookDiskBack } from '../disks/disk.ts';

/** The related periods end before any backup, so no recovery uses them. They tell retention that the disks are not new. */
const withRelated = (own: DiskPeriod, related: DiskPeriod[] = []): DiskPeriod[] =>
  [own, ...related.map((period) => ({ ...period, until: '1970-01-01T00:00:00Z' }))].slice(0, MAX_LINEAGE);

/** Newest first. A migration changes neither the VM's UID nor `status.restore`, so it begins no period. */
export function lineageOf(vm: ComputeNode): DiskPeriod[] {
  const { metadata, status } = vm;
  const { restore, uuid, recovery: { rootCopy } = {}, diskOrigin: { period } = {} } = status ?? {};
  // A backup in a claim records no history.
  if (rootCopy !== undefined) return withRelated({ id: rootCopy.id, since: rootCopy.at }, rootCopy.lineage);
  const own = { id: metadata.uid, since: uuid === metadata.uid ? undefined : metadata.creationTimestamp };
  // A disk that is taken back continues the period of its earlier VM.
  if (restore === undefined && tookDiskBack(vm)) return [{ ...own, id: period ?? own.id }];
  if (restore === undefined) return withRelated(own, period === undefined ? [] : [{ ...own, id: period }]);
  const { id, takenAt, completedAt, lineage = unknownLineage(takenAt) } = restore;
  return completedAt === undefined ? lineage : [{ id, since: completedAt }, ...lineage].slice(0, MAX_LINEAGE);
}

/** The history of disks that are restored from `backup`. If it records none, it is found in `known` by `isOfPeriodByTime`. */
export function lineageUpTo(backup: ComputeNodeBackup, known: readonly DiskPeriod[]): DiskPeriod[] | undefined {
  const snapshot = backup.status?.snapshot;
  const index = known.findIndex((period) => isOfPeriod(backup, period));
  const [last, ...earlier] = snapshot?.vm?.lineage ?? (index < 0 ? [] : known.slice(index));
  return last && [{ ...last, until: snapshot?.takenAt }, ...earlier];
}

/** Does not check the name and UUID of the VM. */
export function listAncestors(vm: ComputeNode, backups: readonly ComputeNodeBackup[]): ComputeNodeBackup[] {
  const lineage = lineageOf(vm);
  return backups.filter((backup) => lineage.some((period) => isOfPeriod(backup, period)));
}

function isOfPeriod(backup: ComputeNodeBackup, period: DiskPeriod): boolean {
  const snapshot = backup.status?.snapshot;
  const { id, until } = period;
  if (snapshot === undefined || (until !== undefined && Date.parse(snapshot.takenAt) > Date.parse(until))) return false;
  const recordedId = snapshot.vm?.lineage?.[0]?.id;
  return recordedId === undefined || id === undefined ? isOfPeriodByTime(backup, period) : recordedId === id;
}
