/** `spec.fleet` and `status.fleet` of a GameDeployment, whose pods a matchmaker claims. */
import { z } from 'zod';
import { MAX_CLAIMS_PER_POD, MAX_REPLICAS, STATE_LABEL } from './api.ts';
import { valuesShape } from './fleet-values.ts';
import type { IntOrString, PodTemplateSpec } from './kubernetes.ts';
import { count, intOrCappedPercentInList, timestamp } from './primitives.ts';
import type { Rule } from './rule.ts';

const agonesHealthSchema = z.object({
  disabled: z.boolean().optional().describe('If true, the game need not send health pings.'),
  periodSeconds: count.min(1).optional().describe('How often the game must send a ping. Defaults to 5.'),
  failureThreshold: count
    .min(1)
    .optional()
    .describe('Periods without a ping after which the pod is retired. Defaults to 3.'),
  initialDelaySeconds: count
    .optional()
    .describe("Time from the start of the game's container until the first period. Defaults to 5."),
});

export type AgonesHealth = z.infer<typeof agonesHealthSchema>;

export const fleetSchema = z
  .object({
    maxPods: count
      .max(MAX_REPLICAS)
      .describe('Maximum number of pods, including claimed ones. Lowering it deletes no claimed pod.'),
    claimSeconds: count
      .min(1)
      .optional()
      .describe(
        'Age of a claim at which the pre-delete hook runs. The pod is deleted only if the hook succeeds. By default a ' +
          'claim does not expire.',
      ),
    claimsPerPod: count
      .min(1)
      .max(MAX_CLAIMS_PER_POD)
      .optional()
      .describe(
        'Number of matches that one pod can host. A claimed pod with room is taken before a free one, unless it is ' +
          'outdated or its node is leaving. By default a claim takes the whole pod.',
      ),
    freeSeats: z
      .object({
        min: count.min(1).describe('Number of seats.'),
        counter: z.string().min(1).max(63).optional().describe('The counter whose room is the seats.'),
        list: z
          .string()
          .min(1)
          .max(63)
          .optional()
          .describe('The list whose room is the seats. Without either, a seat is a claim.'),
      })
      .optional()
      .describe(
        'Keeps seats free, by running more unclaimed pods than `replicas`, unless that is 0. Seats on claimed pods count, ' +
          'unless those are outdated, leaving, unready or closed.',
      ),
    agonesSdk: z
      .boolean()
      .optional()
      .describe('Adds a sidecar that serves the Agones SDK to the game. A change starts a rollout.'),
    agonesHealth: agonesHealthSchema.optional().describe('The health pings of `agonesSdk`. A change starts a rollout.'),
    ...valuesShape,
  })
  .optional()
  .describe(
    'Lets a matchmaker claim pods. A claimed pod is not updated or scaled in. Unless it is only reserved, it does not ' +
      'count toward `replicas`, the partition or `maxUnavailable`. Partitions must be percentages, but `canaryReplicas` can be a number.',
  );

const podCounts = {
  free: count.describe('Number of pods that can be claimed.'),
  claimed: count.describe('Number of claimed pods.'),
};

export const fleetStatusSchema = z.object({
  ...podCounts,
  replicas: count.optional().describe('With `freeSeats`, the number that takes the place of `spec.replicas`.'),
  reserved: count
    .optional()
    .describe('How many of the claimed pods are reserved by their games, are available and count toward `replicas`.'),
  revisions: z
    .array(z.object({ name: z.string().max(253).describe('Name of the ControllerRevision.'), ...podCounts }))
    .max(10_000)
    .optional()
    .describe('The free and claimed pods of each revision that has any, sorted by name.'),
  since: timestamp
    .optional()
    .describe('When `spec.fleet` was added, if the workload had pods. Those are never offered.'),
  canaryShare: intOrCappedPercentInList
    .optional()
    .describe(
      "The update revision's share of the new matches, while that is below 100%. A number is out of all free and claimed pods.",
    ),
  halted: z
    .boolean()
    .optional()
    .describe('True while a rollout is stopped, so that claimed pods are replaced with the stable revision.'),
});

export type FleetStatus = z.infer<typeof fleetStatusSchema>;

interface FleetFields {
  fleet?: z.infer<typeof fleetSchema>;
  template: PodTemplateSpec;
  scaleStrategy?: { createBatch?: IntOrString };
  players?: unknown;
  preDeleteUpdateStrategy?: { hook?: unknown; causes?: unknown };
  updateStrategy?: { type?: string; partition?: IntOrString; canary?: { steps?: { partition?: IntOrString }[] } };
}

const WHY_PERCENT = 'because a fixed number of canary pods would be claimed and not come back during a pause';
const NO_STRATEGY = '!has(self.fleet) || !has(self.updateStrategy)';
const HAS_SDK = 'has(self.fleet.agonesSdk) && self.fleet.agonesSdk';
const SDK_UPDATE_TYPES = ['RollingUpdate', 'OnDelete'];

const NO_SEATS = '!has(self.fleet) || !has(self.fleet.freeSeats)';

const namesSeats = (field: 'counter' | 'list'): Rule<FleetFields> => ({
  cel: `${NO_SEATS} || !has(self.fleet.freeSeats.${field}) || (has(self.fleet.${field}s) && self.fleet.freeSeats.${field} in self.fleet.${field}s)`,
  message: `The ${field} must be declared in fleet.${field}s.`,
  reason: 'FieldValueInvalid',
  fieldPath: `.fleet.freeSeats.${field}`,
  isValid: ({ fleet }) =>
    fleet?.freeSeats?.[field] === undefined || Object.hasOwn(fleet[`${field}s`] ?? {}, fleet.freeSeats[field]),
});

export const fleetRules: Rule<FleetFields>[] = [
  namesSeats('counter'),
  namesSeats('list'),
  {
    cel: `${NO_SEATS} || !has(self.fleet.freeSeats.counter) || !has(self.fleet.freeSeats.list)`,
    message: 'Seats are either a counter or a list.',
    reason: 'FieldValueInvalid',
    fieldPath: '.fleet.freeSeats',
    isValid: ({ fleet }) => fleet?.freeSeats?.counter === undefined || fleet.freeSeats.list === undefined,
  },
  {
    cel: '!has(self.fleet) || !has(self.fleet.claimSeconds) || has(self.players) || (has(self.preDeleteUpdateStrategy) && has(self.preDeleteUpdateStrategy.hook))',
    message: 'claimSeconds needs preDeleteUpdateStrategy.hook or players, which tells whether the match is over.',
    reason: 'FieldValueInvalid',
    fieldPath: '.fleet.claimSeconds',
    isValid: (spec) =>
      spec.fleet?.claimSeconds === undefined || (spec.players ?? spec.preDeleteUpdateStrategy?.hook) !== undefined,
  },
  {
    cel: '!has(self.fleet) || !has(self.fleet.claimSeconds) || has(self.players) || !has(self.preDeleteUpdateStrategy) || !has(self.preDeleteUpdateStrategy.causes)',
    message:
      'With fleet.claimSeconds and without players, only the hook tells whether a match is over, so it cannot be limited.',
    reason: 'FieldValueInvalid',
    fieldPath: '.preDeleteUpdateStrategy.causes',
    isValid: ({ fleet, players, preDeleteUpdateStrategy }) =>
      fleet?.claimSeconds === undefined || players !== undefined || preDeleteUpdateStrategy?.causes === undefined,
  },
  {
    cel: `${NO_STRATEGY} || !has(self.updateStrategy.partition) || type(self.updateStrategy.partition) == string || self.updateStrategy.partition == 0`,
    message: `With fleet, partition must be a percentage, ${WHY_PERCENT}.`,
    reason: 'FieldValueInvalid',
    fieldPath: '.updateStrategy.partition',
    isValid: ({ fleet, updateStrategy: { partition = 0 } = {} }) =>
      fleet === undefined || typeof partition === 'string' || partition === 0,
  },
  {
    cel: `${NO_STRATEGY} || !has(self.updateStrategy.canary) || !has(self.updateStrategy.canary.steps) || self.updateStrategy.canary.steps.all(step, !has(step.partition) || type(step.partition) == string)`,
    message: `With fleet, each partition must be a percentage, such as 90% or 0%, ${WHY_PERCENT}.`,
    reason: 'FieldValueInvalid',
    fieldPath: '.updateStrategy.canary.steps',
    isValid: ({ fleet, updateStrategy }) =>
      fleet === undefined ||
      (updateStrategy?.canary?.steps ?? []).every(({ partition }) => typeof partition !== 'number'),
  },
  {
    cel: '!has(self.fleet) || !has(self.scaleStrategy) || !has(self.scaleStrategy.createBatch)',
    message:
      'createBatch cannot be used with fleet, because claims would keep the first batch from ever being complete.',
    reason: 'FieldValueInvalid',
    fieldPath: '.scaleStrategy.createBatch',
    isValid: ({ fleet, scaleStrategy }) => fleet === undefined || scaleStrategy?.createBatch === undefined,
  },
  {
    cel: `${NO_STRATEGY} || !(${HAS_SDK}) || !has(self.updateStrategy.type) || self.updateStrategy.type in ${JSON.stringify(SDK_UPDATE_TYPES)}`,
    message:
      'With fleet.agonesSdk, type must be RollingUpdate or OnDelete, because a restarted game would inherit Ready.',
    reason: 'FieldValueInvalid',
    fieldPath: '.updateStrategy.type',
    isValid: ({ fleet, updateStrategy: { type = 'RollingUpdate' } = {} }) =>
      !fleet?.agonesSdk || SDK_UPDATE_TYPES.includes(type),
  },
  {
    cel: `!has(self.fleet) || !has(self.fleet.agonesHealth) || (${HAS_SDK})`,
    message: 'agonesHealth needs agonesSdk: true.',
    reason: 'FieldValueInvalid',
    fieldPath: '.fleet.agonesHealth',
    isValid: ({ fleet }) => fleet?.agonesHealth === undefined || fleet.agonesSdk === true,
  },
  {
    cel: `!has(self.template.metadata) || !has(self.template.metadata.labels) || !('${STATE_LABEL}' in self.template.metadata.labels)`,
    message: `The template cannot have the label ${STATE_LABEL}, which Holdfast and claimants set.`,
    reason: 'FieldValueInvalid',
    fieldPath: '.template.metadata.labels',
    isValid: ({ template }) => template.metadata?.labels?.[STATE_LABEL] === undefined,
  },
];
