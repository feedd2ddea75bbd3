/** The HookTemplate schema. The kind has no status. */
import { z } from 'zod';
import { API_GROUP, HOOK_TEMPLATE } from './api.ts';
import type { CustomResource, KindDefinition } from './custom-resource.ts';
import { metricListSchema } from './metric.ts';
import { count } from './primitives.ts';

export const hookArgumentSchema = z.object({
  name: z.string().min(1).max(253).describe('Name of the argument, referenced as `{{ args.NAME }}`.'),
  value: z
    .string()
    .max(65_536)
    .optional()
    .describe(
      'Value of the argument. In a HookTemplate it is a default; without one, the workload or a built-in pod ' +
        'argument must supply the value. In a HookRun, a missing value ends the run with phase Error.',
    ),
});

/** Shared with HookRun, which copies the values from its template or hook step. */
export const hookLimitFields = {
  activeDeadlineSeconds: count
    .min(1)
    .optional()
    .describe(
      'Seconds from its start after which an unfinished HookRun ends with phase Error. By default there is no ' +
        'deadline.',
    ),
  ttlSecondsAfterFinished: count
    .optional()
    .describe(
      'Seconds after which a finished HookRun is deleted, once no pod or rollout needs its result. By default ' +
        'it does not expire, but a workload still cleans up its own HookRuns.',
    ),
};

const hookTemplateSpecSchema = z.object({
  args: z
    .array(hookArgumentSchema)
    .max(64)
    .optional()
    .describe(
      'Arguments that the metric providers can reference. Built-in pod arguments, such as `PodName` and ' +
        '`PodIP`, need not be declared.',
    ),
  metrics: metricListSchema,
  policy: z
    .enum(['Parallel', 'Ordered'])
    .optional()
    .describe(
      '`Parallel` (the default) measures all metrics concurrently. `Ordered` starts each metric after the ' +
        'previous one has succeeded.',
    ),
  ...hookLimitFields,
});

export type HookArgument = z.infer<typeof hookArgumentSchema>;
export type HookTemplateSpec = z.infer<typeof hookTemplateSpecSchema>;
export type HookTemplate = CustomResource<typeof HOOK_TEMPLATE.kind, HookTemplateSpec, never>;

export const hookTemplateDefinition: KindDefinition = {
  ...HOOK_TEMPLATE,
  shortNames: ['ht'],
  group: API_GROUP,
  description:
    'HookTemplate defines checks that must succeed before a canary step, pod deletion or in-place update proceeds.',
  spec: hookTemplateSpecSchema,
  hasScale: false,
  columns: [],
};
