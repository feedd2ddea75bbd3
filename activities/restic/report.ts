/** Parses the report of a restic pod. Records come from a bucket, so an invalid one must not hide the others. */

import { z } from 'zod';
import { type Listing, RESTIC_REPORT_ANNOTATION, type ResticReport } from '../../core/restic/protocol.ts';
import { truncateText } from '../../core/util/truncate.ts';
import { backupSnapshotSchema, resticId, vmSchema } from '../../crds/compute/backup-snapshot.ts';
import { consistencySchema } from '../../crds/compute/guest-agent.ts';
import { transferProgressSchema } from '../../crds/compute/migration.ts';
import { dnsName } from '../../crds/compute/rules.ts';
import { worldSchema } from '../../crds/compute/world-backup.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { parseAnnotation } from '../parse-annotation.ts';

const reason = z.string().regex(/^\w{1,63}$/);
const message = z.string().transform((text) => truncateText(text, 1024));
const ids = z.array(resticId);

const baseSchema = z.object({
  version: z.int(),
  backup: dnsName.max(63),
  schedule: dnsName.max(63).optional(),
  attempt: z.string().max(253),
  takenAt: z.iso.datetime(),
});

const recordSchema = z.union([
  baseSchema.extend({
    vm: vmSchema,
    files: backupSnapshotSchema.shape.files,
    capture: consistencySchema.optional().catch(undefined),
  }),
  baseSchema.extend({ world: worldSchema }),
]);

const listingSchema = z
  .object({
    repositoryId: resticId,
    total: z.int32().min(0),
    added: z.array(z.object({ id: resticId, record: recordSchema.optional().catch(undefined) })),
    hasMore: z.boolean(),
    unreadable: ids,
    missing: ids,
    forgotten: ids,
    damaged: ids.optional(),
    maintenanceError: z.object({ reason, message }).optional(),
  })
  .transform(
    (listing): Listing => ({
      ...listing,
      added: listing.added.flatMap(({ id, record }) => (record ? { id, record } : [])),
      unreadable: [...listing.unreadable, ...listing.added.flatMap(({ id, record }) => (record ? [] : id))],
    }),
  );

const reportSchema: z.ZodType<ResticReport> = z.object({
  state: z.enum(['waiting', 'staging', 'running', 'succeeded', 'failed']),
  reason: reason.optional(),
  message: message.optional(),
  progress: transferProgressSchema.pick({ diskBytes: true, diskTotalBytes: true }).optional().catch(undefined),
  readerKey: z.string().max(128).optional(),
  hasMetDamage: z.boolean().optional(),
  isStageErased: z.boolean().optional(),
  snapshot: z.object({ id: resticId, record: recordSchema }).optional(),
  kept: z.array(z.string().max(63)).max(16).optional(),
  sealedUserData: z.base64().optional(),
  listing: listingSchema.optional(),
});

export const readResticReport = (pod: Pod): ResticReport | undefined =>
  parseAnnotation(pod, RESTIC_REPORT_ANNOTATION, reportSchema);
