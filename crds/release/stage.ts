/** One stage of a Release: which members it has, how fast and when they are updated, and what is checked afterwards. */
import { z } from 'zod';
import { hookStepSchema } from '../hook-step.ts';
import type { IntOrString } from '../kubernetes.ts';
import { count, dnsLabel, intOrCappedPercentInList, secondsOrDuration } from '../primitives.ts';
import { stageSelectorSchema } from '../selector.ts';
import { MAX_CLUSTERS, WEEKDAYS } from './constants.ts';

const MINUTES_PER_WEEK = 7 * 24 * 60;

const windowSchema = z.object({
  days: z
    .array(z.enum(WEEKDAYS))
    .min(1)
    .max(7)
    .nullish()
    .describe('The days on which the window opens, from `Mon` to `Sun`. Defaults to every day.'),
  start: z
    .string()
    .max(5)
    .regex(/^([01][0-9]|2[0-3]):[0-5][0-9]$/)
    .describe('The local time at which it opens, such as `"04:00"`.'),
  minutes: count.min(1).max(MINUTES_PER_WEEK).describe('How long it stays open.'),
  timeZone: z.string().min(1).max(64).nullish().describe('An IANA name, such as `Europe/Berlin`. Defaults to `UTC`.'),
});

/** Validated without CEL, for the reason given at `intOrCappedPercentInList`. */
const positiveCountOrPercent: z.ZodType<IntOrString, IntOrString> = z.union([
  count.min(1),
  z
    .string()
    .max(4)
    .regex(/^([1-9][0-9]?|100)%$/),
]);

/** The safeguards are nullable, because the API server would otherwise drop one that is written without a value. */
export const stageSchema = z.object({
  name: dnsLabel.describe('Name of the stage.'),
  clusters: z
    .array(z.string().min(1).max(63))
    .min(1)
    .max(MAX_CLUSTERS + 1)
    .optional()
    .describe("Names from `spec.clusters`, or `local` for the Release's own namespace. Defaults to `[local]`."),
  selector: stageSelectorSchema
    .nullish()
    .describe(
      "Selects members by their labels. Defaults to all members in the stage's clusters that belong to no earlier stage.",
    ),
  maxConcurrent: positiveCountOrPercent
    .optional()
    .describe("Number or percentage (rounded up) of the stage's members that update at once. Defaults to 1."),
  maxFailed: intOrCappedPercentInList
    .optional()
    .describe('Number or percentage (rounded down) of members that may fail. Defaults to 0.'),
  windows: z
    .array(windowSchema)
    .min(1)
    .max(16)
    .nullish()
    .describe('Members are admitted only while one of these is open. Defaults to any time.'),
  hook: hookStepSchema
    .nullish()
    .describe(
      'Must succeed once all members are updated. It gets the arguments `ReleaseName`, `ReleaseVersion` and `StageName`.',
    ),
  pause: z
    .object({
      duration: secondsOrDuration
        .optional()
        .describe('Seconds, or a duration such as `1h30m`. By default the stage waits for `resume`.'),
    })
    .nullish()
    .describe(
      'Waits after the hook, while an abort can still undo the stage. `pause: {}` waits for `resume`, and so does a `pause` without a value.',
    ),
  waitForMatches: z
    .boolean()
    .optional()
    .describe(
      "Waits after the pause, until the stage's fleets have no match of another version. It applies in a rollback too.",
    ),
  onFailure: z
    .enum(['pause', 'abort'])
    .optional()
    .describe(
      'Action if the hook fails, or more than `maxFailed` members do. `pause` (the default) halts the release. ' +
        "`abort` also returns the stage's members to their stable revisions, and its rebuilt VMs to their previous root disks.",
    ),
});

export type Stage = z.infer<typeof stageSchema>;
export type ReleaseWindow = z.infer<typeof windowSchema>;
