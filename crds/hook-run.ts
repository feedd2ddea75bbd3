/** The HookRun schema. */
import { z } from 'zod';
import { API_GROUP, HOOK_RUN } from './api.ts';
import type { CustomResource, KindDefinition } from './custom-resource.ts';
import { hookPhaseSchema } from './hook-phase.ts';
import { hookArgumentSchema, hookLimitFields } from './hook-template.ts';
import { metricListSchema } from './metric.ts';
import { count, timestamp } from './primitives.ts';

const message = z.string().max(32_768).optional();

/**
 * Unlike in HookTemplate, `policy` is not an enum, as with the BCS operators. A template stored under an older CRD may
 * have any value. Its HookRun must be accepted, so that it can report the invalid policy with phase Error.
 */
const hookRunSpecSchema = z.object({
  args: z
    .array(hookArgumentSchema)
    .max(128)
    .optional()
    .describe('Arguments that the metric providers can reference. Each must have a value.'),
  metrics: metricListSchema,
  policy: z
    .string()
    .max(64)
    .optional()
    .describe(
      '`Parallel` (the default) measures all metrics concurrently. `Ordered` starts each metric after the ' +
        'previous one has succeeded. Any other value ends the run with phase Error.',
    ),
  terminate: z
    .boolean()
    .optional()
    .describe(
      'If true, the run stops without succeeding. Running metrics become Terminated, and those not yet started ' +
        'become Skipped. Defaults to false.',
    ),
  ...hookLimitFields,
});

const measurementSchema = z.object({
  phase: hookPhaseSchema.describe(
    'Successful, Failed, Inconclusive or Error once the measurement has a result. Running while it waits for ' +
      'a Job.',
  ),
  message: message.describe('Details of the result, such as the error.'),
  startedAt: timestamp.optional().describe('Time at which the measurement started.'),
  finishedAt: timestamp.optional().describe('Time at which the measurement finished. Absent while it is running.'),
  resumeAt: timestamp.optional().describe('Time at which a running measurement, such as a Job, is next checked.'),
  unschedulable: z.boolean().optional().describe('True while a pod of the Job has had no node for over two minutes.'),
  exitCode: z.int32().optional().describe('Exit code of an `exec` command, unless it was 0.'),
  value: z
    .string()
    .max(65_536)
    .optional()
    .describe('The measured value, truncated to 1024 characters in the latest measurement and to 64 in earlier ones.'),
});

const metricResultSchema = z.object({
  name: z.string().max(253).describe('Name of the metric in `spec.metrics`.'),
  phase: hookPhaseSchema.describe('Phase of the metric. Every phase except Pending and Running is final.'),
  measurements: z
    .array(measurementSchema)
    .max(64)
    .optional()
    .describe(
      'The latest measurements, oldest first. The run of a canary step, a background hook or a stage of a Release ' +
        'keeps up to 60 for each metric and 240 in all. Other runs keep 10 for each metric.',
    ),
  message: message.describe('Human-readable explanation of the phase.'),
  query: message.describe(
    'Server and query of the last finished `web` or `prometheus` measurement, without credentials or the values of ' +
      'your own arguments.',
  ),
  count: count.optional().describe('Number of finished measurements, excluding errors.'),
  successful: count.optional().describe('Number of Successful measurements.'),
  failed: count.optional().describe('Number of Failed measurements.'),
  inconclusive: count.optional().describe('Number of Inconclusive measurements.'),
  error: count.optional().describe('Number of measurements that ended with Error.'),
  consecutiveError: count.optional().describe('Number of errors since the last measurement with another result.'),
  consecutiveSuccessful: count
    .optional()
    .describe('Number of Successful measurements since the last measurement with another result.'),
});

const hookRunStatusSchema = z.object({
  phase: hookPhaseSchema
    .optional()
    .describe(
      'Phase of the run; only Successful lets a pod operation or canary step proceed. A finished run has the ' +
        'worst phase of its metrics, in the order Failed, Error, Inconclusive, Terminated, Skipped, Successful. ' +
        'An invalid spec or an exceeded deadline results in Error.',
    ),
  message: message.describe('Human-readable explanation of the phase.'),
  startedAt: timestamp.optional().describe('Time at which the run started.'),
  finishedAt: timestamp.optional().describe('Time at which the run reached a final phase.'),
  metric: z
    .string()
    .max(253)
    .optional()
    .describe(
      'Name of the most relevant metric: the first that is Failed, Error or Inconclusive, otherwise the first ' +
        'that has not succeeded, otherwise the last.',
    ),
  value: z
    .string()
    .max(1024)
    .optional()
    .describe('Last measured value of `status.metric`, truncated to 64 characters.'),
  nextMeasurementAt: timestamp.optional().describe('Time of the next measurement. Absent once the run has finished.'),
  metricResults: z
    .array(metricResultSchema)
    .max(64)
    .optional()
    .describe('Phase, counters and recent measurements of each metric.'),
});

export type HookRunSpec = z.infer<typeof hookRunSpecSchema>;
export type Measurement = z.infer<typeof measurementSchema>;
export type MetricResult = z.infer<typeof metricResultSchema>;
export type HookRunStatus = z.infer<typeof hookRunStatusSchema>;
export type HookRun = CustomResource<typeof HOOK_RUN.kind, HookRunSpec, HookRunStatus>;

export const hookRunDefinition: KindDefinition = {
  ...HOOK_RUN,
  shortNames: ['hook'],
  group: API_GROUP,
  description: 'HookRun is one execution of a HookTemplate. Its status holds the measurements and the result.',
  spec: hookRunSpecSchema,
  status: hookRunStatusSchema,
  hasScale: false,
  columns: [
    { name: 'PHASE', type: 'string', jsonPath: '.status.phase', description: 'Phase of the run.' },
    {
      name: 'METRIC',
      type: 'string',
      jsonPath: '.status.metric',
      description: 'The metric that failed or is still running.',
    },
    { name: 'VALUE', type: 'string', jsonPath: '.status.value', description: 'Last measured value of that metric.' },
    {
      name: 'NEXT',
      type: 'string',
      jsonPath: '.status.nextMeasurementAt',
      description: 'Time of the next measurement.',
    },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
  ],
};
