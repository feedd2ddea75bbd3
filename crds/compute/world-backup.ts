/** The parts of a ComputeNodeBackup that concern a game's claim. See docs/guides/world-backups.md. */
import { z } from 'zod';
import { MAX_CLAIM_LABELS } from '../api.ts';
import { hookStepSchema } from '../hook-step.ts';
import { count, timestamp } from '../primitives.ts';
import { dnsName } from './rules.ts';

const name = z.string().max(253);
const message = z.string().max(4096);
const id = z.int().min(0).max(4_294_967_295);

export const serverSchema = z.object({
  workload: z.string().max(320).describe('The kind and name of its workload, such as `Deployment/minecraft`.'),
  pod: name.optional().describe('Name of the pod. Absent if the workload had none.'),
  podUid: name.optional().describe('Its UID.'),
  node: name.optional().describe('Its node.'),
  revision: name.optional().describe('Name of its ControllerRevision or ReplicaSet.'),
  image: z.string().max(1024).optional().describe('The image that wrote to the claim, with its digest if known.'),
  runAsUser: id.describe('The user as which the files are read and restored.'),
  runAsGroup: id.optional().describe('Its group.'),
  fsGroup: id.optional().describe('The group that owns the volume.'),
  supplementalGroups: z.array(id).max(64).optional().describe('Its further groups.'),
});

export const worldSchema = z.object({
  namespace: name.describe('Namespace of the claim.'),
  name: dnsName.describe('Its name.'),
  uuid: name.describe('Identifies the world: the UID of its first claim.'),
  clusterUid: name.optional().describe('UID of the `kube-system` namespace of the cluster that took the backup.'),
  size: z.string().max(64).describe('The size that the claim requests, as a quantity.'),
  storageClassName: name.optional().describe('Its StorageClass.'),
  accessModes: z.array(name).max(4).describe('Its access modes.'),
  labels: z
    .record(z.string().max(317), name)
    .meta({ maxProperties: MAX_CLAIM_LABELS })
    .optional()
    .describe('Its labels.'),
  server: serverSchema.optional().describe('The server that ran on it, or last did.'),
  consistency: z.enum(['Stopped', 'Held', 'Running']).describe('As `status.consistency`, when the copy began.'),
  isAfterStop: z.boolean().optional().describe('True if it has all that this server has saved.'),
});

export const backupHooksSchema = z.object({
  before: hookStepSchema
    .optional()
    .describe('Makes the game save and then stop writing. If it fails, so does the backup.'),
  after: hookStepSchema
    .optional()
    .describe('Undoes `before`. It runs whatever has failed, and is repeated until it succeeds or the game ends.'),
});

export const atStopSchema = z.object({
  when: z.enum(['Before', 'After']).describe('`Before` while the stop waits, or `After` the exit of the game.'),
  server: serverSchema.describe('The server that stops.'),
});

export const stopSchema = z.object({
  user: z.string().min(1).max(512).describe("The author's user name, as `kubectl auth whoami` prints it."),
  reason: z.string().max(1024).optional().describe('Recorded in the audit.'),
  notAfter: timestamp.describe('Nothing is done unless it begins by then, so a copy of the object cannot act again.'),
  hold: z.boolean().optional().describe('If true, the claim stays locked after a success, until `holdfast unlock`.'),
  revisions: z
    .array(name)
    .min(1)
    .max(16)
    .optional()
    .describe(
      'The revisions that a rollback leaves. After a success they cannot start on the claim, and after a failure only they can.',
    ),
});

export const worldRestoreSchema = z.object({
  backup: dnsName.describe("The ComputeNodeBackup whose files replace the claim's."),
  skipBackup: z.boolean().optional().describe('If true, the present files are not backed up first, and are lost.'),
});

export const holdSchema = z.object({
  stage: z.enum(['Before', 'Held', 'After']).describe('`Before` or `After` while that hook runs, and `Held` between.'),
  pod: name.describe('Name of the server.'),
  podUid: name.describe('Its UID.'),
  process: name.describe('Identifies its containers. After a restart, the game is no longer held.'),
  hookRun: name.describe('The latest HookRun.'),
  failures: count.optional().describe('How often `after` has failed.'),
  failedAt: timestamp.optional().describe('Time of the latest failure, until the hook runs again.'),
  message: message.optional().describe('Its cause.'),
});

export const worldRestoreStatusSchema = z.object({
  phase: z
    .enum(['Pending', 'Restoring', 'Completed', 'Failed'])
    .describe('`Pending` while it waits for its turn or for a server.'),
  reason: name.optional().describe('Machine-readable cause of the phase, in CamelCase.'),
  message: message.optional().describe('Human-readable cause of the phase.'),
  snapshot: name.optional().describe("restic's ID of the snapshot that is restored."),
  startedAt: timestamp
    .optional()
    .describe('Start of the latest attempt. From then on the files may be a mix, until the phase is `Completed`.'),
  completedAt: timestamp.optional().describe('When all files were restored and verified.'),
});

export type RecordedServer = z.infer<typeof serverSchema>;
export type RecordedWorld = z.infer<typeof worldSchema>;
export type BackupHold = z.infer<typeof holdSchema>;
export type WorldRestoreStatus = z.infer<typeof worldRestoreStatusSchema>;
