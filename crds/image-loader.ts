/** The ImageLoader schema. It has the field names of the BCS resource, so that existing manifests and health checks work. */
import { z } from 'zod';
import { API_GROUP, IMAGE_LOADER } from './api.ts';
import { conditionSchema } from './condition.ts';
import type { CustomResource, KindDefinition } from './custom-resource.ts';
import { selectedLabels } from './label.ts';
import { count, listByKey, objectName, observedGeneration, timestamp } from './primitives.ts';
import { selectorShape } from './selector.ts';
import { UNOBSERVED_STATUS } from './workload-status.ts';

const nodeNames = z.array(objectName).max(20_000).optional();

const tolerationSchema = z.object({
  key: z.string().max(317).optional().describe('Key of the taint. Empty matches all keys, with `Exists`.'),
  operator: z.string().max(16).optional().describe('`Equal` (the default) or `Exists`.'),
  value: z.string().max(63).optional().describe('Value of the taint, for `Equal`.'),
  effect: z.string().max(16).optional().describe('Effect of the taint. Empty matches all effects.'),
  tolerationSeconds: z.int().optional().describe('How long a `NoExecute` taint is tolerated.'),
});

const specSchema = z.object({
  images: z
    .array(z.string().max(1024).regex(/^\S+$/))
    .min(1)
    .max(64)
    .describe('The images to pull on each node, at most 64.'),
  imagePullSecrets: z
    .array(z.object({ name: z.string().max(253).optional().describe('Name of a Secret in the same namespace.') }))
    .max(64)
    .optional()
    .describe('Registry credentials. Defaults to those of the ServiceAccount.'),
  serviceAccountName: objectName
    .optional()
    .describe('The ServiceAccount whose pull secrets apply if there are no `imagePullSecrets`. Defaults to `default`.'),
  imagePullPolicy: z
    .enum(['Always', 'IfNotPresent', 'Never'])
    .optional()
    .describe('As in a container. Defaults to `Always`.'),
  podSelector: selectorShape
    .optional()
    .describe(
      'Selects the nodes of the matching pods in this namespace. If there are none, `nodeSelector` applies if set.',
    ),
  nodeSelector: z
    .object({
      names: nodeNames.describe('Names of nodes.'),
      matchLabels: selectedLabels.optional().describe('Labels that a node must have, with exactly these values.'),
    })
    .optional()
    .describe('Selects the nodes that match both fields. Without any selector, all nodes are selected.'),
  tolerations: z
    .array(tolerationSchema)
    .max(64)
    .optional()
    .describe(
      'Tolerations of the pull pods. Nodes with any other `NoSchedule` or `NoExecute` taint are left out. `NoSchedule` does not apply to a cordon, or to the node of a pod that `podSelector` matches.',
    ),
  jobTimeout: count.optional().describe('Time limit of one attempt on one node, in seconds. Absent or 0 means 600.'),
  backoffLimit: count.optional().describe('Number of retries on a node before it counts as failed. Defaults to 3.'),
  parallelism: z
    .int32()
    .min(1)
    .max(100)
    .optional()
    .describe('Number of nodes that pull at once, up to 100. Defaults to 10.'),
});

export const activePullSchema = z.object({
  node: objectName.describe('Name of the node.'),
  attempt: count.describe('Number of the attempt, from 1.'),
  startTime: timestamp.describe('Time at which the attempt starts.'),
});

const failedStatusSchema = z.object({
  node: objectName.optional().describe('Name of the node.'),
  name: z.string().max(1024).optional().describe('The image, if the failure concerns a single one.'),
  message: z.string().max(32_768).optional().describe('The error of the last attempt.'),
});

const statusSchema = z.object({
  observedGeneration,
  revision: z.string().max(253).optional().describe('Hash of the spec.'),
  startTime: timestamp.optional().describe('Time at which pulling started for this generation.'),
  completionTime: timestamp.optional().describe('Time at which pulling ended, with or without failures.'),
  desired: z.int32().min(-1).optional().describe('Number of selected nodes that are Ready, or -1 if there are none.'),
  active: count.optional().describe('Number of nodes that are pulling.'),
  completed: count.optional().describe('Number of nodes that have succeeded or failed.'),
  succeeded: count.optional().describe('Number of nodes that have pulled all images.'),
  loadedNodes: nodeNames.describe('The nodes that have pulled all images.'),
  failedNodes: nodeNames.describe('The nodes on which every attempt failed.'),
  activePulls: z.array(activePullSchema).max(100).optional().describe('The nodes that are pulling.'),
  failedStatuses: z.array(failedStatusSchema).max(20_000).optional().describe('The error of each failed node.'),
  conditions: listByKey(conditionSchema, 'type')
    .max(64)
    .optional()
    .describe('The `Ready` condition, and `Stalled` after a failure.'),
});

export type ActivePull = z.infer<typeof activePullSchema>;
export type ImageLoaderSpec = z.infer<typeof specSchema>;
export type ImageLoaderStatus = z.infer<typeof statusSchema>;
export type ImageLoader = CustomResource<typeof IMAGE_LOADER.kind, ImageLoaderSpec, ImageLoaderStatus>;

export const imageLoaderDefinition: KindDefinition = {
  ...IMAGE_LOADER,
  group: API_GROUP,
  description: 'ImageLoader pulls images on a set of nodes ahead of a release, once for each version of its spec.',
  spec: specSchema,
  status: statusSchema.default(UNOBSERVED_STATUS),
  hasScale: false,
  columns: [
    { name: 'DESIRED', type: 'integer', jsonPath: '.status.desired', description: 'Selected nodes.' },
    { name: 'ACTIVE', type: 'integer', jsonPath: '.status.active', description: 'Nodes that are pulling.' },
    {
      name: 'COMPLETED',
      type: 'integer',
      jsonPath: '.status.completed',
      description: 'Nodes that succeeded or failed.',
    },
    { name: 'SUCCEEDED', type: 'integer', jsonPath: '.status.succeeded', description: 'Nodes that have the images.' },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
  ],
};
