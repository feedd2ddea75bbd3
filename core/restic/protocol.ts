/**
 * The messages between the controller and a restic pod. Such a pod runs one task, reports its result and exits. The task and
 * the credentials are in a Secret that the pod owns. The pod's image is upgraded separately, so new fields must be optional.
 */

import { COMPUTE_GROUP } from '../../crds/api.ts';
import type { Retention } from '../../crds/compute/compute-backup-schedule.ts';
import { AGENT_MOUNTS } from '../pods/agent-pod.ts';
import type { SnapshotRecord, WorldRecord } from './record.ts';

/** The name of the ComputeBackupRepository, on every restic pod and its Secret. */
export const REPOSITORY_LABEL = `${COMPUTE_GROUP}/repository`;
/** The name of the ComputeNode, on a pod that restores it. `NAME_LABEL` would put the pod behind the VM's Services. */
export const RESTORES_LABEL = `${COMPUTE_GROUP}/restores`;
/** `ResticReport` as JSON, written by the pod. */
export const RESTIC_REPORT_ANNOTATION = `${COMPUTE_GROUP}/restic-report`;
/** `SnapshotSource` as JSON, written by the controller on the pod of a `Backup` task. */
export const SNAPSHOT_SOURCE_ANNOTATION = `${COMPUTE_GROUP}/snapshot-source`;
/** All annotations of a pod may have 256 KiB. */
export const MAX_REPORT_BYTES = 200_000;

/** Unless the repository has `workloadIdentity`. */
export const REQUIRED_KEYS = ['RESTIC_PASSWORD', 'AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'] as const;
export const SESSION_TOKEN_KEY = 'AWS_SESSION_TOKEN';
const OPTIONAL_KEYS = ['AWS_DEFAULT_REGION', 'ca.crt'];

/** What a pod gets of the repository's Secret. restic would prefer keys to an identity, so it never gets both. */
export const secretKeysOf = ({
  workloadIdentity,
}: Pick<TaskBase, 'workloadIdentity'>): Record<'required' | 'optional', readonly string[]> =>
  workloadIdentity
    ? { required: ['RESTIC_PASSWORD'], optional: OPTIONAL_KEYS }
    : { required: REQUIRED_KEYS, optional: [SESSION_TOKEN_KEY, ...OPTIONAL_KEYS] };

export const TASK_FILE = 'task.json';
export const SOURCE_FILE = 'snapshot-source.json';

export interface ResticDirectories {
  /** `TASK_FILE`, and a file for each key. */
  secret: string;
  /** `SOURCE_FILE`, which is empty until the VM has exported its disks. */
  podInfo: string;
  /** For keys and restic's temporary pack files. */
  temporary: string;
  /** A temporary claim. A `Backup` has one, and so does a `Restore` to a block volume. */
  stage: string;
  /** Only a `Restore`: the VM's volumes, as in its own pod. */
  state: string;
  dataDisks: string;
}

export const RESTIC_DIRECTORIES: ResticDirectories = {
  secret: AGENT_MOUNTS.secret.mountPath,
  podInfo: AGENT_MOUNTS.podInfo.mountPath,
  temporary: '/tmp',
  stage: '/vm/stage',
  state: '/vm/state',
  dataDisks: '/vm/disks',
};

interface TaskBase {
  /** A UUID for one attempt. */
  id: string;
  url: string;
  virtualHostedStyle?: boolean;
  workloadIdentity?: boolean;
  /** restic's ID of the repository. The task fails with `RepositoryChanged` if the URL leads to another one. */
  repositoryId?: string;
}

export interface BackupTask extends TaskBase {
  kind: 'Backup';
  record: Omit<SnapshotRecord, 'version' | 'attempt' | 'takenAt' | 'capture' | 'files'>;
}

/** A disk that exists is kept. A later attempt for the same `restoreId` counts what an earlier one wrote as restored. */
export interface RestoreTask extends TaskBase {
  kind: 'Restore';
  restoreId: string;
  snapshot: string;
  /** The task fails with `SnapshotMismatch` unless the snapshot is of this VM. */
  uuid: string;
  /** Includes the UEFI variables. */
  root: boolean;
  /** The root disk shares its file system with other guests, which would pause if that filled up. */
  isRootShared?: boolean;
  /** A block volume cannot tell whether it has a disk, so only one that was created for this restore may be listed. */
  dataDisks: { name: string; volumeMode: 'Filesystem' | 'Block' }[];
  /** The names of the data disks that go beside the root disk. */
  dataFiles?: string[];
}

export interface UserDataTask extends TaskBase {
  kind: 'UserData';
  snapshot: string;
  /** A random AES-256-GCM key in base64. The report can be read by everyone who can read pods. */
  key: string;
}

/** The claim is mounted at `WORLD_FOLDER` in the directory `temporary`. The task fails unless it has read every file. */
export interface WorldBackupTask extends TaskBase {
  kind: 'WorldBackup';
  record: Omit<WorldRecord, 'version' | 'attempt' | 'takenAt'>;
  /** An earlier snapshot of this world, whose unchanged files are not read again. It may be gone. */
  parent?: string;
  /** The server is down, and `parent` was read back a short time ago. So only what differs from it is read back. */
  trustsParent?: boolean;
}

/** Makes the claim's files those of the snapshot, and verifies them. It can be repeated. */
export interface WorldRestoreTask extends TaskBase {
  kind: 'WorldRestore';
  snapshot: string;
}

/** Lists the snapshots, after the maintenance if there is any. */
export interface ListTask extends TaskBase {
  kind: 'List';
  /** Only for a writable repository that was never seen before. */
  mayInitialize: boolean;
  /** The snapshots that have a ComputeNodeBackup. */
  known: string[];
  maintenance?: Maintenance;
}

/** Applies only to the VMs of `namespace` that have one of `uuids`. */
export interface RetentionRule {
  namespace: string;
  schedule: string;
  uuids: string[];
  keep: Retention;
}

/** Retention that neither removes nor counts the snapshots of other clusters. */
export interface OwnRetention {
  rules: RetentionRule[];
  /** This cluster, and those that it has taken over. */
  clusterUids: string[];
  /** Short IDs of the known snapshots of other clusters. It decides for those without a cluster tag. */
  foreign: string[];
  /** Short IDs of the snapshots that have a VM's name and UUID, but are of other disks. They do not count either. */
  ofOtherDisks?: string[];
}

/** These lock the repository, so they run between backups. */
export interface Maintenance {
  /** All other restic pods whose host name begins with this have ended, so their locks are stale. */
  endedHostPrefix?: string;
  /** Snapshots that a user has asked to remove. */
  forget: string[];
  /** Absent unless the task prunes. */
  ownRetention?: OwnRetention;
  /** Snapshots that retention must keep. */
  protect: string[];
  /** Prunes even if this task forgets nothing: an earlier prune may have failed, or a killed backup left data. */
  prune?: boolean;
  /** Reads back all data, and repairs the repository so that later backups do not share a damage. */
  verify: boolean;
}

export type ResticTask = BackupTask | RestoreTask | UserDataTask | WorldBackupTask | WorldRestoreTask | ListTask;

export interface ListedSnapshot {
  id: string;
  record: Omit<SnapshotRecord, 'userData'> | WorldRecord;
}

export interface Listing {
  repositoryId: string;
  /** The number of Holdfast's snapshots. */
  total: number;
  /** Snapshots that are not in `known`. The newest of each VM comes first. */
  added: ListedSnapshot[];
  /** True if the report had no room for all. */
  hasMore: boolean;
  /** Those whose record is damaged, too large, or of a later release. */
  unreadable: string[];
  /** Those of `known` that the repository does not have, apart from `forgotten`. */
  missing: string[];
  /** Those that this task has removed, and those of `forget` that were gone already. */
  forgotten: string[];
  /** Present if all data was read back: every snapshot that cannot be restored. */
  damaged?: string[];
  /** Why the maintenance did not finish. The listing is valid nevertheless. */
  maintenanceError?: { reason: string; message: string };
}

export interface ResticReport {
  /** A `Backup` is `waiting` for its source, then `staging` the disks, and `running` once it no longer needs the VM. A `WorldBackup` is `staging` while it reads the claim. */
  state: 'waiting' | 'staging' | 'running' | 'succeeded' | 'failed';
  reason?: string;
  message?: string;
  /** Each change costs a status write and events in a workflow history. */
  progress?: { diskBytes: number; diskTotalBytes: number };
  /** Only a `Backup`: for `SnapshotRequest.readerKey`. */
  readerKey?: string;
  /** Only a `Backup`: true once it has failed to read data back, even if it has repaired that. */
  hasMetDamage?: boolean;
  /** True once the task has removed what it wrote to its stage. */
  isStageErased?: boolean;
  /** The result of a `Backup`. */
  snapshot?: ListedSnapshot;
  /** The result of a `Restore`: the files of the snapshot whose disks existed, and were not written. */
  kept?: string[];
  /** The result of `UserData`, in base64: 12 bytes of nonce, 16 of tag, then the ciphertext. */
  sealedUserData?: string;
  /** The result of a `List`. */
  listing?: Listing;
}

/** The reason of a task that has read data which fails its checksum, or that lacks some. */
export const DAMAGED = 'Damaged';
