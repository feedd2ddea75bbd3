/** The ComputeBackupRepository schema. The status is also the controller's durable record of its maintenance. */
import { z } from 'zod';
import {
  type COMPUTE_API_VERSION,
  COMPUTE_BACKUP_REPOSITORY,
  COMPUTE_GROUP,
  MAX_SHORT_IDS,
  MAX_UNREADABLE,
} from '../api.ts';
import { conditionSchema } from '../condition.ts';
import type { CustomResource, KindDefinition } from '../custom-resource.ts';
import { count, listByKey, timestamp } from '../primitives.ts';
import { resticId } from './backup-snapshot.ts';
import { stepErrorSchema } from './compute-node-status.ts';
import { dnsName, matching } from './rules.ts';

const name = z.string().max(253);

const specSchema = z.object({
  url: matching(
    '^s3:https?://[^/@?#\\s]+/[-._a-zA-Z0-9][-._/a-zA-Z0-9]*$',
    1024,
    'The URL must have the form s3:https://HOST/BUCKET or s3:https://HOST/BUCKET/PATH, without credentials.',
  ).describe('Location of the restic repository, such as `s3:https://s3.example.com/vms/team`.'),
  secretName: dnsName.describe(
    'A Secret in this namespace with `RESTIC_PASSWORD`, `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. It may also have `AWS_SESSION_TOKEN`, `AWS_DEFAULT_REGION` and `ca.crt`.',
  ),
  workloadIdentity: z
    .boolean()
    .optional()
    .describe(
      'If true, the bucket is reached with the AWS role of the ServiceAccount `holdfast-restic` in this namespace, and the Secret needs only `RESTIC_PASSWORD`.',
    ),
  virtualHostedStyle: z
    .boolean()
    .optional()
    .describe(
      'If true, requests go to `BUCKET.HOST` instead of `HOST/BUCKET`, as some providers require. `url` keeps its form.',
    ),
  readOnly: z
    .boolean()
    .default(false)
    .describe('If true, Holdfast only lists and restores backups, and never writes to the bucket.'),
});

const shortIds = z.array(z.string().max(8)).max(MAX_SHORT_IDS);
const generation = z.int().min(0);
const request = name.optional().describe('Identifies what a user has asked of the task.');

const taskSchema = z.object({
  id: name.describe('Identifies this attempt.'),
  kind: z
    .enum(['List', 'Unlock', 'Prune', 'Verify'])
    .describe('`List`, `Unlock`, `Prune` or `Verify`. Each ends with a listing.'),
  stage: z
    .enum(['Waiting', 'Creating', 'Running', 'Recording'])
    .describe('`Waiting` for other pods, `Creating` its own, `Running`, or `Recording` the result.'),
  isExclusive: z.boolean().describe('True if it locks the repository. New backups wait for it.'),
  removesData: z.boolean().optional().describe('True if it may forget snapshots or prune. New restores wait for it.'),
  since: timestamp.describe('When it began.'),
  generation: generation.describe('The `metadata.generation` that it is for. A change of the spec ends it.'),
  clusterUid: name.optional().describe("UID of the `kube-system` namespace of its pod's cluster."),
  request,
  retentionHash: name.optional().describe('Identifies the schedules and backups that a `Prune` applies retention to.'),
  suspects: shortIds.optional().describe('The snapshots that counted as damaged when a `Verify` began.'),
});

const failureSchema = z.object({
  kind: taskSchema.shape.kind.describe('The kind of the task.'),
  attempts: count.describe('The number of consecutive failures.'),
  at: timestamp.describe('Time of the latest.'),
  reason: name.describe('Machine-readable cause, in CamelCase.'),
  message: z.string().max(4096).describe('Human-readable cause.'),
  request,
});

const staleLockSchema = z.object({
  taskId: name.describe('The `task.id` of that task.'),
  since: timestamp.describe('When it failed.'),
  clusterUid: taskSchema.shape.clusterUid,
});

const statusSchema = z
  .object({
    observedGeneration: z.int().min(-1).optional().describe('The `metadata.generation` that this status reflects.'),
    phase: z
      .enum(['Pending', 'Ready', 'Failed'])
      .optional()
      .describe('`Ready` once all snapshots are listed, and `Failed` while the repository cannot be read.'),
    reason: name.optional().describe('Machine-readable cause of the phase, in CamelCase.'),
    message: z.string().max(4096).optional().describe('Human-readable cause of the phase.'),
    repositoryId: name
      .optional()
      .describe("restic's ID of the repository. With this field, the repository is never initialized again."),
    snapshots: count.optional().describe('The number of backups in the repository.'),
    listedAt: timestamp.optional().describe('When all snapshots were last listed.'),
    listedGeneration: generation.optional().describe('The `metadata.generation` of that listing.'),
    hasMore: z.boolean().optional().describe('True between the pages of a listing.'),
    unreadable: z.array(resticId).max(MAX_UNREADABLE).optional().describe('The snapshots whose record cannot be read.'),
    verifiedAt: timestamp.optional().describe('When all data was last read back.'),
    verifyRequest: name
      .optional()
      .describe('The last value of the annotation `compute.holdfast.dev/verify` that was handled.'),
    damaged: shortIds.optional().describe('Short IDs of the snapshots that the last verification found damaged.'),
    checkedSuspects: shortIds
      .optional()
      .describe('Short IDs of the snapshots that were verified after a report of damage. They start no verification.'),
    prunedAt: timestamp.optional().describe('When unused data was last removed.'),
    retentionHash: name.optional().describe('The `task.retentionHash` of that `Prune`.'),
    hasUnreportedRetention: z
      .boolean()
      .optional()
      .describe('True until the next listing, if a `Prune` that applied retention has ended without a report.'),
    maintenanceDueAt: timestamp.optional().describe('Since when a `Prune` or `Verify` has been due.'),
    staleLock: staleLockSchema.optional().describe('Set while the lock of a failed task may remain.'),
    failures: z.array(failureSchema).max(4).optional().describe('The tasks that are being retried.'),
    task: taskSchema.optional().describe('The listing or maintenance that is under way.'),
    stepError: stepErrorSchema.optional().describe('Why the next step cannot complete.'),
    conditions: listByKey(conditionSchema, 'type')
      .max(8)
      .optional()
      .describe('`Ready`, `Stalled`, `Reconciling`, `Maintained`, `Verified` and `SnapshotsReadable`.'),
  })
  .default({
    observedGeneration: -1,
    phase: 'Pending',
    reason: 'WaitingForController',
    message: 'Waiting for the controller',
  });

export type RepositoryStatus = z.infer<typeof statusSchema>;
export type RepositoryTask = z.infer<typeof taskSchema>;
export type TaskFailure = z.infer<typeof failureSchema>;
export type ComputeBackupRepository = CustomResource<
  typeof COMPUTE_BACKUP_REPOSITORY.kind,
  z.infer<typeof specSchema>,
  RepositoryStatus,
  typeof COMPUTE_API_VERSION
>;

export const computeBackupRepositoryDefinition: KindDefinition = {
  ...COMPUTE_BACKUP_REPOSITORY,
  group: COMPUTE_GROUP,
  description:
    'ComputeBackupRepository is a restic repository on S3-compatible storage. Its snapshots are listed as ComputeNodeBackups. Deleting it keeps the data.',
  // The name is the value of a label.
  maxNameLength: 63,
  spec: specSchema,
  status: statusSchema,
  hasScale: false,
  columns: [
    { name: 'PHASE', type: 'string', jsonPath: '.status.phase' },
    { name: 'REASON', type: 'string', jsonPath: '.status.reason' },
    { name: 'BACKUPS', type: 'integer', jsonPath: '.status.snapshots' },
    { name: 'VERIFIED', type: 'date', jsonPath: '.status.verifiedAt' },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    { name: 'MESSAGE', type: 'string', jsonPath: '.status.message', priority: 1 },
  ],
};
