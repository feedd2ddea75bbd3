/** The status of a Release. It holds the whole position, so a new workflow run continues where a lost one stopped. */
import { z } from 'zod';
import { conditionSchema } from '../condition.ts';
import { count, listByKey, objectName, timestamp } from '../primitives.ts';
import { waitingFields } from '../waiting.ts';
import {
  MAX_CLUSTERS,
  MAX_EARLIER_REVISIONS,
  MAX_LEFT_OUT,
  MAX_LOG_ENTRIES,
  MAX_MEMBER_RECORDS,
  MAX_MEMBERS,
  MAX_PAST_VERSIONS,
  MAX_SKIPPED,
  MAX_STAGE_IMAGES,
  MAX_STAGES,
} from './constants.ts';

const RELEASE_PHASES = ['Progressing', 'Paused', 'Blocked', 'Halted', 'Aborted', 'Completed'] as const;

const text = z.string().max(4096);
const word = z.string().max(64);
/** `gamedeployment/lobby`, or `eu/gamedeployment/lobby` in another cluster. */
const memberId = z.string().max(340);

const imageHashes = z.array(word).max(MAX_STAGE_IMAGES);

const countFields = {
  members: count.describe('Number of members. For an unreachable cluster, the last known number is used.'),
  updated: count.describe('Members that have the version on all pods, or needed no update.'),
  updating: count.describe('Members that are admitted and not yet updated.'),
  failed: count.describe(
    'Members that are stalled or aborted, keep losing all their pods, or are VMs whose restart failed.',
  ),
};

const stageStatusSchema = z.object({
  name: word.describe('Name of the stage.'),
  phase: z
    .enum(['Pending', 'Updating', 'Hook', 'Pause', 'Confirming', 'Passed'])
    .describe('The part that the stage has reached.'),
  ...countFields,
  clusters: z
    .array(z.object({ name: word.describe('Name of the cluster.'), ...countFields }))
    .max(MAX_CLUSTERS + 1)
    .optional()
    .describe('The counts of each cluster that has been read, if the stage has several.'),
  superseded: word
    .optional()
    .describe('An earlier version that the stage began and did not pass. Pods may still have it.'),
  nothingToUndo: z.boolean().optional().describe('The unfinished versions before this one did not reach the stage.'),
  startTime: timestamp.optional().describe('Time at which the first member was admitted, or the hook began.'),
  nextWindowTime: timestamp.optional().describe('Time at which the next window opens, while all are closed.'),
  hookRun: objectName.optional().describe("Name of the HookRun of the stage's hook."),
  hookPassed: z.boolean().optional().describe('True once the hook has succeeded.'),
  hookFailure: text.optional().describe('Why the hook failed.'),
  pauseStartTime: timestamp.optional().describe('Time at which the pause began.'),
  pauseEndTime: timestamp.optional().describe('Time at which a timed pause ends.'),
  images: imageHashes
    .optional()
    .describe("Hashes of the images that the stage's members have had since a version last completed."),
  untestedImages: imageHashes
    .optional()
    .describe("The entries of `images` that no pod ran during the stage's hook and pause."),
  untested: z
    .boolean()
    .optional()
    .describe(
      'True if no available pod is known to run the version, or if neither a probe nor a hook has checked its VMs.',
    ),
  interrupted: z
    .boolean()
    .optional()
    .describe("True if pods were missing while the hook ran, so that the hook's success does not count."),
  unchecked: z
    .boolean()
    .optional()
    .describe('True if the stage skipped its hook and pause, because no member had a new revision.'),
  completionTime: timestamp.optional().describe('Time at which the stage passed.'),
});

const memberRecordSchema = z.object({
  member: memberId.describe('The member.'),
  revision: word.optional().describe("The member's revision in this version. Absent until the member has the version."),
  change: z
    .enum(['Forward', 'Back', 'Created'])
    .optional()
    .describe('`Back` is a return to `released` or `previous`. Absent if this version does not change the member.'),
  released: word.optional().describe('Its revision in the last version that completed.'),
  previous: word.optional().describe('The revision that `released` replaced. Absent if that change was a rollback.'),
  rebuild: word.optional().describe("Identifies a VM's new image and user data, while an abort can take them back."),
  testedDisk: word.optional().describe('Identifies those that it had before, until a stage passes with others.'),
  overdueSince: timestamp.optional().describe('When a VM was first seen to have missed its deadline.'),
  unreadySince: timestamp.optional().describe('Since when a VM has its root disk, or is stuck, and is not ready.'),
  reverted: z
    .object({
      generation: z.int().min(0).describe('Its `metadata.generation` at that time.'),
      sameVersion: z.boolean().describe('True if the member kept its version annotation.'),
    })
    .optional()
    .describe('Set when the member is reverted to an earlier template, until it has `revision` again.'),
  earlier: z
    .array(word)
    .max(MAX_EARLIER_REVISIONS)
    .optional()
    .describe('Other revisions that the member has had since `released`.'),
});

const resumeSchema = z.object({
  member: memberId.describe('The member.'),
  revision: objectName.optional().describe('The revision of its rollout.'),
  step: count.optional().describe('The step at which it is paused.'),
});

const slotSchema = z.object({
  member: memberId.describe('The member, as `[<cluster>/]<kind>/<name>`.'),
  cluster: word.describe('Its cluster.'),
  uid: word.describe('Its UID.'),
  generation: z.int().min(0).describe('Its `metadata.generation` when it was admitted.'),
  revision: objectName.optional().describe('The revision that was admitted.'),
  sequence: z.int().optional().describe('Its `status.sequences.rollout` when it was admitted, or asked to wait again.'),
  withdrawing: z
    .boolean()
    .optional()
    .describe('True while it is asked to wait again, because it only waits for players.'),
});

const retrySchema = z.object({
  member: memberId.describe('The member.'),
  afterCommand: word.optional().describe("UID of the member's last Command before the retry."),
});

const commandFailureSchema = z.object({
  member: memberId.describe('The member that the Command is for.'),
  message: text.describe('Why it failed.'),
  retryTime: timestamp.optional().describe('If it could not be created: the time of the next attempt.'),
});

const outageSchema = z.object({
  member: memberId.describe('The member.'),
  since: timestamp.describe('Time at which it first had no available pod.'),
  upSince: timestamp.optional().describe('Time at which a pod became available again.'),
});

const leftOutSchema = z.object({
  object: memberId.describe('A workload, as `[<cluster>/]<kind>/<name>`, or `cluster:<name>`.'),
  reason: word.describe('Why it is left out, as one word.'),
  message: text.describe('Why it is left out.'),
});

const stopSchema = z.object({
  time: timestamp.describe('Time at which it began.'),
  message: text.describe('Who or what caused it.'),
});

const logEntrySchema = z.object({
  time: timestamp.describe('Time of the entry.'),
  version: word.describe('The version that was being released.'),
  stage: word.optional().describe('Name of the stage.'),
  reason: word.describe('What happened, as one word.'),
  message: text.describe('What happened.'),
  by: z.string().max(512).optional().describe('The sender of a command.'),
  commandUid: word.optional().describe('UID of the Command that verified `by`.'),
});

const pastVersionSchema = z.object({
  version: word.describe('The version.'),
  outcome: z.enum(['Completed', 'Aborted', 'Superseded']).describe('How its release ended.'),
  rollback: z.boolean().optional().describe('True if the version was a rollback.'),
  startTime: timestamp.describe('Time at which it began.'),
  endTime: timestamp.describe('Time at which it ended.'),
});

export const releaseStatusSchema = z.object({
  observedGeneration: z.int().min(-1).optional().describe('The generation that this status is about, or -1.'),
  version: word.optional().describe('The version that this status is about.'),
  phase: z.enum(RELEASE_PHASES).optional().describe('Summary of the conditions.'),
  conditions: listByKey(conditionSchema, 'type')
    .max(8)
    .optional()
    .describe('`Ready`, `Paused`, `Blocked` and `Stalled`.'),
  ...waitingFields,
  currentStage: word.optional().describe('Name of the first stage that has not passed, or in a rollback the last.'),
  startTime: timestamp.optional().describe('Time at which the release of this version began.'),
  completionTime: timestamp.optional().describe('Time at which the last stage passed.'),
  stages: z.array(stageStatusSchema).max(MAX_STAGES).optional().describe('One entry for each stage, in order.'),
  rollback: z
    .boolean()
    .optional()
    .describe('True if this version only returns members to revisions that were released before.'),
  fastRollback: z
    .boolean()
    .optional()
    .describe('True if `abort` has freed this rollback from `maxConcurrent` and from an earlier `pause`.'),
  revisions: z
    .array(memberRecordSchema)
    .max(MAX_MEMBER_RECORDS)
    .optional()
    .describe("The revisions of each member. A workload's revision is given by the hash at the end of its name."),
  unavailableClusters: z
    .array(
      z.object({
        name: word.describe('Name of the cluster.'),
        reason: word.describe('Why it cannot be used, as one word.'),
        message: text.describe('Why it cannot be used.'),
      }),
    )
    .max(MAX_CLUSTERS + 1)
    .optional()
    .describe('Clusters whose members cannot be read. Each blocks the stages that name it.'),
  membersWithWorlds: z
    .string()
    .max(2048)
    .optional()
    .describe('The first members whose worlds an abort could send back.'),
  knownHosts: z
    .array(
      z.object({
        secret: z.string().max(253).describe('Name of the Secret.'),
        hosts: z.array(z.string().max(259)).max(2).describe('Its server and proxy.'),
      }),
    )
    .max(MAX_CLUSTERS)
    .optional()
    .describe('The hosts of each kubeconfig that has worked. They stand in for a missing `spec.clusters[].hosts`.'),
  leftOut: z
    .array(leftOutSchema)
    .max(MAX_LEFT_OUT)
    .optional()
    .describe(
      'Workloads and clusters that appear to belong to this Release, but that it does not control or that keep servers of another version.',
    ),
  leftOutCount: count
    .optional()
    .describe('Number of objects that are left out, including those that do not fit in `leftOut`.'),
  admitted: z
    .array(slotSchema)
    .max(MAX_MEMBERS)
    .optional()
    .describe('Members that count against `maxConcurrent`. Each is stored before it is admitted.'),
  outages: z
    .array(outageSchema)
    .max(MAX_MEMBERS)
    .optional()
    .describe('Updated members that have lost all their pods, and have not been up for a minute since.'),
  retrying: z
    .array(retrySchema)
    .max(MAX_MEMBERS)
    .optional()
    .describe('Failed members that `retry` has yet to restart.'),
  resuming: z
    .array(resumeSchema)
    .max(MAX_MEMBERS)
    .optional()
    .describe('Pauses of members that `resume` has yet to end.'),
  skipped: z
    .array(memberId)
    .max(MAX_SKIPPED)
    .optional()
    .describe('The members, clusters and waits that `skip` has bypassed in this version.'),
  freeze: stopSchema.optional().describe('Set by `pause` until `resume`. A new version does not clear it.'),
  abort: stopSchema
    .extend({
      requested: z.boolean().optional().describe('True if a user requested the abort.'),
      delivered: z.boolean().optional().describe('True once every open rollout of the stage has been aborted.'),
    })
    .optional()
    .describe('Set when the release is aborted, until `retry` or a new version.'),
  followsUnapproved: z
    .boolean()
    .optional()
    .describe(
      'True if this version has replaced one that was waiting for approval. `resume`, `skip` and `promote` must then name it.',
    ),
  promoted: z
    .boolean()
    .optional()
    .describe('True if `promote` has turned off the hooks, pauses and windows of this version.'),
  commandFailure: commandFailureSchema.optional().describe('A Command that a member still needs, and that has failed.'),
  hookRuns: count.optional().describe('Number of HookRuns so far. It makes their names unique.'),
  lastCommand: z
    .object({
      id: z.string().max(512).describe('Identifies the signal or update.'),
      response: text.describe('What it did.'),
    })
    .optional()
    .describe('The last command that was applied. It is recorded so that it is not applied twice.'),
  lastCommandTime: timestamp
    .optional()
    .describe('Time of the latest command, applied or not. Earlier ones are rejected.'),
  log: z.array(logEntrySchema).max(MAX_LOG_ENTRIES).optional().describe('Recent stages and commands, oldest first.'),
  history: z.array(pastVersionSchema).max(MAX_PAST_VERSIONS).optional().describe('Earlier versions, oldest first.'),
});

export type ReleaseStatus = z.infer<typeof releaseStatusSchema>;
export type ReleasePhase = (typeof RELEASE_PHASES)[number];
export type StageStatus = z.infer<typeof stageStatusSchema>;
export type MemberRecord = z.infer<typeof memberRecordSchema>;
export type LeftOut = z.infer<typeof leftOutSchema>;
export type Slot = z.infer<typeof slotSchema>;
export type ReleaseLogEntry = z.infer<typeof logEntrySchema>;
export type MemberCounts = Pick<StageStatus, keyof typeof countFields>;
