/** Renders backups, repositories and schedules for `holdfast get`. */

import { findCondition } from '../../../core/util/conditions.ts';
import { printable } from '../../../core/util/printable.ts';
import type { ComputeBackupRepository } from '../../../crds/compute/compute-backup-repository.ts';
import type { ComputeBackupSchedule } from '../../../crds/compute/compute-backup-schedule.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { type Columns, formatTimeSince, formatTimeUntil } from '../table.ts';

function formatPhase({ status }: ComputeNodeBackup): string {
  const { phase = 'Pending', progress } = status ?? {};
  if (!progress?.diskTotalBytes) return phase;
  return `${phase} ${Math.floor((100 * progress.diskBytes) / progress.diskTotalBytes)}%`;
}

/** A repository also lists the backups of other namespaces. */
function formatVm({ metadata, spec, status }: ComputeNodeBackup): string {
  const namespace = status?.snapshot?.vm?.namespace ?? metadata.namespace;
  return namespace === metadata.namespace ? (spec.computeNode ?? '') : `${printable(namespace)}/${spec.computeNode}`;
}

export const formatInstant = (time = ''): string => time.replace(/\.\d+/, '');

export const backupColumns: Columns<ComputeNodeBackup> = {
  NAME: ({ metadata }) => metadata.name,
  VM: formatVm,
  PHASE: formatPhase,
  SIZE: ({ status }) => (status?.sizeGiB === undefined ? '' : `${status.sizeGiB}Gi`),
  CLUSTER: ({ status }) => printable(status?.cluster),
  REPOSITORY: ({ spec }) => spec.repository ?? '',
  TAKEN: ({ status }) => formatInstant(status?.snapshot?.takenAt ?? status?.completedAt),
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
  MESSAGE: ({ status }) => printable(status?.message),
};

export const repositoryColumns: Columns<ComputeBackupRepository> = {
  NAME: ({ metadata }) => metadata.name,
  PHASE: ({ status }) => status?.phase ?? 'Pending',
  ACCESS: ({ spec }) => (spec.readOnly ? 'ReadOnly' : 'ReadWrite'),
  BACKUPS: ({ status }) => String(status?.snapshots ?? ''),
  LISTED: ({ status }, nowMs) => formatTimeSince(status?.listedAt, nowMs),
  VERIFIED: ({ status }, nowMs) => formatTimeSince(status?.verifiedAt, nowMs),
  URL: ({ spec }) => printable(spec.url),
  MESSAGE: ({ status }) => printable(status?.message),
};

export const scheduleColumns: Columns<ComputeBackupSchedule> = {
  NAME: ({ metadata }) => metadata.name,
  STATE: ({ status }) => findCondition(status?.conditions, 'Ready')?.reason ?? 'Pending',
  REPOSITORY: ({ spec }) => spec.repository,
  CRON: ({ spec }) => printable(`${spec.cron} ${spec.timeZone}`),
  VMS: ({ status }) => String(status?.computeNodes ?? ''),
  LAST: ({ status }, nowMs) => formatTimeSince(status?.lastRunAt, nowMs),
  NEXT: ({ status }, nowMs) => formatTimeUntil(status?.nextRunAt, nowMs),
  MESSAGE: ({ status }) => printable(findCondition(status?.conditions, 'Ready')?.message),
};
