/** What a ComputeNodeBackup shows of its restic snapshot. */

import { z } from 'zod';
import { MAX_LINEAGE } from '../api.ts';
import { timestamp } from '../primitives.ts';
import { addressListSchema } from './cards.ts';
import { MAX_DATA_DISKS } from './disks.ts';
import { dnsName, matching } from './rules.ts';
import { worldSchema } from './world-backup.ts';

const name = z.string().max(253);

export const resticId = matching('^[0-9a-f]{64}$', 64, 'The ID must be 64 lower case hexadecimal digits.');

export const MAX_MANIFEST_LENGTH = 131_072;

const claimSchema = z.object({
  name: name.describe('Name of the claim.'),
  dataDisk: name.optional().describe('Name of the data disk in it. Absent for the root disk.'),
  sizeBytes: z.int().min(0).describe('Its size.'),
  storageClassName: name.optional().describe('Its StorageClass.'),
  volumeMode: z.enum(['Filesystem', 'Block']).describe('Its volume mode.'),
  accessModes: z.array(name).max(4).describe('Its access modes.'),
});

const periodSchema = z.object({
  id: name
    .optional()
    .describe(
      "Identifies the period: the VM's UID, or the ID of the restore that began it. If absent, backups are matched to the period by their time.",
    ),
  since: timestamp.optional().describe('When the period began. Absent if no earlier VM had this UUID.'),
  until: timestamp.optional().describe('The `takenAt` of the backup from which the next period was restored.'),
});

export const lineageSchema = z.array(periodSchema).max(MAX_LINEAGE);

export const vmSchema = z.object({
  namespace: name.describe('Namespace of the ComputeNode.'),
  name: dnsName.describe('Its name.'),
  uuid: name.describe('Its UUID.'),
  mac: name.describe('Its MAC address.'),
  addresses: addressListSchema.optional().describe('Its `status.root.current.addresses`.'),
  manifest: z.string().max(MAX_MANIFEST_LENGTH).describe('Its `labels` and `spec`, as JSON.'),
  claims: z
    .array(claimSchema)
    .max(MAX_DATA_DISKS + 1)
    .describe('The claims of the disks in the backup.'),
  dataDiskFiles: z
    .array(name)
    .max(MAX_DATA_DISKS)
    .optional()
    .describe('The names of the data disks in the backup that were files beside the root disk.'),
  skippedDataDisks: z
    .array(name)
    .max(MAX_DATA_DISKS)
    .optional()
    .describe('The names of its data disks that the backup does not have.'),
  hasUserData: z.boolean().describe('True if the snapshot has its user data.'),
  clusterUid: name
    .optional()
    .describe(
      'UID of the `kube-system` namespace of the cluster whose controller took the backup. If absent, the schedule of any cluster can delete the backup.',
    ),
  lineage: lineageSchema
    .optional()
    .describe(
      "The history of its disks, newest first. Each restore begins a period. If absent, a recovery uses `takenAt` to tell whether a VM's disks descend from this backup.",
    ),
});

const fileSchema = z.object({
  name: name.describe('Name of the file in the snapshot.'),
  virtualBytes: z.int().min(0).describe('The size that the guest sees.'),
});

export const backupSnapshotSchema = z.object({
  id: resticId.describe("restic's ID of the snapshot."),
  takenAt: timestamp.describe('The point in time at which all disks were captured, or the copy of a claim began.'),
  vm: vmSchema.optional().describe('What is needed to create the VM again. Absent for a claim.'),
  world: worldSchema.optional().describe('The claim, and the server that ran on it. Absent for a VM.'),
  files: z
    .array(fileSchema)
    .max(MAX_DATA_DISKS + 2)
    .describe('The disks and the UEFI variables.'),
  problem: z.enum(['Damaged', 'SnapshotMissing']).optional().describe('Why the snapshot cannot be restored.'),
});

export type BackupSnapshotStatus = z.infer<typeof backupSnapshotSchema>;
export type VmSnapshotStatus = BackupSnapshotStatus & { vm: RecordedVm };
export type DiskPeriod = z.infer<typeof periodSchema>;
export type RecordedVm = z.infer<typeof vmSchema>;
export type RecordedVolumeClaim = z.infer<typeof claimSchema>;
