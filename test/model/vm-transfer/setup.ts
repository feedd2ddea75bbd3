/** What is fixed for one run of the model of a migration. */
import type { Drive } from '../../../apps/vm-agent/transfer/drives.ts';
import type { MigrationMode } from '../../../crds/compute/migration.ts';
import type { Random } from '../random.ts';
import type { GuestLoad } from './source.ts';

export interface Setup {
  mode: MigrationMode;
  load?: GuestLoad;
  /** In a claim that both pods have. */
  hasDataDisk?: boolean;
  /** The data disks beside the root disk. */
  dataDrives?: Drive[];
  /** The controller learns of a commit only once the faults have ended, so the guest can run long on a target in doubt. */
  losesController?: boolean;
  isTargetReachable?: boolean;
}

/** Without a fault, each of these guests must move. */
const LOADS: Record<MigrationMode, GuestLoad[]> = {
  Stopped: ['idle'],
  Live: ['idle', 'busy'],
  Restart: ['idle', 'busy', 'flooding'],
};

export const drawSetup = (mode: MigrationMode, random: Random): Setup => ({
  mode,
  load: random.pick(LOADS[mode]),
  hasDataDisk: mode === 'Live' && random.chance(0.5),
  dataDrives: random.pick<Drive[]>([[], ['data-a'], ['data-a', 'idle-b']]),
  losesController: random.chance(0.5),
  isTargetReachable: random.chance(0.5),
});
