/** What the status of a ComputeNode records about a restore from a repository. */
import { z } from 'zod';
import { count, timestamp } from '../primitives.ts';
import { backupSnapshotSchema, lineageSchema, vmSchema } from './backup-snapshot.ts';
import { MAX_DATA_DISKS } from './disks.ts';

const name = z.string().max(253);

const diskSchema = z.object({
  dataDisk: name.optional().describe('Name of the data disk. Absent for the root disk.'),
  volume: name.describe('Its claim, or its directory on the node.'),
  isBesideRoot: z.boolean().optional().describe('True for a data disk in the volume of the root disk.'),
  isKept: z.boolean().optional().describe('True if the volume keeps the data that it had.'),
});

const disks = z.array(diskSchema).max(MAX_DATA_DISKS + 1);

const taskSchema = z.object({
  id: name.describe('Identifies this attempt.'),
  disks: disks.optional().describe('The disks that it restores. Absent if it fetches the user data.'),
});

const failureSchema = z.object({
  attempts: count.describe('The number of consecutive failures.'),
  at: timestamp.describe('Time of the latest one.'),
  reason: name.describe('Its cause, in CamelCase.'),
  message: z.string().max(4096).describe('Human-readable form of `reason`.'),
});

export const restoreSchema = z.object({
  id: name.describe('Identifies the restore across its attempts.'),
  backup: name.describe('Name of the ComputeNodeBackup.'),
  repository: name.describe('Name of its ComputeBackupRepository.'),
  snapshot: name.describe("restic's ID of its snapshot."),
  takenAt: backupSnapshotSchema.shape.takenAt,
  source: vmSchema
    .pick({ namespace: true, name: true, uuid: true, hasUserData: true, addresses: true })
    .describe('The VM that was backed up.'),
  files: backupSnapshotSchema.shape.files,
  lineage: lineageSchema.optional().describe('The history of the disks up to that backup, newest first.'),
  userDataFor: name.optional().describe('The instance ID whose Secret has the user data.'),
  task: taskSchema.optional().describe('What the restic pod is doing.'),
  failure: failureSchema.optional().describe('Why the restore is retried.'),
  disks: disks.optional().describe('The disks whose restore has finished.'),
  completedAt: timestamp
    .optional()
    .describe('When the restore of all disks finished. The guest does not boot before that.'),
});

export type Restore = z.infer<typeof restoreSchema>;
export type RestoredDisk = z.infer<typeof diskSchema>;
