/** Renders ComputeNodeBackups for `holdfast get`. */
import { printable } from '../../client/compute-node/status-text.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import { type Columns, formatTimeSince } from '../table.ts';

function formatPhase({ status }: ComputeNodeBackup): string {
  const { phase = 'Pending', progress } = status ?? {};
  if (!progress?.diskTotalBytes) return phase;
  return `${phase} ${Math.floor((100 * progress.diskBytes) / progress.diskTotalBytes)}%`;
}

export const backupColumns: Columns<ComputeNodeBackup> = {
  NAME: ({ metadata }) => metadata.name,
  VM: ({ spec }) => spec.computeNode,
  PHASE: formatPhase,
  SIZE: ({ status }) => (status?.sizeGiB === undefined ? '' : `${status.sizeGiB}Gi`),
  CLUSTER: ({ status }) => printable(status?.cluster),
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
  MESSAGE: ({ status }) => printable(status?.message),
};
