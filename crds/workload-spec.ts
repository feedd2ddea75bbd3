/** Spec fields that are identical in both workload kinds. */

import { z } from 'zod';
import { MAX_REPLICAS } from './api.ts';
import { hookCauseSchema } from './hook-cause.ts';
import { podHookSchema } from './hook-step.ts';
import { podTemplateSchema } from './pod-template.ts';
import { count } from './primitives.ts';
import { selectorSchema } from './selector.ts';

export const replicaFields = {
  replicas: count
    .max(MAX_REPLICAS)
    .default(1)
    .describe('Desired number of pods. `kubectl scale` and autoscalers write this field. Defaults to 1.'),
  selector: selectorSchema.describe(
    "Label query for the pods of this workload. It must be non-empty and match the template's labels. Immutable.",
  ),
  template: podTemplateSchema.describe(
    'The pod template. It accepts every pod field that the cluster supports. Changing it starts a rollout.',
  ),
};

export const lifecycleHookFields = {
  preDeleteUpdateStrategy: podHookSchema
    .extend({
      causes: z
        .array(hookCauseSchema)
        .min(1)
        .max(hookCauseSchema.options.length)
        .meta({ 'x-kubernetes-list-type': 'set' })
        .optional()
        .describe(
          'Limits the hook to stops with these causes: `ScaleIn`, `Update`, `Replacement`, `Eviction`, `Restart` or ' +
            '`WorkloadDeletion`. Other stops still wait for `players`. Only `preDeleteUpdateStrategy` has this field. Defaults to all causes.',
        ),
    })
    .optional()
    .describe(
      'Lifecycle hook that must succeed before the controller deletes a running pod for a scale-in or an ' +
        'update. It also runs before in-place updates unless `preInplaceUpdateStrategy` has a hook. With the ' +
        'admission server, it also runs for a drain, and optionally for all evictions and deletions.',
    ),
  preInplaceUpdateStrategy: podHookSchema
    .optional()
    .describe(
      'Lifecycle hook that must succeed before a running pod is updated in place. It does not run if no container ' +
        'restarts, or for a hot patch without `players`. Defaults to the hook of `preDeleteUpdateStrategy`. If that is ' +
        'not set, this hook also runs before the controller deletes an outdated pod.',
    ),
  postInplaceUpdateStrategy: podHookSchema
    .optional()
    .describe(
      "Lifecycle hook that runs after a pod's in-place update is complete, and after an update or deletion is " +
        'canceled once its hook has started. The pod counts against `maxUnavailable` until the hook succeeds. If it fails after an ' +
        'update, no further update starts until a retry succeeds or the hook is skipped.',
    ),
};

export const revisionHistoryLimit = count
  .optional()
  .describe(
    'Number of unused versions to keep for rollback. Revisions that differ only in a restart are one version. Defaults to 10.',
  );

export const disableReadinessGate = z
  .boolean()
  .optional()
  .describe(
    'If true, pods are created without readiness gates, so they are not taken out of service before an in-place ' +
      'update, or until they answer `players`. Defaults to false. A GameDeployment also omits `InPlaceUpdateReady` under ' +
      '`RollingUpdate` without `inPlaceUpdateStrategy` or in-place hooks. Unless this field is true, the first ' +
      'in-place image update recreates those pods.',
  );
