/**
 * The pod template schema. Only the fields that Holdfast reads are typed. The rest are preserved, so that pod fields of
 * newer clusters are never pruned. The controller validates the full template with a server-side dry run.
 */
import { z } from 'zod';
import type { PodTemplateSpec } from './kubernetes.ts';
import { labelMap } from './label.ts';
import { listByKey } from './primitives.ts';

const templateMetadata = z.looseObject({
  labels: labelMap.optional().describe('Labels of the pods.'),
  annotations: z
    .record(z.string(), z.string().max(262_144))
    .meta({ maxProperties: 4096 })
    .optional()
    .describe('Annotations of the pods.'),
});

const container = z.looseObject({
  name: z.string().min(1).max(63).describe('Name of the container. Must be unique in the pod.'),
  image: z.string().min(1).max(4096).describe('Container image reference.'),
});

const podSpec = z.looseObject({
  containers: listByKey(container, 'name')
    .min(1)
    .max(128)
    .describe('Containers of the pod; at least one is required. All standard container fields are accepted.'),
});

/** Typed as `PodTemplateSpec`, because pods are built from it. */
export const podTemplateSchema = z.looseObject({
  metadata: templateMetadata.optional().describe('Metadata of the pods.'),
  spec: podSpec.describe('A standard PodSpec. Fields that are not listed here are preserved.'),
}) as unknown as z.ZodType<PodTemplateSpec, PodTemplateSpec>;
