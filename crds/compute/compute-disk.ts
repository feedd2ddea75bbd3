/** The ComputeDisk schema. All fields are in the spec, so that one write creates a complete object. */
import { z } from 'zod';
import { type COMPUTE_API_VERSION, COMPUTE_DISK, COMPUTE_GROUP } from '../api.ts';
import type { CustomResource, KindDefinition } from '../custom-resource.ts';

const name = z.string().max(253);

const specSchema = z.object({
  state: z
    .enum(['Retained', 'Orphaned', 'Lost'])
    .describe(
      'A `Retained` disk is ready for `spec.root.disk` of a ComputeNode in this namespace. An `Orphaned` one is not. A `Lost` one was on a node that has been deleted.',
    ),
  reason: name
    .optional()
    .describe(
      'Why the disk is orphaned: `UsedByPod`, `HandedOver`, `Incomplete`, `NoOwner` or `NamespaceGone`. Why it is lost: `NodeDeleted`.',
    ),
  message: z
    .string()
    .max(4096)
    .optional()
    .describe('What is wrong and what to do about it, or the earlier names of the disk.'),
  sizeMiB: z
    .int()
    .min(0)
    .optional()
    .describe("The space that it takes on its node, to two digits, or its claim's size."),
  nodeState: z
    .enum(['Cordoned', 'BeingRemoved', 'Deleted'])
    .optional()
    .describe(
      'Set if the only node that has the disk is cordoned, is marked for removal by an autoscaler, or is gone.',
    ),
  drain: z
    .enum(['Moving', 'Blocked', 'Stays'])
    .optional()
    .describe('Set while that node is cordoned or marked. A drain waits unless this is `Stays`.'),
  lostAt: name.optional().describe('When the controller found the disk lost.'),
  lastUsedBy: z
    .object({
      namespace: name.describe('Its namespace. Only VMs of that namespace can use the disk.'),
      name: name.describe('Its name.'),
    })
    .optional()
    .describe('The ComputeNode that last used the disk. Absent if none is recorded.'),
  storage: z.enum(['NodeLocal', 'PersistentVolumeClaim']).describe('The kind of storage.'),
  cluster: name.describe('Name of the ComputeCluster that has the disk, or `local`.'),
  node: name.optional().describe("The node of a node-local disk, or of its claim's local volume."),
  path: name.optional().describe('The directory of a node-local disk on its node.'),
  claimName: name
    .optional()
    .describe("The disk's claim, in that cluster. It is in `holdfast-vm-system` while its namespace is gone."),
});

export type ComputeDiskSpec = z.infer<typeof specSchema>;
export type ComputeDisk = CustomResource<typeof COMPUTE_DISK.kind, ComputeDiskSpec, never, typeof COMPUTE_API_VERSION>;

export const computeDiskDefinition: KindDefinition = {
  ...COMPUTE_DISK,
  group: COMPUTE_GROUP,
  description:
    'ComputeDisk shows a root disk that no ComputeNode holds. The controller writes it. Deleting it erases the disk.',
  spec: specSchema,
  hasScale: false,
  columns: [
    { name: 'STATE', type: 'string', jsonPath: '.spec.state' },
    { name: 'REASON', type: 'string', jsonPath: '.spec.reason' },
    { name: 'LAST_VM', type: 'string', jsonPath: '.spec.lastUsedBy.name' },
    { name: 'STORAGE', type: 'string', jsonPath: '.spec.storage' },
    { name: 'CLUSTER', type: 'string', jsonPath: '.spec.cluster' },
    { name: 'NODE', type: 'string', jsonPath: '.spec.node' },
    { name: 'SIZE_MIB', type: 'integer', jsonPath: '.spec.sizeMiB' },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    { name: 'MESSAGE', type: 'string', jsonPath: '.spec.message', priority: 1 },
  ],
};
