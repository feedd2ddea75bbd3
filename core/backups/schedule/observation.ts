/** What the decisions about a ComputeBackupSchedule rest on. */

import type { ComputeBackupRepository } from '../../../crds/compute/compute-backup-repository.ts';
import type { ComputeBackupSchedule } from '../../../crds/compute/compute-backup-schedule.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject, PersistentVolumeClaim } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { isMover } from '../../compute-node/disks/mover.ts';
import { INSTANCE_LABEL, USED_BY_LABEL } from '../../compute-node/names.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { SCHEDULE_LABEL } from '../../restic/listed.ts';
import { BACKUP_LABEL } from '../../restic/names.ts';
import { foreignClusterOf } from '../../restic/owner.ts';
import { subjectOf } from '../../restic/record.ts';
import { matchesLabelSelector } from '../../util/label-selector.ts';
import { controllerOf } from '../../util/ownership.ts';
import { isKnownTimeZone } from '../../util/time-zone.ts';
import { worldIdOf } from '../worlds/observation.ts';
import { type Cron, parseCron } from './cron.ts';

export interface ScheduleObservation {
  /** The cluster of this controller. */
  clusterUid: string;
  schedule: ComputeBackupSchedule;
  repository: ComputeBackupRepository | undefined;
  /** The VMs and the claims that the schedule selects. */
  vms: readonly ComputeNode[];
  claims?: readonly PersistentVolumeClaim[];
  /** Includes at least the schedule's own backups in its repository. */
  backups: readonly ComputeNodeBackup[];
}

export const listOwnBackups = ({ backups, clusterUid, repository }: ScheduleObservation): ComputeNodeBackup[] =>
  backups.filter((backup) => foreignClusterOf(backup, clusterUid, repository) === undefined);

export function isOfSchedule({ metadata, spec, status }: ComputeNodeBackup, schedule: ComputeBackupSchedule): boolean {
  if (metadata.labels?.[SCHEDULE_LABEL] !== schedule.metadata.name) return false;
  // A repository also lists the backups of other namespaces.
  const isOfNamespace =
    spec.snapshot === undefined ||
    (status?.snapshot !== undefined && subjectOf(status.snapshot).namespace === metadata.namespace);
  return isOfNamespace && spec.repository === schedule.spec.repository;
}

export const selectVms = ({ metadata, spec }: ComputeBackupSchedule, vms: readonly ComputeNode[]): ComputeNode[] =>
  vms.filter(
    (vm) =>
      vm.metadata.namespace === metadata.namespace &&
      (spec.selector !== undefined || spec.claimSelector === undefined) &&
      !isMover(vm) &&
      matchesLabelSelector(spec.selector ?? {}, vm.metadata.labels),
  );

/** The disks of VMs, and the claims that end with a pod or a backup, are no worlds. */
const OTHER_CLAIM_LABELS = [USED_BY_LABEL, INSTANCE_LABEL, BACKUP_LABEL];

export const selectClaims = (
  { spec: { claimSelector } }: ComputeBackupSchedule,
  claims: readonly PersistentVolumeClaim[],
): PersistentVolumeClaim[] =>
  claims.filter(
    (claim) =>
      claimSelector !== undefined &&
      matchesLabelSelector(claimSelector, claim.metadata.labels) &&
      controllerOf(claim)?.kind !== 'Pod' &&
      !OTHER_CLAIM_LABELS.some((key) => claim.metadata.labels?.[key] !== undefined),
  );

/** A VM or a claim that needs backups. */
export interface Target {
  object: KubernetesObject;
  uuid: string | undefined;
  /** Its part of a backup's spec. */
  spec: Pick<ComputeNodeBackup['spec'], 'computeNode' | 'storageClassName' | 'claim' | 'hooks'>;
}

/** A VM that has never booted has no disk yet. */
export const needsBackups = (vm: ComputeNode): boolean => (vm.status?.bootCount ?? 0) > 0 && !isTerminating(vm);

export const listTargets = ({ schedule: { spec }, vms, claims = [] }: ScheduleObservation): Target[] => [
  ...vms.filter(needsBackups).map((vm) => ({
    object: vm,
    uuid: vm.status?.uuid,
    spec: { computeNode: vm.metadata.name, storageClassName: spec.storageClassName },
  })),
  ...claims
    .filter((claim) => claim.spec?.volumeName && !isTerminating(claim))
    .map((claim) => ({
      object: claim,
      uuid: worldIdOf(claim),
      spec: { claim: claim.metadata.name, hooks: spec.hooks },
    })),
];

/** The same for a target and its backups. A VM and a claim can have one name. */
export const targetKeyOf = ({ spec }: Pick<Target, 'spec'>): string => spec.computeNode ?? `claim/${spec.claim}`;

export const createdAtMs = ({ metadata }: KubernetesObject): number => Date.parse(metadata.creationTimestamp ?? '');

export const invalidTimeZone = (timeZone: string): Cause => ({
  reason: 'InvalidTimeZone',
  message: `spec.timeZone is ${JSON.stringify(timeZone)}: it must be an IANA name, such as Europe/Berlin`,
});

export function readCron({ spec }: ComputeBackupSchedule): Cron | Cause {
  if (!isKnownTimeZone(spec.timeZone)) return invalidTimeZone(spec.timeZone);
  const cron = parseCron(spec.cron, spec.timeZone);
  if (typeof cron !== 'string') return cron;
  return { reason: 'InvalidCron', message: `spec.cron is ${JSON.stringify(spec.cron)}: ${cron}` };
}

/** Returns when the schedule runs, or why it does not. */
export function checkSchedule({ schedule, repository }: ScheduleObservation): Cron | Cause {
  const cron = readCron(schedule);
  if ('reason' in cron) return cron;
  const subject = `spec.repository: ComputeBackupRepository ${schedule.spec.repository}`;
  if (repository === undefined) return { reason: 'RepositoryNotFound', message: `${subject} does not exist` };
  return repository.spec.readOnly ? { reason: 'RepositoryReadOnly', message: `${subject} has spec.readOnly` } : cron;
}
