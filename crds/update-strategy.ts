/** The update and scale strategy schemas that both workload kinds share. */
import { z } from 'zod';
import { canarySchema } from './canary.ts';
import type { IntOrString } from './kubernetes.ts';
import { count, podsOrPercent } from './primitives.ts';
import type { Rule } from './rule.ts';
import { oldVersionsReadWorlds } from './worlds.ts';

const inPlaceUpdateStrategySchema = z.object({
  gracePeriodSeconds: count
    .optional()
    .describe(
      "Minimum seconds between setting a pod's readiness gate to False and patching its images, for a slow load balancer. Holdfast always waits for kube-proxy. Defaults to 0. With 0, the gate stays open if nothing relies on it, such as a Service.",
    ),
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
        'cannot take a change in place, as without the readiness gate. `Recreate` (the default) ' +
        'recreates the pods, and `Fail` leaves them unchanged. Both report `InPlaceNotPossible`.',
    ),
});

export const UPDATE_TYPE_DESCRIPTION =
  'How pods are updated; defaults to `RollingUpdate`, which deletes and recreates them. `InplaceUpdate` changes ' +
  'container images without recreating the pod, and `HotPatchUpdate` does so without the readiness gate and, with the pod ' +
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
  oldVersionsReadWorlds,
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

export type InPlaceUpdateStrategy = z.infer<typeof inPlaceUpdateStrategySchema>;
