/** Finds the VMs whose data would be lost with their disks. */

import { isOfSchedule, needsBackups, selectVms } from '../../../core/backups/schedule/observation.ts';
import { describeUnsavedDisks } from '../../../core/compute-node/backup/disks.ts';
import { hasLostVm } from '../../../core/compute-node/backup/source-vm.ts';
import { isNodeLocal } from '../../../core/compute-node/disks/disk.ts';
import { isPlaced } from '../../../core/compute-node/observation.ts';
import { volumeClaimInUse } from '../../../core/compute-node/restore/overrides.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { findNewestGoodBackup } from '../../../core/restic/listed.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import type { ComputeBackupRepository } from '../../../crds/compute/compute-backup-repository.ts';
import type { ComputeBackupSchedule } from '../../../crds/compute/compute-backup-schedule.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import {
  computeBackupRepositories,
  computeBackupSchedules,
  computeNodeBackups,
  computeNodes,
} from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, limitWarnings, listSome, orOk, warning } from './findings.ts';
import { argsOf } from './resources.ts';
import { checkVisible } from './visible.ts';

const WEEK_MS = 7 * 24 * 3_600_000;

interface BackupObjects {
  backups: ComputeNodeBackup[];
  schedules: ComputeBackupSchedule[];
  repositories: ComputeBackupRepository[];
}

/** `cause` continues a sentence about the VMs that have it. */
interface Gap {
  cause: string;
  fix: string;
}

/** A cluster without VMs has no finding. */
export const checkBackups = (context: DoctorContext): Promise<Finding[]> =>
  checkVisible(context, async (list) => {
    const vms = await list(computeNodes);
    if (vms.length === 0) return [];
    const objects = {
      backups: await list(computeNodeBackups),
      schedules: await list(computeBackupSchedules),
      repositories: await list(computeBackupRepositories),
    };
    return judgeBackups(vms, objects, context.nowMs);
  });

function judgeBackups(vms: ComputeNode[], objects: BackupObjects, nowMs: number): Finding[] {
  const byVm = Map.groupBy(objects.backups, ({ metadata, spec }) => `${metadata.namespace}/${spec.computeNode}`);
  const gaps = vms.filter(needsBackups).flatMap((vm) => {
    const backups = byVm.get(`${vm.metadata.namespace}/${vm.metadata.name}`) ?? [];
    const gap = findGap(vm, { ...objects, backups }, nowMs) ?? findDiskGap(vm, backups);
    return gap === undefined ? [] : { ...gap, vm };
  });
  const groups = Map.groupBy(gaps, ({ vm, cause }) => `${vm.metadata.namespace}/${cause}`);
  const warnings = [...groups.values()].map((group) => {
    const { cause, fix } = group[0]!;
    return warning(`${listSome(group.map(({ vm }) => argsOf(vm)))}: ${cause}`, fix);
  });
  return orOk(limitWarnings(warnings), 'Every VM that has booted has a backup');
}

/** `objects.backups` are those of the VM's name. */
function findGap(vm: ComputeNode, objects: BackupObjects, nowMs: number): Gap | undefined {
  const { backups } = objects;
  const schedules = objects.schedules.filter((schedule) => selectVms(schedule, [vm]).length > 0);
  const gaps = schedules.map((schedule) => findScheduleGap(vm, schedule, backups));
  if (gaps.length > 0) return gaps.includes(undefined) ? undefined : gaps[0];
  const cause = describeMissingBackup(vm, backups) ?? describeNodeRisk(vm, backups, nowMs);
  if (cause === undefined) return undefined;
  return { cause: `${cause}, and no schedule`, fix: describeNewSchedule(vm, objects.repositories) };
}

function describeMissingBackup(vm: ComputeNode, backups: ComputeNodeBackup[]): string | undefined {
  if (hasRepositoryBackup(vm, backups)) return undefined;
  if (!backups.some((backup) => isRootCopy(backup, vm))) return 'no backup';
  return describeUnsavedDisks(vm, []) ? 'no backup of the data disks' : undefined;
}

function findDiskGap(vm: ComputeNode, backups: ComputeNodeBackup[]): Gap | undefined {
  const { claims = [], dataDiskFiles = [] } = findRepositoryBackup(vm, backups)?.status?.snapshot?.vm ?? {};
  const inClaims = claims.map(({ name, dataDisk = '' }) => ({ name: dataDisk, claimName: volumeClaimInUse(vm, name) }));
  const disks = describeUnsavedDisks(vm, [...inClaims, ...dataDiskFiles.map((name) => ({ name }))]);
  const fix = 'Restart the VM if it does not have the disk yet, and back it up. Or set excludeFromBackups on the disk.';
  return disks === '' ? undefined : { cause: `the newest backup lacks ${disks}`, fix };
}

/** `vm recover` uses only backups in a repository. A recent one is enough, because another tool may be scheduling them. */
function describeNodeRisk(vm: ComputeNode, backups: ComputeNodeBackup[], nowMs: number): string | undefined {
  if (!isPlaced(vm) || !isNodeLocal(vm, vm.status.placement)) return undefined;
  const takenAt = findRepositoryBackup(vm, backups)?.status?.snapshot?.takenAt;
  if (takenAt !== undefined && nowMs - Date.parse(takenAt) <= WEEK_MS) return undefined;
  return 'a node-local disk, no backup in a repository from the last 7 days';
}

const findRepositoryBackup = (
  { metadata, status }: ComputeNode,
  backups: ComputeNodeBackup[],
): ComputeNodeBackup | undefined => findNewestGoodBackup(backups, { name: metadata.name, uuid: status?.uuid });

const hasRepositoryBackup = (vm: ComputeNode, backups: ComputeNodeBackup[]): boolean =>
  findRepositoryBackup(vm, backups) !== undefined;

/** A backup in a claim has only the root disk. */
const isRootCopy = (backup: ComputeNodeBackup, vm: ComputeNode): boolean =>
  backup.spec.repository === undefined &&
  backup.status?.phase === 'Completed' &&
  !isTerminating(backup) &&
  !hasLostVm(backup, vm);

function findScheduleGap(vm: ComputeNode, schedule: ComputeBackupSchedule, all: ComputeNodeBackup[]): Gap | undefined {
  const subject = `the schedule ${schedule.metadata.name}`;
  const ready = findCondition(schedule.status?.conditions, 'Ready');
  if (ready?.status === 'False')
    return {
      cause: `${subject} takes no backups (${ready.message ?? ready.reason})`,
      fix: `Remove that cause. \`kubectl describe ${argsOf(schedule)}\` shows when the schedule is ready.`,
    };
  const own = all.filter((backup) => isOfSchedule(backup, schedule));
  if (hasRepositoryBackup(vm, own)) return undefined;
  const failed = own.findLast((backup) => backup.status?.phase === 'Failed' && !hasLostVm(backup, vm));
  if (failed !== undefined)
    return {
      cause: `${subject} has taken no good backup`,
      fix: `Remove the cause that \`kubectl describe ${argsOf(failed)}\` shows.`,
    };
  if (hasRepositoryBackup(vm, all)) return undefined;
  const spec = { computeNode: vm.metadata.name, repository: schedule.spec.repository };
  const command = createCommand(computeNodeBackups.kind, { generateName: 'first-' }, vm, spec);
  return {
    cause: `no backup yet from ${subject}`,
    fix: `Wait for its run at ${schedule.status?.nextRunAt ?? 'the next due time'}, or back up each VM now, as in \`${command}\`.`,
  };
}

function describeNewSchedule(vm: ComputeNode, repositories: ComputeBackupRepository[]): string {
  const usable = repositories.find(
    ({ metadata, spec }) => metadata.namespace === vm.metadata.namespace && !spec.readOnly,
  );
  const repository = usable?.metadata.name ?? 'offsite';
  const spec = { repository, cron: '0 4 * * *', keep: { daily: 7, weekly: 4 } };
  const command = createCommand(computeBackupSchedules.kind, { name: 'all-vms' }, vm, spec);
  const first = usable ? '' : `Create the ComputeBackupRepository ${repository}: see docs/guides/vm-backups.md. `;
  return `${first}To back up all VMs of the namespace every night, run \`${command}\`.`;
}

function createCommand(kind: string, name: object, { metadata: { namespace } }: ComputeNode, spec: object): string {
  const manifest = { apiVersion: COMPUTE_API_VERSION, kind, metadata: { ...name, namespace }, spec };
  return `echo '${JSON.stringify(manifest)}' | kubectl create -f -`;
}
