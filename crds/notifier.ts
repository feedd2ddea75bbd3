/** The Notifier schema. A Notifier sends a message when something in its namespace pauses, fails, aborts or completes. */
import { z } from 'zod';
import { type HOLDFAST_API_VERSION, HOLDFAST_GROUP, NOTIFIER } from './api.ts';
import { conditionSchema } from './condition.ts';
import type { CustomResource, KindDefinition } from './custom-resource.ts';
import { hostAndPort, listByKey, objectName, observedGeneration, timestamp } from './primitives.ts';
import { objectSelectorSchema } from './selector.ts';
import { UNOBSERVED_STATUS } from './workload-status.ts';

const eventSchema = z.enum(['Paused', 'Failed', 'Aborted', 'Completed', 'Countdown', 'Started', 'StagePassed']);

const specSchema = z.object({
  format: z
    .enum(['Slack', 'Discord', 'CloudEvents'])
    .describe('`Slack` or `Discord` for a webhook of theirs, or `CloudEvents` for version 1.0 in structured mode.'),
  secretName: objectName.describe(
    'A Secret in the same namespace. Its key `url` has the URL, and the optional key `authorization` the value of that header.',
  ),
  host: hostAndPort
    .optional()
    .describe(
      "The only host that the Secret's URL may have, with its port unless that is the scheme's default. Defaults to `hooks.slack.com` for Slack and `discord.com` for Discord. CloudEvents needs it.",
    ),
  clusterName: z
    .string()
    .max(63)
    .regex(/^[A-Za-z0-9][-A-Za-z0-9_.]*$/)
    .optional()
    .describe(
      'The name of this cluster in each message. Defaults to `cluster-` and the first 8 characters of the UID of the namespace `kube-system`.',
    ),
  events: z
    .array(eventSchema)
    .min(1)
    .max(eventSchema.options.length)
    .optional()
    .describe(
      'What to send. Defaults to `Paused`, `Failed`, `Aborted`, `Completed` and `Countdown`. A Release also has `Started` and `StagePassed`.',
    ),
  selector: objectSelectorSchema
    .optional()
    .describe(
      'Selects objects by their own labels. A backup in a repository also has those of its VM and its schedule. Defaults to the whole namespace.',
    ),
});

const attemptSchema = z.object({
  time: timestamp.describe('Time at which the attempt ended.'),
  result: z.enum(['Delivered', 'Retrying', 'Failed']).describe('`Delivered`, `Retrying`, or `Failed` if given up.'),
  message: z.string().max(1024).describe('What the message was about, and why it was not delivered.'),
  workflowId: z.string().max(255).describe('The workflow that sends the message.'),
});

const statusSchema = z.object({
  observedGeneration,
  conditions: listByKey(conditionSchema, 'type')
    .max(64)
    .optional()
    .describe('The `Ready` condition, which is True if the Secret has a URL that may be called.'),
  lastAttempt: attemptSchema.optional().describe('The latest attempt to deliver a message.'),
  lastFailure: attemptSchema.optional().describe('The last attempt of the latest message that was given up.'),
  handledUntil: timestamp.optional().describe('Earlier events have been handled, so a new leader skips them.'),
});

export type NotifierEvent = z.infer<typeof eventSchema>;
export type DeliveryAttempt = z.infer<typeof attemptSchema>;
export type NotifierSpec = z.infer<typeof specSchema>;
export type NotifierStatus = z.infer<typeof statusSchema>;
export type Notifier = CustomResource<typeof NOTIFIER.kind, NotifierSpec, NotifierStatus, typeof HOLDFAST_API_VERSION>;

const READY = '.status.conditions[?(@.type=="Ready")]';

export const notifierDefinition: KindDefinition = {
  ...NOTIFIER,
  group: HOLDFAST_GROUP,
  // The name is part of workflow IDs.
  maxNameLength: 63,
  description:
    'Notifier sends a Slack, Discord or CloudEvents message when a rollout, a Release or a VM in its namespace pauses, fails, is aborted or completes.',
  spec: specSchema,
  status: statusSchema.default(UNOBSERVED_STATUS),
  hasScale: false,
  columns: [
    { name: 'FORMAT', type: 'string', jsonPath: '.spec.format' },
    { name: 'READY', type: 'string', jsonPath: `${READY}.status` },
    { name: 'REASON', type: 'string', jsonPath: `${READY}.reason` },
    { name: 'LAST_ATTEMPT', type: 'string', jsonPath: '.status.lastAttempt.result' },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    { name: 'MESSAGE', type: 'string', jsonPath: `${READY}.message`, priority: 1 },
  ],
};
