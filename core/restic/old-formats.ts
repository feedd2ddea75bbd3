/** Reads the backups that 0.3 and 0.4 have taken. Records in a bucket are never rewritten. */
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import { subjectOf } from './record.ts';

/** A backup that names no cluster counts as one of `ownUid`. */
export const takingClusterOf = ({ status }: ComputeNodeBackup, ownUid: string | undefined): string | undefined =>
  (status?.snapshot && subjectOf(status.snapshot).clusterUid) ?? ownUid;

/** A snapshot of 0.4.0 has no cluster tag. It is this cluster's once the controller has read its record, and says so. */
export const isOwnWithoutTag = (id: string, known: ReadonlySet<string>, foreignShortIds: readonly string[]): boolean =>
  known.has(id) && !foreignShortIds.some((shortId) => id.startsWith(shortId));
