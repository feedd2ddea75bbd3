/** Describes the migration of a VM. */

import { RESERVATION_FIELD } from '../../../core/compute-node/migration/record.ts';
import { formatAge } from '../../../core/util/age.ts';
import { printable } from '../../../core/util/printable.ts';
import type { Migration, MigrationMode, MigrationPhase } from '../../../crds/compute/migration.ts';
import { describeCause } from './status-text.ts';

const MODES: Record<MigrationMode, string> = { Live: 'live', Restart: 'with a reboot', Stopped: 'while stopped' };

const ACTIVITIES: Record<MigrationPhase, (migration: Migration) => string> = {
  Pending: () => '',
  Preparing: ({ targetNode }) => `starting a pod on node ${targetNode}`,
  Copying: describeCopy,
  Switching: ({ mode, [RESERVATION_FIELD]: reservation }) =>
    reservation !== undefined
      ? 'replacing the pod, with the same claim'
      : { Live: 'pausing the guest', Restart: 'shutting the guest down', Stopped: 'finishing the copy' }[
          mode ?? 'Stopped'
        ],
  Yielded: ({ targetNode }) => `waiting for node ${targetNode} to take over`,
  Accepted: ({ targetNode, sourceNode }) => `the VM is on node ${targetNode}; cleaning up node ${sourceNode}`,
  Completed: () => '',
  Aborting: () => '',
  Refused: ({ targetNode }) => `cleaning up node ${targetNode}`,
  Failed: () => '',
};

/** `Copying: disk 45% of 20.0 GiB`. A reason takes the place of what the phase usually does. */
export function describeMigrationPhase(migration: Migration): string {
  const detail = describeCause(migration) || printable(ACTIVITIES[migration.phase](migration));
  return detail === '' ? migration.phase : `${migration.phase}: ${detail}`;
}

/** `from node n1 to node n2, live` */
export function describeRoute({ sourceNode, targetNode, requestedNode, mode }: Migration): string {
  const target = targetNode ?? requestedNode;
  return printable(`from node ${sourceNode}${target ? ` to node ${target}` : ''}${mode ? `, ${MODES[mode]}` : ''}`);
}

/** `from node n1 to node n2, live, in 14s, with a pause of 180 ms` */
export function describeCompletedMigration(migration: Migration): string {
  const [first, last] = [migration.transitions[0], migration.transitions.at(-1)];
  const duration = first && last ? `, in ${formatAge(Date.parse(first.at), Date.parse(last.at))}` : '';
  const pauseMs = migration.progress?.pauseMs;
  return `${describeRoute(migration)}${duration}${pauseMs === undefined ? '' : `, with a pause of ${pauseMs} ms`}`;
}

function describeCopy({ progress }: Migration): string {
  if (!progress?.diskTotalBytes) return '';
  const { diskBytes, diskTotalBytes, memoryRemainingBytes, slowdown } = progress;
  const disk = `disk ${Math.floor((100 * diskBytes) / diskTotalBytes)}% of ${formatSize(diskTotalBytes)}`;
  const { writeBytesPerSecond, cpuPercent } = slowdown ?? {};
  return [
    disk,
    memoryRemainingBytes !== undefined && `${formatSize(memoryRemainingBytes)} of memory left`,
    writeBytesPerSecond && `writes limited to ${(writeBytesPerSecond / 2 ** 20).toFixed(1)} MiB/s`,
    cpuPercent && `CPUs slowed by ${cpuPercent}%`,
  ]
    .filter(Boolean)
    .join(', ');
}

const formatSize = (bytes: number): string =>
  bytes < 2 ** 30 ? `${Math.ceil(bytes / 2 ** 20)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`;
