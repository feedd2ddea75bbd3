/** What the status of a ComputeNode records about its recovery from a dead node, or its restore in place. */

import { z } from 'zod';
import { count, timestamp } from '../primitives.ts';
import { describedAt } from '../structural.ts';
import { otherPlacementSchema } from './allocation.ts';
import { lineageSchema } from './backup-snapshot.ts';
import { dataDiskFileSchema, MAX_DATA_DISK_FILES, MAX_DATA_DISKS } from './disks.ts';
import { otherBuildSchema } from './rebuild.ts';
import { restoreSchema } from './restore.ts';

const name = z.string().max(253);

const replacedClaimSchema = z.object({
  name: name.describe('The claim that the spec names.'),
  replacement: name.describe('The claim that the VM uses instead.'),
});

const rootCopySchema = z.object({
  id: name.describe('Identifies the restore.'),
  backup: name.describe('Name of the ComputeNodeBackup.'),
  at: timestamp.describe('When the restore began.'),
  lineage: lineageSchema.optional().describe('The history of the disks that it replaced.'),
});

const earlierDisksSchema = z.object({
  placement: otherPlacementSchema.describe(
    'The placement of these disks. It lists only the data disks that were replaced.',
  ),
  replacedAt: timestamp.describe('When these disks were replaced.'),
  replacedBy: name
    .optional()
    .describe('The ID of the restore that can be undone. Absent if these disks come from a restore that was undone.'),
  filesToCarry: z
    .array(name)
    .max(MAX_DATA_DISK_FILES + MAX_DATA_DISKS)
    .optional()
    .describe(
      'The data disks beside that root disk that are yet to be copied to the current one. No guest boots meanwhile.',
    ),
  build: otherBuildSchema.optional().describe('What that root disk was built from.'),
  isOfRebuild: z.boolean().optional().describe('True if a rebuild or its abort has replaced it.'),
  isReleased: z.boolean().optional().describe('True once the VM has released these disks.'),
  restore: describedAt('status.restore', restoreSchema)
    .optional()
    .describe('The restore from a repository that created these disks.'),
  rootCopy: describedAt('status.recovery.rootCopy', rootCopySchema)
    .optional()
    .describe('The restore that created this root disk, if its backup was in a claim.'),
  rootSizeGiB: count.optional().describe('Size of that root disk, rounded up.'),
  dataDiskFiles: z.array(dataDiskFileSchema).max(MAX_DATA_DISK_FILES).optional().describe('The data disks beside it.'),
  boots: count.describe('Number of boots that are recorded with that root disk.'),
});

export const recoverySchema = z.object({
  sequence: count.describe('Increases with each recovery.'),
  cause: z
    .enum(['Restore', 'Undo', 'Rebuild'])
    .optional()
    .describe(
      '`Restore` for a restore in place, `Undo` for `holdfast vm undo-restore`, and `Rebuild` for a rebuild or its abort. Absent for a recovery from a dead node.',
    ),
  target: name.optional().describe('For a rebuild: a hash of the image and user data that it is for.'),
  isChecked: z.boolean().optional().describe('For a rebuild: true once the guest may be shut down.'),
  isAutomatic: z.boolean().optional().describe('True if Holdfast began the recovery, because the node was fenced.'),
  node: name.describe('The node that the VM was on.'),
  backup: name.optional().describe('The ComputeNodeBackup for the disks that are replaced.'),
  phase: z
    .enum(['Pending', 'Placed', 'Cancelled'])
    .describe(
      '`Pending` until the VM has a new placement. `Cancelled` if it stays as it is, as when its node has returned.',
    ),
  message: z.string().max(4096).optional().describe('Why it was cancelled, or which disk a rebuild has chosen.'),
  lastCommandAt: timestamp.describe(
    'Time of the latest command, or 1970 before the first. Earlier commands are not applied again.',
  ),
  previous: otherPlacementSchema
    .optional()
    .describe('The previous placement, kept until its Secret and PodDisruptionBudget are deleted.'),
  previousSource: name.optional().describe('After a rebuild: a hash of the image and user data of `previous`.'),
  isPreviousUnused: z.boolean().optional().describe('True if `previous` was an earlier attempt, which never booted.'),
  powerSequence: count
    .optional()
    .describe('The `power.sequence` that gives the VM a pod again after a restore in place.'),
  earlierBoots: count
    .optional()
    .describe('Number of boots that are not recorded with the current root disk. `bootCount` includes them.'),
  ignoredNodeName: name.optional().describe('`spec.placement.nodeName` has no effect while it has this value.'),
  replacedClaims: z
    .array(replacedClaimSchema)
    .max(32)
    .optional()
    .describe('The PersistentVolumeClaims in the spec that restored claims have replaced.'),
  rootCopy: rootCopySchema.optional().describe('Set if the root disk was restored in place from a backup in a claim.'),
  earlier: earlierDisksSchema.optional().describe('The disks that the VM had before its latest restore in place.'),
});

export type Recovery = z.infer<typeof recoverySchema>;
export type EarlierDisks = z.infer<typeof earlierDisksSchema>;
export type ReplacedVolumeClaim = z.infer<typeof replacedClaimSchema>;
