/** The ComputeCluster schema. */
import { z } from 'zod';
import { type COMPUTE_API_VERSION, COMPUTE_CLUSTER, COMPUTE_GROUP } from '../api.ts';
import { conditionSchema } from '../condition.ts';
import type { CustomResource, KindDefinition } from '../custom-resource.ts';
import { labelKey, labelValue } from '../label.ts';
import { count, dnsLabel, listByKey } from '../primitives.ts';
import { dnsName, secretKey } from './rules.ts';

const secretRefSchema = z.object({
  namespace: dnsLabel.describe('Namespace of the Secret.'),
  name: dnsName.describe('Name of the Secret.'),
  key: secretKey.default('kubeconfig').describe('Key in the Secret.'),
});

const taintSchema = z.object({
  key: labelKey.describe('Key of the taint.'),
  value: labelValue.optional().describe('Value of the taint.'),
});

const specSchema = z.object({
  availabilityZone: dnsName.describe('The zone that the cluster belongs to.'),
  kubeconfigSecretRef: secretRefSchema
    .optional()
    .describe(
      "A kubeconfig with inline credentials: no exec plugin and no file path. Defaults to the controller's own cluster.",
    ),
  cordoned: z.boolean().default(false).describe('If true, no new VM is placed here. Existing VMs are not affected.'),
  taints: z
    .array(taintSchema)
    .max(16)
    .optional()
    .describe('Only VMs that tolerate every taint are placed here. Existing VMs are not affected.'),
  weight: z.int32().min(0).max(100).default(50).describe("Added to the cluster's placement score."),
});

const statusSchema = z.object({
  observedGeneration: z.int().min(0).optional().describe('The `metadata.generation` that this status reflects.'),
  nodes: count.optional().describe('Number of nodes whose node agent has reported.'),
  computeNodes: count.optional().describe('Number of VMs placed here.'),
  conditions: listByKey(conditionSchema, 'type')
    .max(8)
    .optional()
    .describe('`Ready` is True if the cluster is reachable and has nodes for VMs.'),
});

export type ComputeClusterSpec = z.infer<typeof specSchema>;
export type ComputeClusterStatus = z.infer<typeof statusSchema>;
export type ComputeCluster = CustomResource<
  typeof COMPUTE_CLUSTER.kind,
  ComputeClusterSpec,
  ComputeClusterStatus,
  typeof COMPUTE_API_VERSION
>;

export const computeClusterDefinition: KindDefinition = {
  ...COMPUTE_CLUSTER,
  group: COMPUTE_GROUP,
  scope: 'Cluster',
  description:
    "ComputeCluster is a cluster that runs ComputeNodes. If there is none, they run in the controller's own cluster.",
  spec: specSchema,
  status: statusSchema,
  hasScale: false,
  columns: [
    { name: 'ZONE', type: 'string', jsonPath: '.spec.availabilityZone' },
    { name: 'STATUS', type: 'string', jsonPath: '.status.conditions[?(@.type=="Ready")].reason' },
    { name: 'CORDONED', type: 'boolean', jsonPath: '.spec.cordoned' },
    { name: 'NODES', type: 'integer', jsonPath: '.status.nodes' },
    { name: 'VMS', type: 'integer', jsonPath: '.status.computeNodes' },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
  ],
};
