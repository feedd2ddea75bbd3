/** What has happened to the canary steps in a rollout's current attempt. Readers of the status need no access to Temporal. */
import { z } from 'zod';
import { count, timestamp } from './primitives.ts';

const stepEvent = z.object({
  step: count.describe('Index of the step.'),
  event: z
    .string()
    .max(64)
    .describe('`ended` if the rollout went on to the next step. Otherwise the verb of a command.'),
  time: timestamp.describe('Time of the event.'),
  by: z.string().max(1024).optional().describe('Who sent the command. Only the Command in `commandUid` proves it.'),
  commandUid: z.string().max(1024).optional().describe('UID of the Command that carried it.'),
  afterFailure: z.boolean().optional().describe('True if a hook had failed, or a canary pod had crashed.'),
});

export const stepEvents = z
  .array(stepEvent)
  .max(64)
  .optional()
  .describe(
    "The latest events of the open rollout's steps, oldest first. A step that starts again loses its own, except the skip of a failure.",
  );

export type StepEvent = z.infer<typeof stepEvent>;
