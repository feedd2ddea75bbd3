/** The update and scale strategy schemas that both workload kinds share. */
import { z } from 'zod';
import { hookStepSchema } from './hook-step.ts';
import type { IntOrString } from './kubernetes.ts';
import { count, intOrCappedPercentInList, podsOrPercent } from './primitives.ts';
import { type Rule, withRules } from './rule.ts';

const canaryStepShape = z.object({
  partition: intOrCappedPercentInList
    .optional()
    .describe(
      'Number or percentage (0% to 100%, rounded down) of `replicas` to keep at the old revision; a number ' +
        'above `replicas` keeps all. Defaults to the partition of the previous step, or to all pods if no earlier ' +
        'step has one.',
    ),
  pause: z
    .object({
      duration: count
        .optional()
        .describe('Seconds after which the rollout resumes automatically. By default it waits for a manual resume.'),
    })
    .optional()
    .describe(
      "Pauses the rollout after the step's partition is reached and its hook has succeeded. Use `pause: {}` to " +
        'wait for a manual resume.',
    ),
  hook: hookStepSchema
    .optional()
    .describe("Hook that must succeed before the rollout continues. It runs after the step's partition is reached."),
  onFailure: z
    .enum(['pause', 'abort'])
    .optional()
    .describe(
      "Action if the step's hook fails; requires `hook`. `pause` (the default) waits for a `retry`, `skip`, " +
        '`resume` or `abort` command. `abort` returns all pods to the stable revision.',
    ),
});

const canaryStepSchema = withRules(canaryStepShape, [
  {
    cel: 'has(self.partition) || has(self.pause) || has(self.hook)',
    message: 'A step needs at least one of partition, pause (use "pause: {}" to wait for a manual resume) and hook.',
    reason: 'FieldValueRequired',
    isValid: (step) => step.partition !== undefined || step.pause !== undefined || step.hook !== undefined,
  },
  {
    cel: '!has(self.onFailure) || has(self.hook)',
    message: 'onFailure needs a hook in the same step.',
    reason: 'FieldValueInvalid',
    fieldPath: '.onFailure',
    isValid: (step) => step.onFailure === undefined || step.hook !== undefined,
  },
]);

export const canarySchema = z.object({
  steps: z
    .array(canaryStepSchema)
    .max(256)
    .meta({ 'x-kubernetes-list-type': 'atomic' })
    .describe(
      'Steps to run in order, after which all remaining pods are updated. A step needs at least one of ' +
        '`partition`, `hook` and `pause`, which run in that order. If the steps are edited during a rollout, it ' +
        'continues from the current or the first changed step, whichever is earlier.',
    ),
});

const inPlaceUpdateStrategySchema = z.object({
  gracePeriodSeconds: count
    .optional()
    .describe("Seconds between setting a pod's readiness gate to False and patching its images. Defaults to 0."),
  policy: z
    .enum(['DisOrdered', 'OrderedReady', 'OrderedUpdated'])
    .optional()
    .describe(
      "Order in which a pod's containers are updated. `DisOrdered` (the default) updates all at once. The other " +
        'values follow template order, and wait until the previous container runs its new image ' +
        '(`OrderedUpdated`) or is also ready (`OrderedReady`).',
    ),
  fallback: z
    .enum(['Recreate', 'Fail'])
    .optional()
    .describe(
      'Action if the template changes more than images, CPU, memory, labels and annotations, or if a pod ' +
        'was created under `RollingUpdate` without the readiness gate. `Recreate` (the default) ' +
        'recreates the pods, and `Fail` leaves them unchanged. Both report `InPlaceNotPossible`.',
    ),
});

export const UPDATE_TYPE_DESCRIPTION =
  'How pods are updated; defaults to `RollingUpdate`, which deletes and recreates them. `InplaceUpdate` changes ' +
  'container images without recreating the pod, and `HotPatchUpdate` does so without lifecycle hooks and, with the pod ' +
  'annotation `holdfast.dev/hot-patch`, without a restart. `OnDelete` updates a pod only after you delete it.';

export const updateStrategyFields = {
  paused: z
    .boolean()
    .optional()
    .describe('If true, no further pods are updated. Scaling and pod replacement continue. Defaults to false.'),
  inPlaceUpdateStrategy: inPlaceUpdateStrategySchema
    .optional()
    .describe(
      'Settings for in-place updates. Under `RollingUpdate`, any value, even `{}`, gives the new pods of a ' +
        'GameDeployment the readiness gate that a later switch to `InplaceUpdate` needs.',
    ),
  canary: canarySchema
    .optional()
    .describe(
      'Rolls out a template change in steps. The initial creation and a rollback to the stable revision skip ' +
        'the steps.',
    ),
};

export const scaleStrategySchema = z.object({
  createBatch: podsOrPercent
    .optional()
    .describe(
      'Number or percentage of `replicas` (rounded up, at least 1) to create at a time during the initial ' +
        'creation. The next batch starts when all earlier pods are available. By default all pods are created at ' +
        'once.',
    ),
});

interface Budgets {
  maxUnavailable?: IntOrString;
  maxSurge?: IntOrString;
}

interface Strategy extends Budgets {
  type?: string;
  rollingUpdate?: Budgets;
}

/**
 * A rule for an update strategy whose limits are at `path`. Rejects only explicit zeros: the planner handles an absent
 * `maxSurge` and percentages that round to zero. OnDelete updates no pod, so it needs no budget.
 */
export function nonZeroBudget(path: '' | '.rollingUpdate'): Rule<Strategy> {
  const isZeroInCel = (field: string) => `has(${field}) && (${field} == 0 || ${field} == "0%")`;
  const zeros = ['maxUnavailable', 'maxSurge'].map((field) => isZeroInCel(`self${path}.${field}`));
  const areBothZero = [...(path === '' ? [] : [`has(self${path})`]), ...zeros].join(' && ');
  return {
    cel: `(has(self.type) && self.type == "OnDelete") || !(${areBothZero})`,
    message: 'maxUnavailable and maxSurge cannot both be zero, because no pod could ever be updated.',
    reason: 'FieldValueInvalid',
    fieldPath: `${path}.maxUnavailable`,
    isValid: (strategy) => {
      const { maxUnavailable, maxSurge } = strategy.rollingUpdate ?? strategy;
      return strategy.type === 'OnDelete' || !(isZero(maxUnavailable) && isZero(maxSurge));
    },
  };
}

function isZero(value: IntOrString | undefined): boolean {
  return value === 0 || value === '0%';
}

export type CanaryStep = z.infer<typeof canaryStepSchema>;
export type Canary = z.infer<typeof canarySchema>;
export type InPlaceUpdateStrategy = z.infer<typeof inPlaceUpdateStrategySchema>;
