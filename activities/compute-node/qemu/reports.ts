/** Parses the annotations that the agents write. An invalid one counts as absent. */

import { z } from 'zod';
import { AGENT_OUTDATED, isOutdated } from '../../../core/compute-node/agent-protocol.ts';
import { parseDiskOwner } from '../../../core/compute-node/disk-owner.ts';
import type { VolumeRecord } from '../../../core/compute-node/disks/retained-volume.ts';
import { FREEZE_STATES } from '../../../core/compute-node/freeze.ts';
import {
  AGENT_CONTAINER,
  DISK_OWNER_ANNOTATION,
  NODE_REPORT_ANNOTATION,
  POWER_STATUS_ANNOTATION,
  VM_CONTAINER,
  VOLUME_RECORD_ANNOTATION,
} from '../../../core/compute-node/names.ts';
import { type FailedNodeAgent, MAX_FAILURE_LENGTH, nodeAgentFailure } from '../../../core/compute-node/node-failure.ts';
import { isUuid } from '../../../core/compute-node/pod/layout.ts';
import { ownVmPod } from '../../../core/compute-node/pod/own-pod.ts';
import {
  AGENT_STATES,
  type DiskOwner,
  type NodeReport,
  type NodeRuntime,
  type PowerStatus,
  REMNANTS,
} from '../../../core/compute-node/protocol.ts';
import { MAX_DETAILS_LENGTH, TRANSFER_STATES } from '../../../core/compute-node/transfer.ts';
import { imageOf } from '../../../core/pods/container-problems.ts';
import { isReady, isTerminating } from '../../../core/pods/predicates.ts';
import { truncateText } from '../../../core/util/truncate.ts';
import { dataDiskFileSchema, MAX_DATA_DISK_FILES } from '../../../crds/compute/disks.ts';
import { consistencySchema, guestAddressesSchema, sshKeysStatusSchema } from '../../../crds/compute/guest-agent.ts';
import { transferProgressSchema } from '../../../crds/compute/migration.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { parseAnnotation } from '../../parse-annotation.ts';

/** Leaves room to count up within the int32 fields of the status. */
const count = z
  .int()
  .min(0)
  .max(2 ** 30);

const reason = z.string().regex(/^\w{1,63}$/);
const shortText = z.string().transform((text) => truncateText(text, 1024));

const transferSchema = z.object({
  id: z.string().refine(isUuid),
  state: z.enum(TRANSFER_STATES),
  reason: reason.optional(),
  message: shortText.optional(),
  details: z.string().max(MAX_DETAILS_LENGTH).optional(),
  targetKey: z.string().max(253).optional(),
  progress: transferProgressSchema.optional().catch(undefined),
  awaitsReboot: z.boolean().optional(),
  isChecking: z.boolean().optional(),
  checksum: z.hash('sha256').optional(),
  capture: consistencySchema.optional().catch(undefined),
});

const snapshotSchema = transferSchema
  .omit({ progress: true, awaitsReboot: true, isChecking: true, checksum: true, capture: true })
  .extend({ state: z.enum(['preparing', 'exported', 'failed']), pauseMs: count.optional() });

const cdromSchema = z.object({
  isInserted: z.boolean().optional(),
  isAwaited: z.boolean().optional(),
  awaitedUntil: z.iso.datetime().optional(),
  failure: z.object({ reason, message: shortText }).optional(),
});

/** An agent without a number is outdated, but its guest and its disks must still be read. */
const protocol = count.default(0);

const powerStatusSchema: z.ZodType<PowerStatus> = z.object({
  protocol,
  state: z.enum(AGENT_STATES),
  reason: reason.optional(),
  message: z.string().optional(),
  since: z.iso.datetime(),
  sequence: count,
  restart: z.object({ sequence: count, result: z.enum(['Completed', 'GuestIgnored']) }).optional(),
  bootCount: count,
  crashCount: count,
  lastInterruption: z.object({ time: z.iso.datetime(), reason, message: shortText }).optional(),
  configDriveSha256: z.hash('sha256').optional(),
  rootSizeGiB: count.optional(),
  neededGiB: count.max(65_536).optional().catch(undefined),
  growthError: z.string().optional(),
  dataDiskGrowthError: shortText.optional(),
  dataDiskAwaitingBoot: shortText.optional(),
  dataDiskFiles: z
    .array(
      dataDiskFileSchema.extend({
        name: z.string().regex(/^[a-z0-9-]{1,20}$/),
        sizeGiB: z.int().min(0).max(65_536).catch(0),
      }),
    )
    .transform((files) => files.slice(0, MAX_DATA_DISK_FILES))
    .optional(),
  firmware: z.enum(['BIOS', 'UEFI']).optional(),
  liveBlocker: z.object({ reason, message: shortText }).optional(),
  transfer: transferSchema.optional(),
  snapshot: snapshotSchema.optional(),
  canProbe: z.boolean().optional(),
  lastFreeze: z
    .object({ startedAt: z.iso.datetime({ precision: 0 }), bootCount: count, state: z.enum(FREEZE_STATES) })
    .optional()
    .catch(undefined),
  guestAddresses: guestAddressesSchema.optional().catch(undefined),
  sshKeys: sshKeysStatusSchema
    .pick({ users: true })
    .extend({ revision: count, reason: reason.optional(), message: shortText.optional() })
    .optional()
    .catch(undefined),
  cdrom: cdromSchema.optional(),
  isFromCd: z.boolean().optional(),
  isRootIso: z.boolean().optional(),
});

/** The owner's fields end up in other objects. An invalid owner counts as absent, so that the node stays usable. */
function readOwner(value: unknown): DiskOwner | undefined {
  try {
    return parseDiskOwner(value);
  } catch {
    return undefined;
  }
}

const ownerSchema = z.unknown().transform(readOwner);
const localDiskSchema = z.object({
  id: z.string().refine(isUuid),
  owner: ownerSchema.optional(),
  sizeMiB: count.optional().catch(undefined),
  remnant: z.enum(REMNANTS).optional().catch('Incomplete'),
});

const cpuSupportSchema = z.object({
  present: z.string(),
  absent: z.string(),
  models: z.record(z.string(), z.string().regex(/^[0-9a-f]{1,256}$/)),
});

const nodeReportSchema: z.ZodType<NodeReport> = z.object({
  protocol,
  accelerator: z.enum(['kvm', 'tcg']),
  numaNodes: z.array(z.object({ id: count, cpus: z.array(count), memoryMiB: count })),
  cpuVendor: z.string().max(128).optional(),
  cpuFingerprint: z.string().max(128).optional(),
  cpuSupport: cpuSupportSchema.optional().catch(undefined),
  bridgeError: z
    .string()
    .transform((text) => truncateText(text, MAX_FAILURE_LENGTH))
    .optional(),
  disks: z.array(localDiskSchema).default([]),
  isShortOfSpace: z.boolean().optional(),
});

export const readVolumeClaimOwner = (claim: KubernetesObject): DiskOwner | undefined =>
  parseAnnotation(claim, DISK_OWNER_ANNOTATION, ownerSchema);

const volumeRecordSchema = z.object({
  claimName: z.string(),
  instanceId: z.string(),
  owner: z.unknown().transform(parseDiskOwner),
  namespaceUid: z.string().optional(),
});

export const readVolumeRecord = (volume: KubernetesObject): VolumeRecord | undefined =>
  parseAnnotation(volume, VOLUME_RECORD_ANNOTATION, volumeRecordSchema);

export const readPowerStatus = (pod: Pod): PowerStatus | undefined =>
  parseAnnotation(pod, POWER_STATUS_ANNOTATION, powerStatusSchema);

const readNodeReport = (pod: Pod): NodeReport | undefined =>
  parseAnnotation(pod, NODE_REPORT_ANNOTATION, nodeReportSchema);

/** Undefined unless the node agent's pod is ready, which proves that both images work on its node. */
const readReadyReport = (pod: Pod): NodeReport | undefined =>
  isTerminating(pod) || !isReady(ownVmPod(pod)) ? undefined : readNodeReport(pod);

export function readNodeRuntime(pod: Pod): NodeRuntime | undefined {
  const report = readReadyReport(pod);
  if (report === undefined || isOutdated(report.protocol)) return undefined;
  const [agentImage, vmImage] = [imageOf(pod, AGENT_CONTAINER), imageOf(pod, VM_CONTAINER)];
  if (agentImage === undefined || vmImage === undefined) return undefined;
  return { ...report, agentImage, vmImage, imagePullSecrets: pullSecretsOf(pod) };
}

export const readReportedDisks = (pod: Pod): NodeReport['disks'] | undefined => readNodeReport(pod)?.disks;

export function readFailedNodeAgent(pod: Pod): FailedNodeAgent | undefined {
  const report = readReadyReport(pod);
  const isTooOld = report !== undefined && isOutdated(report.protocol);
  const [message, vmImage] = [isTooOld ? AGENT_OUTDATED.message : nodeAgentFailure(pod), imageOf(pod, VM_CONTAINER)];
  if (message === undefined || vmImage === undefined) return undefined;
  return { message, isOutdated: isTooOld, vmImage, imagePullSecrets: pullSecretsOf(pod) };
}

const pullSecretsOf = ({ spec }: Pod): string[] =>
  ((spec.imagePullSecrets ?? []) as { name: string }[]).map(({ name }) => name);
