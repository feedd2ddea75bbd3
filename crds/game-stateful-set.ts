/** The GameStatefulSet schema. */

import { z } from 'zod';
import { API_GROUP, GAME_STATEFUL_SET } from './api.ts';
import { config } from './config.ts';
import type { CustomResource, KindDefinition } from './custom-resource.ts';
import { heldOrdinals, heldStatusFields } from './held-ordinals.ts';
import { hostPorts, movedHostPorts } from './host-ports.ts';
import { leaveServicesRules } from './leave-services.ts';
import { players } from './players.ts';
import { count, intOrCappedPercent, isDnsLabel, isDnsLabelInCel, podsOrPercent } from './primitives.ts';
import { withRules } from './rule.ts';
import { selectorMatchesTemplate } from './selector.ts';
import { serviceExcludesHostPorts, serviceTemplate } from './service-template.ts';
import {
  nonZeroBudget,
  scaleStrategySchema,
  UPDATE_TYPE_DESCRIPTION,
  updateStrategyFields,
} from './update-strategy.ts';
import { volumeClaimTemplateNamesImmutable, volumeClaimTemplatesSchema } from './volume-claim-template.ts';
import { disableReadinessGate, lifecycleHookFields, replicaFields, revisionHistoryLimit } from './workload-spec.ts';
import { SHARED_COLUMNS, UNOBSERVED_STATUS, workloadStatusFields } from './workload-status.ts';
import { backupOnStop } from './worlds.ts';

const rollingUpdateSchema = z.object({
  partition: intOrCappedPercent
    .optional()
    .describe(
      'Number or percentage of `replicas` to keep at the old revision, from the lowest ordinal up and not ' +
        'counting reserved ordinals; a percentage is rounded down. Ignored if canary steps are set. Defaults to 0.',
    ),
  maxUnavailable: intOrCappedPercent
    .optional()
    .describe(
      'Maximum number or percentage of `replicas` that may be unavailable during an update, rounded up; ' +
        'defaults to 25%. `OrderedReady` updates one pod at a time regardless. Setting both this and `maxSurge` ' +
        'to 0 is rejected, except with `OnDelete`. If both otherwise resolve to 0, one pod may be unavailable.',
    ),
  maxSurge: podsOrPercent
    .optional()
    .describe(
      'Maximum number of extra pods, at the next ordinals, during an update, or a percentage of `replicas`, ' +
        'rounded up. Applies only with the `Parallel` policy, and not to `OnDelete`. Defaults to 0. A surge pod ' +
        'shares the claims in the pod template with the old pods, so leave this at 0 if such a claim holds a world.',
    ),
});

const updateStrategyShape = z.object({
  type: z
    .enum(['RollingUpdate', 'OnDelete', 'InplaceUpdate', 'HotPatchUpdate'])
    .optional()
    .describe(UPDATE_TYPE_DESCRIPTION),
  rollingUpdate: rollingUpdateSchema
    .optional()
    .describe('The partition and the availability limits. Despite its name, it applies to every update type.'),
  heldOrdinals,
  ...updateStrategyFields,
});

const updateStrategySchema = withRules(updateStrategyShape, [nonZeroBudget('.rollingUpdate')]);

const serviceName = withRules(z.string().max(63), [
  {
    cel: `self == '' || ${isDnsLabelInCel('self')}`,
    message:
      'The service name must contain only lower case letters, digits and -, and must start and end with a letter or digit.',
    reason: 'FieldValueInvalid',
    isValid: (name) => name === '' || isDnsLabel(name),
  },
  {
    // An empty or invalid stored name may be corrected.
    cel: `self == oldSelf || !${isDnsLabelInCel('oldSelf')}`,
    message: 'The service name cannot be changed, because existing pods keep their DNS names.',
    reason: 'FieldValueInvalid',
  },
]);

const gameStatefulSetSpecSchema = withRules(
  z.object({
    ...replicaFields,
    hostPorts,
    serviceTemplate,
    players,
    config,
    volumeClaimTemplates: volumeClaimTemplatesSchema
      .optional()
      .describe(
        "Templates for each pod's PersistentVolumeClaims, which are named `<template>-<workload>-<ordinal>` and " +
          'created before the pod. The controller never shrinks or deletes a claim. A larger size grows the ' +
          'existing claims, and other edits affect only new ones. A template can be added, but not renamed or removed.',
      ),
    serviceName: serviceName.describe(
      'Name of the headless Service that gives each pod the DNS name `<pod>.<serviceName>`. You must create the ' +
        'Service yourself. Immutable once set to a valid name.',
    ),
    // Unlike in a StatefulSet, this can change, because switching to Parallel unblocks a stuck ordered workload.
    podManagementPolicy: z
      .enum(['OrderedReady', 'Parallel'])
      .optional()
      .describe(
        '`OrderedReady` (the default) handles one pod at a time: it creates from the lowest ordinal up, and ' +
          'updates and deletes from the highest down. `Parallel` creates and deletes pods concurrently, and updates ' +
          'as many as `maxUnavailable` and `maxSurge` allow. A change takes effect immediately.',
      ),
    scaleStrategy: scaleStrategySchema
      .optional()
      .describe('Controls the initial creation of pods. Applies only with the `Parallel` policy.'),
    updateStrategy: updateStrategySchema.optional().describe('Controls how a template change is rolled out.'),
    ...lifecycleHookFields,
    backupOnStop,
    revisionHistoryLimit,
    progressDeadlineSeconds: count
      .min(1)
      .optional()
      .describe(
        'Seconds without rollout progress after which the `Progressing` condition becomes False, excluding time ' +
          'spent paused or waiting for hooks. By default there is no deadline.',
      ),
    disableReadinessGate,
    reserveOrders: z
      .array(count)
      .max(10_000)
      .optional()
      .describe('Ordinals to skip. For example, with `[1]` three replicas have the ordinals 0, 2 and 3.'),
  }),
  [...selectorMatchesTemplate, volumeClaimTemplateNamesImmutable, ...leaveServicesRules, serviceExcludesHostPorts],
);

const gameStatefulSetStatusSchema = z.object({
  ...workloadStatusFields,
  currentReplicas: count.optional().describe('Number of active pods at `currentRevision`.'),
  movedHostPorts,
  ...heldStatusFields,
});

export type GameStatefulSetSpec = z.infer<typeof gameStatefulSetSpecSchema>;
export type GameStatefulSetStatus = z.infer<typeof gameStatefulSetStatusSchema>;
export type GameStatefulSet = CustomResource<typeof GAME_STATEFUL_SET.kind, GameStatefulSetSpec, GameStatefulSetStatus>;

export const gameStatefulSetDefinition: KindDefinition = {
  ...GAME_STATEFUL_SET,
  shortNames: ['gsts'],
  group: API_GROUP,
  description:
    'GameStatefulSet manages pods that have stable names and storage, with in-place updates, canary steps and lifecycle hooks.',
  spec: gameStatefulSetSpecSchema,
  status: gameStatefulSetStatusSchema.default(UNOBSERVED_STATUS),
  hasScale: true,
  columns: [
    { name: 'Replicas', type: 'integer', jsonPath: '.status.replicas', description: 'Active pods.' },
    { name: 'Ready_Replicas', type: 'integer', jsonPath: '.status.readyReplicas', description: 'Pods that are ready.' },
    {
      name: 'Current_Replicas',
      type: 'integer',
      jsonPath: '.status.currentReplicas',
      description: 'Pods at the current revision.',
    },
    {
      name: 'Updated_Replicas',
      type: 'integer',
      jsonPath: '.status.updatedReplicas',
      description: 'Pods at the update revision.',
    },
    {
      name: 'Updated_Ready_Replicas',
      type: 'integer',
      jsonPath: '.status.updatedReadyReplicas',
      description: 'Pods at the update revision that are ready.',
    },
    {
      name: 'DESIRED',
      type: 'integer',
      jsonPath: '.spec.replicas',
      description: 'Desired number of pods.',
      priority: 1,
    },
    ...SHARED_COLUMNS,
    { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
  ],
};
