/** Builds a workload of either kind from the same options, and the HookTemplates that it references. */
import { API_VERSION } from '../../crds/api.ts';
import type { GameDeploymentSpec } from '../../crds/game-deployment.ts';
import type { GameStatefulSetSpec } from '../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';

export type Strategy = NonNullable<GameDeploymentSpec['updateStrategy']>;

export interface WorkloadVariant {
  /** Defaults to GameDeployment. */
  kind?: GameWorkload['kind'];
  /** GameStatefulSet only. */
  podManagementPolicy?: GameStatefulSetSpec['podManagementPolicy'];
  replicas?: number;
  /** Overrides for `DEFAULT_STRATEGY`, in the GameDeployment format for both kinds. */
  strategy?: Partial<Strategy>;
  /** Adds a pre-delete hook, which runs before a pod is deleted or updated. */
  hasPreDeleteHook?: boolean;
  /** Overrides for the metric of the `test` HookTemplate. */
  metric?: object;
  /** Adds hooks before and after an in-place update, with these metric overrides. */
  inPlaceHooks?: { before: object; after: object };
  podAnnotations?: Record<string, string>;
  /** Annotations on the workload itself. */
  annotations?: Record<string, string>;
}

export const NAME = 'lobby';
export const REPLICAS = 5;
export const FIRST_PARTITION = 3;

/** A shortened version of the strategy in `test/integration/game-deployment/inputs/gamedeployment.yaml`. */
const DEFAULT_STRATEGY: Strategy = {
  type: 'InplaceUpdate',
  maxUnavailable: 2,
  inPlaceUpdateStrategy: { gracePeriodSeconds: 1 },
  canary: {
    steps: [
      { partition: FIRST_PARTITION },
      { pause: {} },
      { partition: 1 },
      { pause: { duration: 2 } },
      { hook: { templateName: 'test' } },
    ],
  },
};

export function buildWorkloadManifest(namespace: string, variant: WorkloadVariant): object {
  const {
    kind = 'GameDeployment',
    replicas = REPLICAS,
    hasPreDeleteHook,
    inPlaceHooks,
    podAnnotations = {},
    annotations,
  } = variant;
  const labels = { app: NAME };
  return {
    apiVersion: API_VERSION,
    kind,
    metadata: { name: NAME, namespace, annotations },
    spec: {
      replicas,
      // A deadline enables progress signals to the rollout: one more message that can be lost or duplicated.
      progressDeadlineSeconds: 60,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels, annotations: podAnnotations },
        spec: { nodeName: 'node-1', containers: [{ name: 'game', image: 'game:1' }] },
      },
      ...(kind === 'GameStatefulSet' ? buildStatefulSetFields(variant) : { updateStrategy: strategyOf(variant) }),
      ...(hasPreDeleteHook ? { preDeleteUpdateStrategy: hookOf('test') } : {}),
      ...(inPlaceHooks
        ? { preInplaceUpdateStrategy: hookOf('before'), postInplaceUpdateStrategy: hookOf('after') }
        : {}),
    },
  };
}

const hookOf = (templateName: string) => ({ hook: { templateName } });

const strategyOf = ({ strategy }: WorkloadVariant): Strategy => ({ ...DEFAULT_STRATEGY, ...strategy });

/** A GameStatefulSet nests its limits under `rollingUpdate`. */
function buildStatefulSetFields(variant: WorkloadVariant): Partial<GameStatefulSetSpec> {
  const { maxUnavailable, maxSurge, partition, ...updateStrategy } = strategyOf(variant);
  return {
    serviceName: NAME,
    podManagementPolicy: variant.podManagementPolicy,
    updateStrategy: { ...updateStrategy, rollingUpdate: { maxUnavailable, maxSurge, partition } },
  };
}

/**
 * Builds the `test` template, plus `before` and `after` if the variant has in-place hooks. By default each takes one
 * measurement and passes if the value is below 30.
 */
export function buildHookTemplates(
  namespace: string,
  origin: string,
  { metric, inPlaceHooks }: WorkloadVariant,
): object[] {
  const metrics = { ...(inPlaceHooks ?? {}), test: metric ?? {} };
  return Object.entries(metrics).map(([name, changes]) => buildHookTemplate(namespace, name, { origin, changes }));
}

const buildHookTemplate = (
  namespace: string,
  name: string,
  { origin, changes }: { origin: string; changes: object },
) => ({
  apiVersion: API_VERSION,
  kind: 'HookTemplate',
  metadata: { name, namespace },
  spec: {
    metrics: [
      {
        ...{ name: 'webtest', count: 1, successCondition: 'asInt(result) < 30' },
        provider: { web: { url: `${origin}/age`, jsonPath: '{$.age}' } },
        ...changes,
      },
    ],
  },
});
