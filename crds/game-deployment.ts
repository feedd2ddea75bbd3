/** The GameDeployment schema. */

import { z } from 'zod';
import { API_GROUP, GAME_DEPLOYMENT } from './api.ts';
import { config } from './config.ts';
import type { CustomResource, KindDefinition } from './custom-resource.ts';
import { fleetRules, fleetSchema, fleetStatusSchema } from './fleet.ts';
import { hostPorts } from './host-ports.ts';
import { leaveServicesRules, leavingExcludesFleet } from './leave-services.ts';
import { players } from './players.ts';
import { count, intOrCappedPercent, podsOrPercent } from './primitives.ts';
import { type Rule, withRules } from './rule.ts';
import { selectorMatchesTemplate } from './selector.ts';
import { serviceExcludesHostPorts, serviceTemplate } from './service-template.ts';
import {
  nonZeroBudget,
  scaleStrategySchema,
  UPDATE_TYPE_DESCRIPTION,
  updateStrategyFields,
} from './update-strategy.ts';
import { disableReadinessGate, lifecycleHookFields, replicaFields, revisionHistoryLimit } from './workload-spec.ts';
import { SHARED_COLUMNS, UNOBSERVED_STATUS, workloadStatusFields } from './workload-status.ts';
import { backupOnStop } from './worlds.ts';

const updateStrategySchema = withRules(
  z.object({
    type: z
      .enum(['RollingUpdate', 'InplaceUpdate', 'HotPatchUpdate', 'OnDelete'])
      .optional()
      .describe(UPDATE_TYPE_DESCRIPTION),
    partition: intOrCappedPercent
      .optional()
      .describe(
        'Number or percentage of `replicas` to keep at the old revision; a percentage is rounded down. Ignored if ' +
          'canary steps are set. Defaults to 0.',
      ),
    maxUnavailable: intOrCappedPercent
      .optional()
      .describe(
        'Maximum number or percentage of `replicas` that may be unavailable during an update, including pods ' +
          'waiting for a pre-delete or pre-update hook; defaults to 25%. A percentage is rounded up if `maxSurge` ' +
          'is 0, otherwise down. Setting both fields to 0 is rejected, except with `OnDelete`. If both otherwise ' +
          'resolve to 0, one pod may be unavailable.',
      ),
    maxSurge: podsOrPercent
      .optional()
      .describe(
        'Maximum number of pods above `replicas` during an update, or a percentage of `replicas`, rounded up. ' +
          'Defaults to 0. A surge pod runs beside the old pod, so leave this at 0 if they would write one world to ' +
          'one volume.',
      ),
    ...updateStrategyFields,
  }),
  [
    nonZeroBudget(''),
    {
      cel: '!has(self.canary) || !has(self.canary.steps) || self.canary.steps.all(step, !has(step.ordinals))',
      message: 'Only the steps of a GameStatefulSet can have ordinals. Use canaryReplicas.',
      reason: 'FieldValueInvalid',
      fieldPath: '.canary.steps',
      isValid: ({ canary }) => (canary?.steps ?? []).every(({ ordinals }) => ordinals === undefined),
    },
  ],
);

const gameDeploymentScaleStrategySchema = scaleStrategySchema.extend({
  podsToDelete: z
    .array(z.string().max(253))
    .max(10_000)
    .optional()
    .describe(
      'Names of pods to delete, subject to the pre-delete hook and `maxUnavailable`. They are replaced unless ' +
        '`replicas` is also lowered. Unknown names are ignored, and the controller never modifies the list.',
    ),
});

/** As for a Deployment: otherwise even the fastest possible update would exceed the deadline. */
const deadlineExceedsMinReady: Rule<{ minReadySeconds?: number; progressDeadlineSeconds?: number }> = {
  cel: '!has(self.progressDeadlineSeconds) || !has(self.minReadySeconds) || self.progressDeadlineSeconds > self.minReadySeconds',
  message: 'progressDeadlineSeconds must be greater than minReadySeconds, or every update would exceed it.',
  reason: 'FieldValueInvalid',
  fieldPath: '.progressDeadlineSeconds',
  isValid: ({ minReadySeconds = 0, progressDeadlineSeconds = Number.POSITIVE_INFINITY }) =>
    progressDeadlineSeconds > minReadySeconds,
};

const gameDeploymentSpecSchema = withRules(
  z.object({
    ...replicaFields,
    fleet: fleetSchema,
    hostPorts,
    serviceTemplate,
    players,
    config,
    scaleStrategy: gameDeploymentScaleStrategySchema
      .optional()
      .describe('Controls the initial creation of pods and the deletion of specific pods.'),
    updateStrategy: updateStrategySchema.optional().describe('Controls how a template change is rolled out.'),
    ...lifecycleHookFields,
    backupOnStop,
    revisionHistoryLimit,
    minReadySeconds: count
      .optional()
      .describe('Seconds that a pod must be ready before it counts as available. Defaults to 0.'),
    progressDeadlineSeconds: count
      .min(1)
      .optional()
      .describe(
        'Seconds without rollout progress after which the `Progressing` condition becomes False, excluding time ' +
          'spent paused or waiting for hooks. Must be greater than `minReadySeconds`. By default there is no ' +
          'deadline.',
      ),
    disableReadinessGate,
  }),
  [
    ...selectorMatchesTemplate,
    deadlineExceedsMinReady,
    ...fleetRules,
    ...leaveServicesRules,
    leavingExcludesFleet,
    serviceExcludesHostPorts,
  ],
);

export const gameDeploymentStatusSchema = z.object({
  ...workloadStatusFields,
  fleet: fleetStatusSchema
    .optional()
    .describe('The free and claimed pods of a fleet. The other numbers of the status leave out claimed pods.'),
});

export type GameDeploymentSpec = z.infer<typeof gameDeploymentSpecSchema>;
export type GameDeploymentStatus = z.infer<typeof gameDeploymentStatusSchema>;
export type GameDeployment = CustomResource<typeof GAME_DEPLOYMENT.kind, GameDeploymentSpec, GameDeploymentStatus>;

export const gameDeploymentDefinition: KindDefinition = {
  ...GAME_DEPLOYMENT,
  shortNames: ['gd'],
  group: API_GROUP,
  description: 'GameDeployment manages interchangeable pods, with in-place updates, canary steps and lifecycle hooks.',
  spec: gameDeploymentSpecSchema,
  status: gameDeploymentStatusSchema.default(UNOBSERVED_STATUS),
  hasScale: true,
  columns: [
    { name: 'DESIRED', type: 'integer', jsonPath: '.spec.replicas', description: 'Desired number of pods.' },
    {
      name: 'UPDATED',
      type: 'integer',
      jsonPath: '.status.updatedReplicas',
      description: 'Pods at the update revision.',
    },
    {
      name: 'UPDATED_READY',
      type: 'integer',
      jsonPath: '.status.updatedReadyReplicas',
      description: 'Pods at the update revision that are ready.',
    },
    { name: 'READY', type: 'integer', jsonPath: '.status.readyReplicas', description: 'Pods that are ready.' },
    { name: 'TOTAL', type: 'integer', jsonPath: '.status.replicas', description: 'Active pods.' },
    ...SHARED_COLUMNS,
    { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    // These come last, because scripts read the released columns by position.
    {
      name: 'FREE',
      type: 'integer',
      jsonPath: '.status.fleet.free',
      description: 'Pods that can be claimed.',
      priority: 1,
    },
    { name: 'CLAIMED', type: 'integer', jsonPath: '.status.fleet.claimed', description: 'Claimed pods.', priority: 1 },
  ],
};
