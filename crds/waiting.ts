/** The status fields that say what an object waits for and which commands apply. They are the same for every kind. */
import { z } from 'zod';
import { count, timestamp } from './primitives.ts';

const word = z.string().max(64);
const text = z.string().max(4096);
/** Not an enum, so that this CRD accepts the status of a later version that has more commands. */
const verbs = z.array(word).max(16);

const waitSchema = z.object({
  reason: z.string().max(1024).describe('The cause, as one word.'),
  conditions: z
    .array(word)
    .max(8)
    .describe('Types of the conditions that report this cause. Empty if all report more urgent ones.'),
  summary: text.describe('The message of those conditions, without the list of ways to continue.'),
  verbs: verbs.optional().describe('The commands that are suggested to end this wait.'),
  since: timestamp.optional().describe('Time at which the wait began, if pods are blocked.'),
  warning: text.optional().describe('A further problem, which does not cause the wait.'),
});

const podWaitSchema = waitSchema.extend({
  pod: z.string().max(253).optional().describe('The pod that is waited for. Of several, the first.'),
  waitsForPlayers: z.boolean().optional().describe('True if that pod waits for its players, and not for a hook.'),
  forceCommands: z
    .array(text)
    .max(4)
    .optional()
    .describe('The commands that end a wait for players and cut them off, in order.'),
  abortedReplicas: count.optional().describe('With `RolloutAborted`: how many pods still run the aborted revision.'),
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

const listOf = <T extends z.ZodType>(wait: T): z.ZodOptional<z.ZodArray<T>> =>
  z.array(wait).max(8).optional().describe('What the object waits for, the most urgent cause first.');

/** To be spread into a kind's status schema. */
export const waitingFields = {
  waiting: listOf(waitSchema),
  commands: commandsSchema.optional().describe('The commands that apply now. Absent if none does.'),
};

/** For a game workload, whose waits can be about a pod. */
export const podWaitingFields = { ...waitingFields, waiting: listOf(podWaitSchema) };

export type StatusWait = z.infer<typeof podWaitSchema>;
export type StatusCommands = z.infer<typeof commandsSchema>;
