/** Builders for GameDeployment and HookTemplate manifests. */
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';

const API_VERSION = 'tkex.tencent.com/v1alpha1';

type Spec = Omit<Partial<GameDeploymentSpec>, 'template'>;

export interface ManifestOverrides extends Spec {
  image?: string;
  /** Annotations of the workload. */
  annotations?: Record<string, string>;
  podAnnotations?: Record<string, string>;
  container?: Record<string, unknown>;
}

/** Defaults to five pods of `game:1`, updated by recreating two at a time. */
export function gameDeployment(name: string, overrides: ManifestOverrides = {}): Record<string, unknown> {
  const { image = 'game:1', annotations, podAnnotations, container, ...spec } = overrides;
  const labels = { app: name };
  const metadata = podAnnotations === undefined ? { labels } : { labels, annotations: podAnnotations };
  return {
    apiVersion: API_VERSION,
    kind: 'GameDeployment',
    metadata: { name, labels, ...(annotations === undefined ? {} : { annotations }) },
    spec: {
      replicas: 5,
      selector: { matchLabels: labels },
      updateStrategy: { type: 'RollingUpdate', maxUnavailable: 2 },
      ...spec,
      template: { metadata, spec: { containers: [{ name: 'game', image, ...container }] } },
    },
  };
}

/** Lets an update in place reach an image that cannot be pulled. */
export const WITHOUT_PULLS = { 'holdfast.dev/prewarm': 'false' };

/** Returns a copy of the manifest with its containers replaced. */
export function withContainers(manifest: Record<string, unknown>, containers: object[]): Record<string, unknown> {
  const { template, ...spec } = manifest.spec as { template: { spec: object } };
  return { ...manifest, spec: { ...spec, template: { ...template, spec: { ...template.spec, containers } } } };
}

/** An in-place update strategy with these canary steps and no grace period. */
export const canary = (
  steps: NonNullable<NonNullable<GameDeploymentSpec['updateStrategy']>['canary']>['steps'],
): Pick<ManifestOverrides, 'updateStrategy'> => ({
  updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 2, canary: { steps } },
});

/** A web hook template that calls `url` and succeeds if `age` in the response is below 30. */
export function hookTemplate(name: string, url: string, overrides: Record<string, unknown> = {}) {
  const { args = [{ name: 'PodName' }], ...metric } = overrides;
  return {
    apiVersion: API_VERSION,
    kind: 'HookTemplate',
    metadata: { name },
    spec: {
      args,
      metrics: [
        {
          name: 'webtest',
          successCondition: 'asInt(result) < 30',
          provider: { web: { url, jsonPath: '{$.age}' } },
          ...metric,
        },
      ],
    },
  };
}
