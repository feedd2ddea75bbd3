/** The ComputeNode status. It is also the controller's durable record of the VM's identity, placement and power. */

import { z } from 'zod';
import { conditionSchema } from '../condition.ts';
import { count, listByKey, timestamp } from '../primitives.ts';
import { otherAllocationSchema, placementSchema } from './allocation.ts';
import { dataDiskFileSchema, diskOriginSchema, MAX_DATA_DISK_FILES, rootStorageSchema } from './disks.ts';
import { guestAddressesSchema, sshKeysStatusSchema } from './guest-agent.ts';
import { migrationSchema } from './migration.ts';
import { rootStatusSchema } from './rebuild.ts';
import { recoverySchema } from './recovery.ts';
import { restoreSchema } from './restore.ts';

const name = z.string().max(253);
const message = z.string().max(4096);
const mode = z.enum(['Soft', 'Hard']).describe('`Soft` or `Hard`.');
const gracePeriodSeconds = count.describe('How long the guest has to shut down.');

const refusedChangeSchema = z.object({
  generation: z.int().min(0).describe('The `metadata.generation` that asked for the change.'),
  sequence: count.describe('The `power.sequence` at the time. The next request tries the change again.'),
  message: message.describe('Why the cluster did not run the new pod.'),
});

const candidateSchema = z.object({
  cluster: name.describe('Name of the cluster.'),
  score: count.optional().describe('Score of the cluster; the highest wins. Absent if it was filtered out.'),
  reason: name.describe('`Selected`, `LowerScore`, or the filter that excluded the cluster.'),
  message: message.describe('Details of the score or the filter.'),
});

const restartSchema = z.object({
  sequence: count.describe('The `power.sequence` that requested the restart.'),
  mode,
  gracePeriodSeconds,
  fallback: z.enum(['Hard', 'None']).describe('`Hard` or `None`.'),
  cd: z.boolean().optional().describe('True if this one boot puts the CD first.'),
  notAfter: timestamp.describe('Time at which the restart expires.'),
  result: z
    .enum(['Pending', 'Completed', 'GuestIgnored', 'NotRunning', 'Superseded', 'Expired'])
    .describe('`Pending` until the restart has a result.'),
});

const powerSchema = z.object({
  state: z.enum(['Running', 'Stopped']).describe('The desired power state, from the latest spec change or command.'),
  source: z.enum(['Spec', 'Command']).describe('Where the latest request came from.'),
  sequence: count.describe('Increases with each request.'),
  observedSequence: count.optional().describe('The latest request that `phase` reflects.'),
  mode,
  gracePeriodSeconds,
  restart: restartSchema.optional().describe('The latest restart request.'),
  specState: z.enum(['Running', 'Stopped']).describe('The last observed `spec.powerState`.'),
  specRestartId: name.optional().describe('The last observed `spec.restart.id`.'),
  lastCommandAt: timestamp.optional().describe('Time of the latest command. Earlier commands are not applied again.'),
});

const activeCopySchema = z.object({
  id: name.describe('The `status.transfer.id` of the backup.'),
  backup: name.describe('Name of the ComputeNodeBackup.'),
  role: z.enum(['Source', 'Target']).describe('`Source` while the VM is backed up, and `Target` while it is restored.'),
});

export const stepErrorSchema = z.object({
  step: name.describe('The step that is being retried.'),
  reason: name.describe('Machine-readable cause, in CamelCase.'),
  message: message.describe('Human-readable cause.'),
  since: timestamp.optional().describe('Time of the first of these failures.'),
});

const interruptionSchema = z.object({
  time: timestamp.describe('When it was noticed, which can be after the node has returned.'),
  reason: name.describe(
    '`PowerLost`, `OutOfMemory`, `Crashed`, `GuestPanicked`, `WatchdogExpired` or `LivenessProbeFailed`.',
  ),
  message: message.describe('Human-readable cause.'),
});

const PHASES = [
  'Pending',
  'Provisioning',
  'Starting',
  'Running',
  'Stopping',
  'Stopped',
  'Restarting',
  'Failed',
  'Lost',
  'Unknown',
  'Terminating',
] as const;

export const computeNodeStatusSchema = z
  .object({
    observedGeneration: z.int().min(-1).optional().describe('The `metadata.generation` that this status reflects.'),
    phase: z.enum(PHASES).optional().describe('Summary of the state of the VM.'),
    reason: name.optional().describe('Machine-readable cause of the phase, in CamelCase.'),
    message: message.optional().describe('Human-readable cause of the phase.'),
    openstackStatus: name.optional().describe('The phase as a Nova server status, such as `ACTIVE` or `SHUTOFF`.'),
    uuid: name.optional().describe('SMBIOS UUID and cloud-init instance ID. Never changes once the VM is placed.'),
    mac: name.optional().describe('MAC address of the guest. Never changes once the VM is placed.'),
    address: name
      .optional()
      .describe('IP address at which the guest is reached: that of its pod, or in Attached mode its static one.'),
    guestAddresses: guestAddressesSchema
      .optional()
      .describe('The IP addresses that the guest claims to have. Absent unless it runs qemu-guest-agent.'),
    sshKeys: sshKeysStatusSchema.optional().describe('The edits of `spec.sshKeys`, and how far the guest has them.'),
    unendedFreeze: timestamp
      .optional()
      .describe('When a freeze began that has not ended, or not in time. While it is set, backups take no other.'),
    lastCommand: z
      .object({
        time: timestamp.describe('When the workflow received the command.'),
        sequence: count.optional().describe('Sequence number of the resulting request, if the command was accepted.'),
        refusal: message.optional().describe('Why it was refused.'),
      })
      .optional()
      .describe('The latest command. It is recorded so that no command is applied twice.'),
    podName: name.optional().describe("Name of the pod, in the same namespace of the VM's cluster."),
    bootCount: count.optional().describe('Number of times that the VM has booted.'),
    crashCount: count.optional().describe('Number of consecutive crashes.'),
    lastInterruption: interruptionSchema
      .optional()
      .describe('The latest time that the guest lost its power, crashed or was found hung.'),
    root: rootStatusSchema.optional().describe('What the root disk was built from, and what rebuilds have left.'),
    rootSizeGiB: count.optional().describe('Size of the root disk, rounded up. Known once the VM has booted.'),
    imageSizeGiB: count
      .optional()
      .describe('The room that a new claim needs for the image or backup, if the spec has no `root.sizeGiB`.'),
    rootStorage: rootStorageSchema
      .optional()
      .describe('Where the root disk is, as decided when the VM was placed. Absent if 0.9 or earlier placed it.'),
    dataDiskFiles: z
      .array(dataDiskFileSchema)
      .max(MAX_DATA_DISK_FILES)
      .optional()
      .describe('The data disks that are files beside the root disk, including those of removed entries.'),
    firmware: z.enum(['BIOS', 'UEFI']).optional().describe('The firmware of the latest boot.'),
    configDriveSha256: name.optional().describe('SHA-256 of the config drive of the latest boot.'),
    power: powerSchema.optional().describe('The power request in effect.'),
    placement: placementSchema
      .optional()
      .describe('Where the VM runs. The resources stay reserved while it is stopped.'),
    nextPlacement: otherAllocationSchema
      .optional()
      .describe('The resources reserved on the same node for a spec change that applies at the next start.'),
    refusedChange: refusedChangeSchema
      .optional()
      .describe('A spec change that Holdfast reverted, because the cluster did not run the new pod.'),
    proposedPlacement: otherAllocationSchema
      .optional()
      .describe('A placement that is being checked against concurrent ones.'),
    migration: migrationSchema.optional().describe('The latest migration to another node.'),
    diskAliases: z
      .array(name)
      .max(8)
      .optional()
      .describe(
        'The earlier names that an existing root disk had when this VM took it. They remain valid in `spec.root.disk`.',
      ),
    diskOrigin: diskOriginSchema
      .optional()
      .describe('Set if the VM took an existing root disk: what that had recorded.'),
    activeCopy: activeCopySchema
      .optional()
      .describe('The backup or restore that is under way. Other backups, restores and migrations wait for it.'),
    restore: restoreSchema.optional().describe('The latest restore from a repository.'),
    recovery: recoverySchema.optional().describe('The latest recovery from a dead node, restore in place or rebuild.'),
    fencedNode: name
      .optional()
      .describe("The VM's node, while that is out of service. It stays if the Node is then deleted."),
    candidates: z
      .array(candidateSchema)
      .max(32)
      .optional()
      .describe('The clusters considered in the latest placement, best first.'),
    failedNodes: z
      .array(z.string().max(507))
      .max(16)
      .optional()
      .describe(
        'Nodes, as `cluster/node`, on which the pod could not be scheduled, or `cluster/*` if the cluster refused it. Placement tries them last.',
      ),
    stepError: stepErrorSchema.optional().describe('Why the next step cannot complete.'),
    conditions: listByKey(conditionSchema, 'type')
      .max(24)
      .optional()
      .describe('Conditions of the VM, such as `Ready`.'),
  })
  .default({
    observedGeneration: -1,
    phase: 'Pending',
    reason: 'WaitingForController',
    message: 'Waiting for a controller that runs with --vms (chart value vm.enabled)',
  });

export type ComputeNodeStatus = z.infer<typeof computeNodeStatusSchema>;
export type VmPhase = (typeof PHASES)[number];
export type ActiveCopy = z.infer<typeof activeCopySchema>;
export type Candidate = z.infer<typeof candidateSchema>;
export type Interruption = z.infer<typeof interruptionSchema>;
export type Power = z.infer<typeof powerSchema>;
export type Restart = z.infer<typeof restartSchema>;
