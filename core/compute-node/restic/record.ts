/** The content of a restic snapshot. It is stored in users' buckets, so every later release must read it, and new fields are optional. */
import type { RecordedVm } from '../../../crds/compute/backup-snapshot.ts';
import type { Consistency } from '../../../crds/compute/guest-agent.ts';

/** Raise this only for a change that earlier releases would misread. They do not list such a snapshot. */
export const RECORD_VERSION = 1;

/** All files are at the top of the snapshot. */
export const RECORD_FILE = 'record.json';
export const ROOT_FILE = 'root.qcow2';
export const UEFI_FILE = 'uefi-variables.fd';
export const dataDiskFile = (name: string): string => `data-${name}.qcow2`;

export interface RecordedFile {
  name: string;
  /** The size that the guest sees. */
  virtualBytes: number;
}

export interface SnapshotRecord {
  version: number;
  /** The names of the ComputeNodeBackup, and of the ComputeBackupSchedule that created it. */
  backup: string;
  schedule?: string;
  /** The `status.transfer.id` of that backup. */
  attempt: string;
  /** RFC 3339 time of the instant that the disks show. */
  takenAt: string;
  capture?: Consistency;
  vm: RecordedVm;
  files: RecordedFile[];
  /** Base64. It can hold secrets, so it never enters a status, an annotation or a history as it is. */
  userData?: string;
}

export const SNAPSHOT_TAG = 'holdfast';
export const uuidTag = (uuid: string): string => `uuid=${uuid}`;
export const scheduleTag = (schedule: string): string => `schedule=${schedule}`;
export const CLUSTER_TAG_PREFIX = 'cluster=';
export const clusterTag = (uid: string): string => `${CLUSTER_TAG_PREFIX}${uid}`;
export const snapshotHost = ({ namespace, name }: RecordedVm): string => `${namespace}/${name}`;

/** Retention groups by host and tags, so a new VM never displaces the backups of an earlier one of its name. */
export const snapshotTags = ({ vm, schedule }: Pick<SnapshotRecord, 'vm' | 'schedule'>): string[] => [
  SNAPSHOT_TAG,
  uuidTag(vm.uuid),
  ...(schedule === undefined ? [] : [scheduleTag(schedule)]),
  ...(vm.clusterUid === undefined ? [] : [clusterTag(vm.clusterUid)]),
];
