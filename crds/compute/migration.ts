/** The parts of a ComputeNode that concern a migration to another node. */
import { z } from 'zod';
import { count, timestamp } from '../primitives.ts';
import { otherPlacementSchema } from './allocation.ts';

const name = z.string().max(253);
const message = z.string().max(4096);
const bytes = z.int().min(0);

export const migrationPolicySchema = z.object({
  onCordon: z
    .enum(['Stay', 'Live', 'LiveOrRestart'])
    .optional()
    .describe(
      'What happens when the node is cordoned, as by `kubectl drain`, or an autoscaler is about to delete it. `Live` moves the VM only without a reboot. `LiveOrRestart` reboots it once if it cannot move live. With `Stay`, a drain evicts the VM while it is stopped, and its disks stay on the node. By default, a cordon counts as `Live` and a drain as `LiveOrRestart`, but a stopped VM stays if the node has none of its disks.',
    ),
});

const slowdownSchema = z.object({
  writeBytesPerSecond: bytes.optional().describe('The most that the guest may write to its root disk.'),
  cpuPercent: count.optional().describe("The share of the guest's CPU time that is withheld."),
});

export const transferProgressSchema = z.object({
  diskBytes: bytes.describe('How much of the disk has been copied, including its holes.'),
  diskTotalBytes: bytes.describe('The size of the disk, plus what the guest has written since the copy began.'),
  memoryRemainingBytes: bytes.optional().describe('How much memory is still to be sent, in a live migration.'),
  pauseMs: count.optional().describe('How long the guest was paused, in a live migration.'),
  slowdown: slowdownSchema.optional().describe('The limits on the guest, for as long as a migration needs them.'),
});

export const MIGRATION_PHASES = [
  'Pending',
  'Preparing',
  'Copying',
  'Switching',
  'Yielded',
  'Accepted',
  'Completed',
  'Aborting',
  'Refused',
  'Failed',
] as const;

const phase = z.enum(MIGRATION_PHASES);

const transitionSchema = z.object({
  phase: phase.describe('The phase that began.'),
  at: timestamp.describe('When the controller saw it.'),
});

export const migrationSchema = z.object({
  sequence: count.describe('Increases with each migration.'),
  cause: z.enum(['Command', 'Cordon', 'Start']).describe('What asked for the migration.'),
  strategy: z.enum(['Live', 'LiveOrRestart', 'Restart']).describe('How a running guest may be moved.'),
  requestedNode: name.optional().describe('The node that the command named.'),
  mode: z.enum(['Live', 'Restart', 'Stopped']).optional().describe('How the VM moves. Known once there is a target.'),
  phase: phase.describe('`Completed` and `Failed` are final. From `Accepted` on, the target has the disk.'),
  reason: name.optional().describe('Why the migration waits, or why it is given up, in CamelCase.'),
  message: message.optional().describe('Human-readable form of `reason`.'),
  transitions: z.array(transitionSchema).max(MIGRATION_PHASES.length).describe('The phases so far, in order.'),
  sourceNode: name.describe('The node that the VM leaves.'),
  targetNode: name.optional().describe('The node that it moves to.'),
  targetInstanceId: name
    .optional()
    .describe('The instance ID of the target. It identifies the migration to the agents.'),
  targetKey: name
    .optional()
    .describe('The public key that the target reported first. A target with another one has lost its storage.'),
  progress: transferProgressSchema.optional().describe('The latest report of the source.'),
  peer: otherPlacementSchema
    .optional()
    .describe(
      'The placement on the other node: the target before phase `Accepted`, and the source from then on. Its resources stay reserved until its pod and disk are gone.',
    ),
  standby: otherPlacementSchema
    .optional()
    .describe(
      'The resources reserved on the other node, which runs no pod. A VM with `root.claimName` has this field instead of `peer`.',
    ),
  power: z
    .object({
      state: z.enum(['Running', 'Stopped']).describe('`Running` or `Stopped`.'),
      sequence: count.describe('Its `power.sequence`.'),
    })
    .optional()
    .describe(
      'The power request that both pods keep until the migration is decided. A later request aborts the migration.',
    ),
  removedDisk: name.optional().describe('The copy of the root disk that a migration deleted last.'),
  isForced: z.boolean().optional().describe('True if the source may take its disk back from a target that is fenced.'),
  failures: count.optional().describe('Number of migrations that have failed since the node was cordoned.'),
  lastCommandAt: timestamp.optional().describe('Time of the latest command. Earlier commands are not applied again.'),
});

export type CordonPolicy = NonNullable<z.infer<typeof migrationPolicySchema>['onCordon']>;
export type Migration = z.infer<typeof migrationSchema>;
export type MigrationPhase = Migration['phase'];
export type MigrationMode = NonNullable<Migration['mode']>;
export type TransferProgress = z.infer<typeof transferProgressSchema>;
