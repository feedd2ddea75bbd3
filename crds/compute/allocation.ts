/** What the status of a ComputeNode records about the resources and disks that it holds on a node. */

import { z } from 'zod';
import { count, timestamp } from '../primitives.ts';
import { describedAt } from '../structural.ts';
import { acceptedCardSchema, MAX_ALLOWED_MACS, MAX_EXTRA_CARDS } from './cards.ts';
import { diskBusSchema, MAX_DATA_DISKS } from './disks.ts';
import { guestOSSchema, NETWORK_MODES, networkModelSchema, resourcesSchema } from './machine.ts';
import { acceptedProbeSchema } from './readiness-probe.ts';

const name = z.string().max(253);

const attachedDiskSchema = z.object({
  name: name.describe('The serial number of the disk.'),
  claimName: name.optional().describe('Name of its PersistentVolumeClaim. Absent for a file beside the root disk.'),
  volumeMode: z.enum(['Filesystem', 'Block']).describe('The volume mode of the claim.'),
  sizeMiB: count
    .optional()
    .describe('The room for a disk file when the claim was attached. A new file gets this size.'),
  isShared: z.boolean().optional().describe('True if the claim is ReadWriteMany, which allows a live migration.'),
});

const insertedCdromSchema = z.object({
  containerDisk: z.string().max(512).optional().describe('The image with the ISO file.'),
  pullSecretName: name.optional().describe('Its pull Secret.'),
  sha256: z.string().max(64).optional().describe('The checksum of the ISO file when the VM was placed.'),
  bootFirst: z.boolean().optional().describe('True if the VM boots from the CD.'),
});

const machineSchema = resourcesSchema.extend({
  networkMode: z.enum(NETWORK_MODES).optional().describe('The network mode.'),
  networkModel: networkModelSchema.optional().describe('The network card. Absent for `Virtio`.'),
  allowedMACs: z.array(name).max(MAX_ALLOWED_MACS).optional().describe('Those of the first card.'),
  extraCards: z.array(acceptedCardSchema).max(MAX_EXTRA_CARDS).optional().describe('The extra cards.'),
  diskBus: diskBusSchema.optional().describe('The bus of the disks. Absent for `Virtio`.'),
  guestOS: guestOSSchema.optional().describe('The system that the hardware is for. Absent for `Linux`.'),
  cpuModel: name.optional().describe('The CPU model.'),
  dataDisks: z.array(attachedDiskSchema).max(MAX_DATA_DISKS).optional().describe('The data disks.'),
  cdrom: insertedCdromSchema.optional().describe('The CD.'),
  readinessProbe: acceptedProbeSchema.optional().describe('The readiness probe of the guest.'),
});

export const allocationSchema = z.object({
  cluster: name.describe('Name of the ComputeCluster, or `local`.'),
  clusterUid: name.describe("UID of that cluster's `kube-system` namespace."),
  node: name.describe('Name of the node.'),
  numaNode: count.optional().describe('ID of the NUMA node that the VM is bound to, if any.'),
  pinnedCPUs: z.array(count).max(255).optional().describe('The host CPU of each vCPU, with `pinCPUs`.'),
  cpuMillis: count.describe('Reserved host CPU in millicores, after overcommit.'),
  memoryMiB: count.describe('Reserved memory in MiB, including the overhead.'),
  isDiskOnly: z
    .boolean()
    .optional()
    .describe(
      'True if a drain has moved only the disk of a stopped VM. It gets its memory and CPUs back when it is started.',
    ),
  machine: machineSchema.optional().describe('The parts of the spec that need a new pod, as they were accepted.'),
  diskId: name.optional().describe('The directory of the root disk, if that is an existing node-local disk.'),
  claimName: name.optional().describe('The claim of the root disk, if that is an existing claim.'),
});

export const placementSchema = allocationSchema.extend({
  instanceId: name.describe('Identifies the disk and the objects that belong to this placement.'),
  adoptedBy: name
    .optional()
    .describe('After a migration without a copy: the instance ID under which the VM first used its claim.'),
  owner: name
    .optional()
    .describe('`namespace/name` of the ComputeNode. A copy under another name may not use its node-local disk.'),
  state: z
    .enum(['Reserved', 'Bound', 'Releasing'])
    .describe(
      '`Reserved` until a pod is scheduled, then `Bound`. `Releasing` if no pod could be scheduled, or the VM needs other storage for its first disk.',
    ),
  placedAt: timestamp.describe('Time of the decision.'),
});

/** For each further field of the status that has one of these. */
export const otherAllocationSchema = describedAt('status.placement', allocationSchema);
export const otherPlacementSchema = describedAt('status.placement', placementSchema);

export type Allocation = z.infer<typeof allocationSchema>;
export type Placement = z.infer<typeof placementSchema>;
export type Machine = z.infer<typeof machineSchema>;
export type AttachedDisk = z.infer<typeof attachedDiskSchema>;
