/** The ComputeNodeBackup schema. The status is also the controller's durable record of the backup. */

import { z } from 'zod';
import { type COMPUTE_API_VERSION, COMPUTE_GROUP, COMPUTE_NODE_BACKUP, LOCK_LABEL } from '../api.ts';
import { conditionSchema } from '../condition.ts';
import type { CustomResource, KindDefinition } from '../custom-resource.ts';
import { count, listByKey, timestamp } from '../primitives.ts';
import { type Rule, withRules } from '../rule.ts';
import { backupSnapshotSchema, resticId, vmSchema } from './backup-snapshot.ts';
import { stepErrorSchema } from './compute-node-status.ts';
import { consistencySchema } from './guest-agent.ts';
import { transferProgressSchema } from './migration.ts';
import { dnsName, immutable } from './rules.ts';
import {
  atStopSchema,
  backupHooksSchema,
  holdSchema,
  serverSchema,
  stopSchema,
  worldRestoreSchema,
  worldRestoreStatusSchema,
} from './world-backup.ts';

const name = z.string().max(253);
const message = z.string().max(4096);

const specFields = {
  computeNode: dnsName.optional().describe('Name of the running or stopped ComputeNode in this namespace. Immutable.'),
  claim: dnsName
    .optional()
    .describe('Instead of `computeNode`: a PersistentVolumeClaim in this namespace, with all its files. Immutable.'),
  repository: dnsName
    .optional()
    .describe(
      'A ComputeBackupRepository in this namespace, in which to store the claim or the whole VM. If absent, the root disk is backed up to a PersistentVolumeClaim, and the backup fails unless the VM excludes all its data disks. Immutable.',
    ),
  snapshot: resticId
    .optional()
    .describe(
      'Set by Holdfast on a backup that it has found in the repository. Such an object never takes a backup. Immutable.',
    ),
  storageClassName: dnsName
    .optional()
    .describe(
      "StorageClass of the backup's claim, or with `repository` of the temporary claim that stages the disks. Defaults to the default of the VM's cluster. Immutable.",
    ),
  hooks: backupHooksSchema.optional().describe('Run around the copy, if a server runs on the claim. Immutable.'),
  stop: stopSchema
    .optional()
    .describe(
      `Stops the claim's servers first, once their players have left. It needs the label \`${LOCK_LABEL}: all\`, which keeps new pods off the claim. Immutable.`,
    ),
  restore: worldRestoreSchema
    .optional()
    .describe('Restores another backup to the claim afterwards, as `holdfast restore` does. Immutable.'),
  atStop: atStopSchema.optional().describe('Set by Holdfast on the backups of `backupOnStop`. Immutable.'),
};

const specShape = z.object(specFields);
type BackupSpec = z.infer<typeof specShape>;

const requires = (field: keyof BackupSpec, needed: keyof BackupSpec): Rule<BackupSpec> => ({
  cel: `!has(self.${field}) || has(self.${needed})`,
  message: `The field ${field} requires ${needed}.`,
  reason: 'FieldValueRequired',
  fieldPath: `.${needed}`,
  isValid: (spec) => spec[field] === undefined || spec[needed] !== undefined,
});

const excludes = (field: keyof BackupSpec, other: keyof BackupSpec): Rule<BackupSpec> => ({
  cel: `!has(self.${field}) || !has(self.${other})`,
  message: `The field ${field} cannot be combined with ${other}.`,
  reason: 'FieldValueInvalid',
  fieldPath: `.${field}`,
  isValid: (spec) => spec[field] === undefined || spec[other] === undefined,
});

const specSchema = withRules(specShape, [
  {
    cel: 'has(self.computeNode) != has(self.claim)',
    message: 'Set either computeNode or claim.',
    reason: 'FieldValueRequired',
    isValid: ({ computeNode, claim }) => (computeNode === undefined) !== (claim === undefined),
  },
  ...(['snapshot', 'claim'] as const).map((field) => requires(field, 'repository')),
  ...(['hooks', 'stop', 'atStop'] as const).map((field) => requires(field, 'claim')),
  requires('restore', 'stop'),
  ...(['hooks', 'atStop', 'snapshot'] as const).map((field) => excludes(field, 'stop')),
  excludes('storageClassName', 'claim'),
  ...Object.keys(specFields).map(immutable),
]);

const sourceSchema = z.object({
  uuid: name.describe('Its UUID. As `spec.uuid` of a new VM, it makes cloud-init see the same instance.'),
  mac: name.describe('Its MAC address, for `spec.network.mac`.'),
  skippedDataDisks: vmSchema.shape.skippedDataDisks,
});

const transferSchema = z.object({
  id: name.describe('Identifies this attempt.'),
  computeNode: name
    .optional()
    .describe('The ComputeNode that is backed up, or that is restored if the backup is complete.'),
  computeNodeUid: name.optional().describe('Its UID.'),
  stage: z
    .enum(['Creating', 'Starting', 'Offered', 'Admitted', 'Copying', 'Sent'])
    .describe(
      "`Offered` once the backup's pod is ready, `Admitted` once the VM has accepted the transfer, and `Sent` once all data has left the sender.",
    ),
  since: timestamp.describe('When the stage began.'),
  node: name.optional().describe("The node of the backup's pod."),
  podUid: name.optional().describe("UID of the VM's pod, from `Admitted` on."),
  readerKey: name.optional().describe('The public key of the restic pod, from `Offered` on.'),
  disksHash: name
    .optional()
    .describe("Identifies the VM's disks. If they change before `Copying`, a backup to a repository begins again."),
  reason: name.optional().describe('Why the copy waits, in CamelCase.'),
  message: message.optional().describe('Human-readable form of `reason`.'),
});

const failedRestoreSchema = z.object({
  computeNodeUid: name.describe('UID of the ComputeNode.'),
  attempts: count.describe('The number of failed attempts.'),
  at: timestamp.describe('Time of the latest failure.'),
  reason: name.describe('Machine-readable cause, in CamelCase.'),
  message: message.describe('Human-readable cause.'),
});

const restartsSchema = z.object({
  count: count.describe('How often the backup has started again.'),
  at: timestamp.describe('Time of the latest interruption.'),
  reason: name.describe('Its machine-readable cause, in CamelCase.'),
  message: message.describe('Its human-readable cause.'),
});

const statusSchema = z
  .object({
    observedGeneration: z.int().min(-1).optional().describe('The `metadata.generation` that this status reflects.'),
    phase: z
      .enum(['Pending', 'Copying', 'Completed', 'Failed', 'Lost', 'Unknown', 'Skipped', 'Terminating'])
      .optional()
      .describe(
        'A `Failed` backup stays so, but a schedule may create another. A completed one is `Lost` if its data is gone or damaged, and `Unknown` while its cluster or repository cannot be read. `Skipped` if a restore had no files to back up first.',
      ),
    reason: name.optional().describe('Machine-readable cause of the phase, in CamelCase.'),
    message: message.optional().describe('Human-readable cause of the phase.'),
    progress: transferProgressSchema
      .pick({ diskBytes: true, diskTotalBytes: true })
      .optional()
      .describe('How far the backup is, while it is being taken.'),
    blockedSince: timestamp
      .optional()
      .describe(
        'Time at which a backup to a repository became blocked. The backup fails an hour later. Waiting for its turn does not count.',
      ),
    computeNodeUid: name
      .optional()
      .describe(
        'UID of the ComputeNode to back up. The backup fails if another VM with the same name replaces that one.',
      ),
    startedAt: timestamp.optional().describe('When the controller began the latest attempt.'),
    restarts: restartsSchema.optional().describe('Set once a drain or the loss of a pod has interrupted the backup.'),
    completedAt: timestamp
      .optional()
      .describe('When the backup completed. A backup with this field is never taken again.'),
    sizeGiB: count.optional().describe('Size of the root disk, rounded up. A restored VM has at least this size.'),
    firmware: z.enum(['BIOS', 'UEFI']).optional().describe("The firmware of the VM's latest boot."),
    source: sourceSchema.optional().describe('The VM at the time of the backup.'),
    snapshot: backupSnapshotSchema.optional().describe('The backup in its repository, once it is complete.'),
    damageFoundAt: timestamp
      .optional()
      .describe('When this backup found damaged data in its repository. The repository then verifies all backups.'),
    pauseMs: count.optional().describe('How long the guest was paused for a backup to a repository.'),
    ...consistencySchema.partial().shape,
    consistency: z
      .enum([...consistencySchema.shape.consistency.options, 'Held', 'Running'])
      .optional()
      .describe(
        `${consistencySchema.shape.consistency.description} For a claim: \`Stopped\` if no pod could write to it, \`Held\` between the hooks, and otherwise \`Running\`.`,
      ),
    server: serverSchema.optional().describe('The server of the claim.'),
    hold: holdSchema.optional().describe('Set from the start of `spec.hooks.before` until `after` has succeeded.'),
    restore: worldRestoreStatusSchema.optional().describe('How far `spec.restore` is.'),
    cluster: name.optional().describe('Name of the ComputeCluster that has the claim or the restic pod, or `local`.'),
    clusterUid: name.optional().describe("UID of that cluster's `kube-system` namespace."),
    claimName: name.optional().describe('The claim that has the backup, in the same namespace of that cluster.'),
    node: name.optional().describe("The node that has the claim's volume. Absent for network storage."),
    isDiskMissing: z.boolean().optional().describe('True if a restore has found no disk in the claim.'),
    checksum: name
      .optional()
      .describe(
        'Checksum of the data in the claim, which is verified before each restore. If absent, only the structure of a qcow2 disk is checked.',
      ),
    isDamaged: z
      .boolean()
      .optional()
      .describe('True if the check before a restore has found damaged data in the claim.'),
    transfer: transferSchema
      .optional()
      .describe('The copy that is under way: to the repository, or to or from the claim.'),
    failedRestores: z.array(failedRestoreSchema).max(32).optional().describe('The restores that are being retried.'),
    stepError: stepErrorSchema.optional().describe('Why the next step cannot complete.'),
    conditions: listByKey(conditionSchema, 'type')
      .max(8)
      .optional()
      .describe(
        '`Ready` while the backup can be restored, `Stalled` if it has failed or is lost, `Restored` for `spec.restore`, `HookFailing` while `spec.hooks.after` fails, and `SharesNode` while its claim is on the same node as the disk.',
      ),
  })
  .default({
    observedGeneration: -1,
    phase: 'Pending',
    reason: 'WaitingForController',
    message: 'Waiting for the controller. For a VM, that needs --vms (chart value vm.enabled)',
  });

/** What the claim of a completed backup carries, so that an object without its status can find the backup again. */
export const backupRecordSchema = statusSchema
  .unwrap()
  .pick({ startedAt: true, sizeGiB: true, firmware: true, source: true, checksum: true })
  .extend({ computeNode: name, completedAt: z.iso.datetime() });

export type BackupRecord = z.infer<typeof backupRecordSchema>;
export type BackupStatus = z.infer<typeof statusSchema>;
export type BackupPhase = NonNullable<BackupStatus['phase']>;
export type BackupTransfer = z.infer<typeof transferSchema>;
export type FailedRestore = z.infer<typeof failedRestoreSchema>;
export type ComputeNodeBackup = CustomResource<
  typeof COMPUTE_NODE_BACKUP.kind,
  BackupSpec,
  BackupStatus,
  typeof COMPUTE_API_VERSION
>;

export const computeNodeBackupDefinition: KindDefinition = {
  ...COMPUTE_NODE_BACKUP,
  group: COMPUTE_GROUP,
  description:
    'ComputeNodeBackup is a copy of a claim, or of a ComputeNode as of one instant. It fails unless it gets every file, or every disk that the VM does not exclude. The data of a backup in a repository stays when the object is deleted. Any other backup can store only the root disk, in a PersistentVolumeClaim that is deleted with the object.',
  // The name is the value of a label.
  maxNameLength: 63,
  spec: specSchema,
  status: statusSchema,
  hasScale: false,
  columns: [
    { name: 'VM', type: 'string', jsonPath: '.spec.computeNode' },
    { name: 'CLAIM', type: 'string', jsonPath: '.spec.claim' },
    { name: 'PHASE', type: 'string', jsonPath: '.status.phase' },
    { name: 'REASON', type: 'string', jsonPath: '.status.reason' },
    { name: 'SIZE_GIB', type: 'integer', jsonPath: '.status.sizeGiB' },
    { name: 'CLUSTER', type: 'string', jsonPath: '.status.cluster' },
    { name: 'REPOSITORY', type: 'string', jsonPath: '.spec.repository' },
    { name: 'COMPLETED', type: 'date', jsonPath: '.status.completedAt' },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    { name: 'NODE', type: 'string', jsonPath: '.status.node', priority: 1 },
    { name: 'TAKEN_BY', type: 'string', jsonPath: '.status.snapshot.vm.clusterUid', priority: 1 },
    { name: 'MESSAGE', type: 'string', jsonPath: '.status.message', priority: 1 },
  ],
};
