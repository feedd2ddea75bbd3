/** The status fields that say what an object waits for and which commands apply. They are the same for every kind. */
import { z } from 'zod';
import { count, timestamp } from './primitives.ts';

const word = z.string().max(64);
const text = z.string().max(4096);
/** Not an enum, so that this CRD accepts the status of a later version that has more commands. */
const verbs = z.array(word).max(16);

const waitSchema = z.object({
  reason: z.string().max(1024).describe('The cause, as one word.'),
  conditions: z.array(word).max(8).describe('Types of the conditions that report this cause.'),
  summary: text.describe('The message of those conditions, without the list of ways to continue.'),
  verbs: verbs.optional().describe('The commands that are suggested to end this wait.'),
  since: timestamp.optional().describe('Time at which the wait began, if pods are blocked.'),
  warning: text.optional().describe('A further problem, which does not cause the wait.'),
});

const commandsSchema = z.object({
  verbs: verbs.describe('The commands to offer. The workflow still rejects one that has nothing to do.'),
  revision: z
    .string()
    .max(253)
    .optional()
    .describe("The open rollout's revision or the Release's version, for a Command's `spec.revision`."),
  step: count.optional().describe("The index of the current step or stage, for a Command's `spec.step`."),
  stage: word.optional().describe("The name of a Release's current stage, for a Command's `spec.stage`."),
});

/** To be spread into a kind's status schema. */
export const waitingFields = {
  waiting: z.array(waitSchema).max(8).optional().describe('What the object waits for, the most urgent cause first.'),
  commands: commandsSchema.optional().describe('The commands that apply now. Absent if none does.'),
};

export type StatusWait = z.infer<typeof waitSchema>;
export type StatusCommands = z.infer<typeof commandsSchema>;
