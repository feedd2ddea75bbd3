/** What the planner of a ComputeBackupRepository knows. */

import type { ComputeBackupRepository, RepositoryStatus } from '../../../crds/compute/compute-backup-repository.ts';
import type { ComputeBackupSchedule } from '../../../crds/compute/compute-backup-schedule.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Taint } from '../../../crds/kubernetes.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { isOpen } from '../../restic/backup.ts';
import type { ResticPod } from '../../restic/outcome.ts';
import { type ResticImage, taskIdOf } from '../../restic/pod.ts';
import { TASK_LABEL } from './names.ts';

export type Repository = ComputeBackupRepository & { status: RepositoryStatus };

/** A node that is ready and not cordoned, and whose agent image has restic. */
export interface ResticNode {
  name: string;
  taints: Taint[];
  runtime: ResticImage;
}

export interface ObservedPod extends ResticPod {
  clusterUid: string;
}

export interface RepositoryObservation {
  /** Those that respond. */
  clusters: { uid: string; isLocal: boolean; nodes: ResticNode[] }[];
  /** True if there are others, which may have pods too. */
  hasUnreachableCluster: boolean;
  /** The controller's own image. Its cluster then needs no such node. */
  image?: ResticImage;
  /** Includes those of backups and restores. */
  pods: ObservedPod[];
  /** Only the backups and the schedules that use this repository. */
  backups: readonly ComputeNodeBackup[];
  schedules: readonly ComputeBackupSchedule[];
  /** All in the namespace. `restores` are the backups that have a lock, and so may restore a claim. */
  restores?: readonly ComputeNodeBackup[];
  vms: readonly ComputeNode[];
}

export interface PlanOptions {
  nowMs: number;
  /** How long a pod may take to start. */
  timeoutMs: number;
  newId: string;
}

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;

/** Infinite for something that has never happened. */
export const ageMs = (time: string | undefined, nowMs: number): number =>
  time === undefined ? Number.POSITIVE_INFINITY : nowMs - Date.parse(time);

export const hasCluster = ({ clusters }: RepositoryObservation, uid: string | undefined): boolean =>
  clusters.some((cluster) => cluster.uid === uid);

/** The cluster of this controller. */
export const localClusterOf = ({ clusters }: RepositoryObservation): string | undefined =>
  clusters.find(({ isLocal }) => isLocal)?.uid;

/** The backup of a claim fails by itself if that is missing. */
export const hasSubject = ({ vms }: RepositoryObservation, { spec }: ComputeNodeBackup): boolean =>
  spec.claim !== undefined || vms.some(({ metadata }) => metadata.name === spec.computeNode);

export const findTaskPod = ({ task }: RepositoryStatus, { pods }: RepositoryObservation): ObservedPod | undefined =>
  task && pods.find(({ pod }) => taskIdOf(pod) === task.id);

/** The pods of earlier tasks that have yet to be deleted. `status` is undefined if the repository is gone. */
export const listLeftoverPods = (status: RepositoryStatus | undefined, pods: readonly ObservedPod[]): ObservedPod[] =>
  pods.filter(
    ({ pod }) =>
      pod.metadata.labels?.[TASK_LABEL] !== undefined && taskIdOf(pod) !== status?.task?.id && !isTerminating(pod),
  );

export const snapshotIdOf = ({ spec, status }: ComputeNodeBackup): string | undefined =>
  status?.snapshot?.id ?? spec.snapshot;

/** True if the backup is being taken, or waits for that. */
export const isUnfinished = (backup: ComputeNodeBackup): boolean =>
  snapshotIdOf(backup) === undefined && isOpen(backup);
