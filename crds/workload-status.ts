/**
 * Status fields shared by both workload kinds. The BCS operators' field names are kept for existing dashboards. All
 * fields are optional, because an object may have a status written by a BCS operator, or none.
 */

import { z } from 'zod';
import { MAX_POD_COMMANDS, MAX_PREVIOUS_REVISIONS } from './api.ts';
import { conditionSchema } from './condition.ts';
import { configStatusSchema } from './config.ts';
import type { PrinterColumn } from './custom-resource.ts';
import { hookPhaseSchema } from './hook-phase.ts';
import { count, listByKey, timestamp } from './primitives.ts';
import { stepEvents } from './step-events.ts';
import { podWaitingFields } from './waiting.ts';
import { newerWorlds } from './worlds.ts';

const PAUSE_REASONS = [
  'PausedByUser',
  'PausedByCanaryPauseStep',
  'PausedByStepBasedHook',
  'PausedByPrewarm',
  'PausedByLostRun',
  'PausedByRelease',
  'PausedForWorlds',
] as const;

const pauseConditionSchema = z.object({
  reason: z
    .enum(PAUSE_REASONS)
    .describe(
      'Cause of the pause: a user (`PausedByUser`), a pause step (`PausedByCanaryPauseStep`), a failed step ' +
        'or background hook or a crashed canary pod (`PausedByStepBasedHook`), a terminated rollout workflow (`PausedByLostRun`), a Release (`PausedByRelease`) or an automatic abort that would send a world back (`PausedForWorlds`). `PausedByPrewarm` ' +
        'appears only in the `Paused` condition.',
    ),
  startTime: timestamp.optional().describe('Time at which the pause started.'),
});

const podHookConditionSchema = z.object({
  podName: z.string().max(253).describe('Name of the pod.'),
  startTime: timestamp
    .optional()
    .describe("Time at which the pod's HookRun started, or was created if it has not started."),
  phase: hookPhaseSchema.optional().describe("Phase of the pod's HookRun. Pending if the run has not started."),
  waitsForPlayers: z
    .boolean()
    .optional()
    .describe('True if the HookRun is the wait for players, and not a hook of the spec.'),
});

const canaryStatusSchema = z.object({
  revision: z
    .string()
    .max(253)
    .optional()
    .describe('Name of the stable revision, not of the canary. Equal to `currentRevision`.'),
  pauseStartTime: timestamp
    .optional()
    .describe('Not set by Holdfast; accepted for compatibility with the BCS operators. See `pauseConditions`.'),
  currentStepHookRun: z.string().max(253).optional().describe("Name of the current step's HookRun, if any."),
  backgroundHookRun: z
    .string()
    .max(253)
    .optional()
    .describe("Name of the background hook's HookRun, while it runs or its failure pauses the rollout."),
  followsUnapproved: z
    .boolean()
    .optional()
    .describe(
      'True if the rollout has replaced one that was waiting for approval. `resume`, `skip` and `promote` must then name the revision.',
    ),
  stepEvents,
});

const effectiveStrategySchema = z.object({
  type: z.string().max(64).describe('The effective update type.'),
  partition: count.describe('Number of pods to keep at the old revision, from the spec or the current canary step.'),
  maxUnavailable: count.describe('The effective `maxUnavailable`, as a number of pods.'),
  maxSurge: count.describe('The effective `maxSurge`, as a number of pods.'),
});

const prewarmStatusSchema = z.object({
  phase: z.enum(['Pulling', 'Succeeded', 'Failed']).describe('State of the pulls.'),
  desired: count.describe('Number of nodes that need the new images.'),
  succeeded: count.describe('Number of nodes that have pulled them.'),
  failed: count.describe('Number of nodes on which the pull failed.'),
});

const releaseGateSchema = z.enum(['Waiting', 'Admitted', 'Updated', 'Passed']);
export type ReleaseGate = z.infer<typeof releaseGateSchema>;

const releaseStatusSchema = z.object({
  name: z.string().max(63).describe('Name of the Release.'),
  gate: releaseGateSchema.describe(
    'The rollout is `Waiting` for admission, `Admitted`, `Updated` and waiting for confirmation, or has `Passed` both waits.',
  ),
  waitsForPlayers: z
    .boolean()
    .optional()
    .describe('True if all pods that are next to be updated have players, and no update of a pod is under way.'),
  withdrawn: z
    .boolean()
    .optional()
    .describe('True if the rollout is `Waiting` again, because the Release gave its turn to another member.'),
  deletionTime: timestamp.optional().describe('Time at which the Release was found to be deleted.'),
});

const podHookConditions = z.array(podHookConditionSchema).max(10_000).optional();

/**
 * The default status until the first reconcile. Without `observedGeneration`, kstatus (used by Helm and Flux) would
 * consider a new object ready. A CRD default changes how stored objects read, but this one affects only objects without a status.
 */
export const UNOBSERVED_STATUS = { observedGeneration: -1 } as const;

/** Columns of both kinds. Those with a priority need `kubectl get -o wide`. */
export const SHARED_COLUMNS: readonly PrinterColumn[] = [
  {
    name: 'PHASE',
    type: 'string',
    jsonPath: '.status.conditions[?(@.type=="Progressing")].reason',
    description: 'Phase of the rollout: the reason of the Progressing condition.',
  },
  {
    name: 'STEP',
    type: 'integer',
    jsonPath: '.status.currentStepIndex',
    description: 'Index of the current canary step.',
  },
  {
    name: 'AVAILABLE',
    type: 'integer',
    jsonPath: '.status.availableReplicas',
    description: 'Pods that are available.',
    priority: 1,
  },
  {
    name: 'STATE',
    type: 'string',
    jsonPath: '.status.conditions[?(@.type=="Ready")].reason',
    description: 'Reason of the Ready condition.',
    priority: 1,
  },
  {
    name: 'MESSAGE',
    type: 'string',
    jsonPath: '.status.conditions[?(@.type=="Ready")].message',
    description: 'Message of the Ready condition.',
    priority: 1,
  },
];

/** Fields of `status`, to be spread into each kind's schema. */
const sequencesSchema = z.object({
  rollout: z.int().optional().describe("The rollout's latest decision."),
  command: z.int().optional().describe('The latest command for lifecycle hooks.'),
});

const hookCommandTimesSchema = z.object({
  retriedAtMs: z.int().optional().describe('The latest `retry`, in epoch milliseconds.'),
  skippedAtMs: z.int().optional().describe('The latest `skip`, in epoch milliseconds.'),
  abortedAtMs: z.int().optional().describe('The latest `abort`, in epoch milliseconds.'),
});

export const workloadStatusFields = {
  observedGeneration: z
    .int()
    .min(-1)
    .optional()
    .describe('The `metadata.generation` that this status was computed from, or -1 before the first reconcile.'),
  release: releaseStatusSchema.optional().describe('Set while a member of a Release has an open rollout.'),
  replicas: count
    .optional()
    .describe('Number of active pods, meaning pods that are not terminating, Failed or Succeeded.'),
  readyReplicas: count.optional().describe('Number of active pods that are ready.'),
  availableReplicas: count
    .optional()
    .describe(
      'Number of active pods that are ready (in a GameDeployment, for at least `minReadySeconds`) and that the ' +
        'controller has not taken out of service.',
    ),
  updatedReplicas: count
    .optional()
    .describe('Number of active pods at `updateRevision`. Omitted while the workload reports `RevisionRefused`.'),
  updatedReadyReplicas: count
    .optional()
    .describe('Number of ready pods at `updateRevision`. Omitted while the workload reports `RevisionRefused`.'),
  waitingReplicas: count
    .optional()
    .describe('Number of pods that are selected for deletion or update and are waiting for a lifecycle hook.'),
  updatingReplicas: count.optional().describe('Number of pods with an in-place update in progress.'),
  unavailableReplicas: count.optional().describe('`spec.replicas` minus `availableReplicas`, but at least 0.'),
  images: z
    .array(z.string().max(1024))
    .max(32)
    .optional()
    .describe(
      'The images of the containers of all active pods, whatever their revision, without injected ones. At most 32 are listed.',
    ),
  moving: z.boolean().optional().describe('True while the controller is creating, updating or deleting pods.'),
  updateStrategy: effectiveStrategySchema
    .optional()
    .describe('The effective update strategy, with defaults applied and percentages resolved.'),
  createdInFull: z
    .boolean()
    .optional()
    .describe(
      'True once all desired pods have existed at the same time. From then on, `scaleStrategy.createBatch` no ' +
        'longer applies.',
    ),
  currentRevision: z
    .string()
    .max(253)
    .optional()
    .describe('Name of the stable ControllerRevision: the last one whose rollout completed.'),
  previousRevisions: z
    .array(z.string().max(253))
    .max(MAX_PREVIOUS_REVISIONS)
    .optional()
    .describe(
      'The revisions that were stable before `currentRevision`, the latest first, without those that were rolled ' +
        'back. A return to the first is a rollback, and runs no steps.',
    ),
  isRevert: z
    .boolean()
    .optional()
    .describe('`updateRevision` is a rollback that keeps later edits of unlisted ConfigMaps.'),
  updateRevision: z
    .string()
    .max(253)
    .optional()
    .describe('Name of the ControllerRevision for the current `spec.template`.'),
  collisionCount: count
    .optional()
    .describe('Number of hash collisions between revision names. Used to derive a unique name for a new revision.'),
  labelSelector: z
    .string()
    .max(1_048_576)
    .optional()
    .describe('`spec.selector` in string form, for the scale subresource and autoscalers.'),
  conditions: listByKey(conditionSchema, 'type')
    .max(64)
    .optional()
    .describe(
      'The `Ready`, `Available`, `Progressing`, `Paused` and `Degraded` conditions. `Stalled` is present only ' +
        'if user action is required, `OutageMode` only while pods are replaced without Temporal, and `PathClosed` only ' +
        "while a network path that Holdfast needs is closed. A GameStatefulSet has `VolumeSizeMismatch` while a claim lacks its template's size. " +
        '`AddressMissing` is present while a Service of `spec.serviceTemplate` is refused or pending, or its edit waits for players. ' +
        '`StartBlocked` says why a new pod could not start, and `WorldOnDrainedNode` which worlds a drain leaves behind.',
    ),
  ...podWaitingFields,
  newerWorlds,
  pauseConditions: z
    .array(pauseConditionSchema)
    .max(16)
    .optional()
    .describe("Reason and start time of the rollout's current pause. Absent if no rollout is paused."),
  currentStepIndex: count
    .optional()
    .describe(
      'Zero-based index of the current canary step. Equals the number of steps once all are complete. Absent if ' +
        'there are no steps.',
    ),
  currentStepHash: z
    .string()
    .max(253)
    .optional()
    .describe('Hash of the canary steps that `currentStepIndex` refers to.'),
  canary: canaryStatusSchema.optional().describe('State of the canary rollout.'),
  config: configStatusSchema.optional().describe('The contents of the ConfigMaps that belong to the revision.'),
  prewarm: prewarmStatusSchema
    .optional()
    .describe('Progress of the image pulls for `updateRevision`. Present only during a rollout that prewarms.'),
  consumedResume: z
    .array(z.string().max(512))
    .max(20)
    .optional()
    .describe(
      'The last 20 processed values of the `holdfast.dev/resume` annotation, oldest first. A listed value does ' +
        'not resume a rollout again.',
    ),
  sequences: sequencesSchema
    .optional()
    .describe(
      "Sequence numbers of the workflows' latest decisions. A workflow that is behind them, as after a restore of Temporal's database, is rebuilt from this status.",
    ),
  hookCommands: hookCommandTimesSchema
    .extend({
      pods: z
        .record(z.string(), hookCommandTimesSchema)
        .meta({ maxProperties: MAX_POD_COMMANDS })
        .optional()
        .describe('Those for one pod, by its name.'),
    })
    .optional()
    .describe('The commands for lifecycle hooks, from which a rebuilt workflow continues.'),
  preDeleteHookCondition: podHookConditions.describe('Pods that are waiting for their pre-delete hook.'),
  preInplaceHookCondition: podHookConditions.describe(
    'Pods that are waiting for their hook before an in-place update.',
  ),
  postInplaceHookCondition: podHookConditions.describe(
    'Pods that are waiting for their hook after an in-place update.',
  ),
};

export type Sequences = z.infer<typeof sequencesSchema>;
export type PauseCondition = z.infer<typeof pauseConditionSchema>;
export type PauseReason = PauseCondition['reason'];
export type PodHookCondition = z.infer<typeof podHookConditionSchema>;
export type PrewarmStatus = z.infer<typeof prewarmStatusSchema>;
