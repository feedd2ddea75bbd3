/** Renders backups, repositories and schedules for `holdfast get`. */

import { lockOf } from '../../../core/restic/claim-lock.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { printable } from '../../../core/util/printable.ts';
import type { ComputeBackupRepository } from '../../../crds/compute/compute-backup-repository.ts';
import type { ComputeBackupSchedule } from '../../../crds/compute/compute-backup-schedule.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { revisionOf } from '../../client/worlds/choice.ts';
import { type Columns, formatTimeSince, formatTimeUntil } from '../table.ts';

function formatPhase({ status }: ComputeNodeBackup): string {
  const { phase = 'Pending', progress } = status ?? {};
  if (!progress?.diskTotalBytes) return phase;
  return `${phase} ${Math.floor((100 * progress.diskBytes) / progress.diskTotalBytes)}%`;
}

/** A repository also lists the backups of other namespaces. */
function formatSource({ metadata, spec, status }: ComputeNodeBackup): string {
  const namespace = (status?.snapshot?.vm ?? status?.snapshot?.world)?.namespace ?? metadata.namespace;
  const name = spec.computeNode ?? spec.claim ?? '';
  return namespace === metadata.namespace ? name : `${printable(namespace)}/${name}`;
}

export const formatInstant = (time = ''): string => time.replace(/\.\d+/, '');

const backupColumns: Columns<ComputeNodeBackup> = {
  NAME: ({ metadata }) => metadata.name,
  VM: (backup) => (backup.spec.computeNode ? formatSource(backup) : ''),
  CLAIM: (backup) => (backup.spec.claim ? formatSource(backup) : ''),
  PHASE: formatPhase,
  REVISION: (backup) => printable(revisionOf(backup)),
  CONSISTENCY: ({ status }) => status?.consistency ?? '',
  RESTORE: ({ spec, status }) => (spec.restore ? (status?.restore?.phase ?? 'Pending') : ''),
  LOCK: (backup) => lockOf(backup) ?? '',
  SIZE: ({ status }) => (status?.sizeGiB === undefined ? '' : `${status.sizeGiB}Gi`),
  CLUSTER: ({ status }) => printable(status?.cluster),
  REPOSITORY: ({ spec }) => spec.repository ?? '',
  TAKEN: ({ status }) => formatInstant(status?.snapshot?.takenAt ?? status?.completedAt),
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
  MESSAGE: ({ status }) => printable(status?.restore?.message ?? status?.message),
};

const VM_HEADINGS = ['VM', 'SIZE', 'CLUSTER'];
const CLAIM_HEADINGS = ['CLAIM', 'REVISION', 'CONSISTENCY', 'RESTORE', 'LOCK'];

/** Most namespaces have only VMs or only claims. */
export function backupColumnsFor(backups: readonly ComputeNodeBackup[]): Columns<ComputeNodeBackup> {
  const unused = [
    ...(backups.some(({ spec }) => spec.computeNode) ? [] : VM_HEADINGS),
    ...(backups.some(({ spec }) => spec.claim) ? [] : CLAIM_HEADINGS),
  ];
  return Object.fromEntries(Object.entries(backupColumns).filter(([heading]) => !unused.includes(heading)));
}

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
  CLAIMS: ({ status }) => String(status?.claims ?? ''),
  LAST: ({ status }, nowMs) => formatTimeSince(status?.lastRunAt, nowMs),
  NEXT: ({ status }, nowMs) => formatTimeUntil(status?.nextRunAt, nowMs),
  MESSAGE: ({ status }) => printable(findCondition(status?.conditions, 'Ready')?.message),
};
