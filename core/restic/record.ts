/** The content of a restic snapshot. It is stored in users' buckets, so every later release must read it, and new fields are optional. */

import type { RecordedVm } from '../../crds/compute/backup-snapshot.ts';
import type { Consistency } from '../../crds/compute/guest-agent.ts';
import type { RecordedWorld } from '../../crds/compute/world-backup.ts';

/** Raise this only for a change that earlier releases would misread. They do not list such a snapshot. */
export const RECORD_VERSION = 1;

/** All files are at the top of the snapshot. */
export const RECORD_FILE = 'record.json';
export const ROOT_FILE = 'root.qcow2';
export const UEFI_FILE = 'uefi-variables.fd';
/** The folder with the files of a claim. */
export const WORLD_FOLDER = 'world';
/** At the top of a claim, it belongs to the file system. It is neither backed up nor deleted. */
export const LOST_AND_FOUND = 'lost+found';
export const dataDiskFile = (name: string): string => `data-${name}.qcow2`;

/** The files that a snapshot must have for the disks of its VM. */
export const listDiskFiles = ({ claims, dataDiskFiles = [] }: RecordedVm): string[] => [
  ROOT_FILE,
  ...[...claims.flatMap(({ dataDisk }) => dataDisk ?? []), ...dataDiskFiles].map(dataDiskFile),
];

export interface RecordedFile {
  name: string;
  /** The size that the guest sees. */
  virtualBytes: number;
}

interface RecordBase {
  version: number;
  /** The names of the ComputeNodeBackup, and of the ComputeBackupSchedule that created it. */
  backup: string;
  schedule?: string;
  /** The `status.transfer.id` of that backup. */
  attempt: string;
  /** RFC 3339 time of the instant that the disks show. */
  takenAt: string;
}

export interface SnapshotRecord extends RecordBase {
  capture?: Consistency;
  vm: RecordedVm;
  files: RecordedFile[];
  /** Base64. It can hold secrets, so it never enters a status, an annotation or a history as it is. */
  userData?: string;
}

export interface WorldRecord extends RecordBase {
  world: RecordedWorld;
}

/** What a snapshot is of. */
export type Subject = Pick<RecordedWorld, 'namespace' | 'name' | 'uuid' | 'clusterUid'>;

export const subjectOf = ({ vm, world }: { vm?: RecordedVm; world?: RecordedWorld }): Subject => (vm ?? world)!;

export const SNAPSHOT_TAG = 'holdfast';
/** Releases that know only VMs do not list these snapshots. */
export const WORLD_TAG = 'holdfast-world';
export const uuidTag = (uuid: string): string => `uuid=${uuid}`;
export const scheduleTag = (schedule: string): string => `schedule=${schedule}`;
export const CLUSTER_TAG_PREFIX = 'cluster=';
export const clusterTag = (uid: string): string => `${CLUSTER_TAG_PREFIX}${uid}`;
export const snapshotHost = ({ namespace, name }: Subject): string => `${namespace}/${name}`;

/** Retention groups by host and tags, so a new VM never displaces the backups of an earlier one of its name. */
export function snapshotTags(
  record: Pick<SnapshotRecord, 'vm' | 'schedule'> | Pick<WorldRecord, 'world' | 'schedule'>,
): string[] {
  const { uuid, clusterUid } = subjectOf(record);
  return [
    'vm' in record ? SNAPSHOT_TAG : WORLD_TAG,
    uuidTag(uuid),
    ...(record.schedule === undefined ? [] : [scheduleTag(record.schedule)]),
    ...(clusterUid === undefined ? [] : [clusterTag(clusterUid)]),
  ];
}
