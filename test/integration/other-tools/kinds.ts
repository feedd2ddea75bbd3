/** Adapters that let one scenario run against both workload kinds. */
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { GameFixture } from '../game-deployment/fixture.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';
import { gameDeployment, type ManifestOverrides } from '../game-deployment/manifests.ts';
import { gameStatefulSet } from '../game-stateful-set/manifests.ts';
import type { MetricsServer } from './metrics-server.ts';

type Steps = NonNullable<NonNullable<GameDeploymentSpec['updateStrategy']>['canary']>['steps'];
type SharedOverrides = Pick<ManifestOverrides, 'image' | 'replicas' | 'container' | 'podAnnotations'> & {
  steps?: Steps;
};

export interface KindAdapter {
  kind: GameWorkload['kind'];
  /** The resource name for kubectl. */
  resource: string;
  manifest: (name: string, overrides?: SharedOverrides) => object;
  /** Creates a namespace whose methods operate on this kind. */
  createNamespace: (fixture: GameFixture, prefix: string) => Promise<GameNamespace<GameWorkload>>;
}

const inPlaceStrategy = (steps: Steps) => ({ type: 'InplaceUpdate' as const, canary: { steps } });

export const KINDS: readonly KindAdapter[] = [
  {
    kind: 'GameDeployment',
    resource: 'gamedeployment',
    manifest: (name, { steps = [], ...rest } = {}) =>
      gameDeployment(name, { ...rest, updateStrategy: { ...inPlaceStrategy(steps), maxUnavailable: 1 } }),
    createNamespace: async (fixture, prefix) =>
      (await fixture.namespace(`gd-${prefix}`)) as unknown as GameNamespace<GameWorkload>,
  },
  {
    kind: 'GameStatefulSet',
    resource: 'gamestatefulset',
    manifest: (name, { steps = [], ...rest } = {}) =>
      gameStatefulSet(name, { ...rest, podManagementPolicy: 'Parallel', updateStrategy: inPlaceStrategy(steps) }),
    createNamespace: async (fixture, prefix) =>
      (await fixture.namespace(`gsts-${prefix}`)).statefulSets as unknown as GameNamespace<GameWorkload>,
  },
];

export interface ScenarioContext {
  fixture: GameFixture;
  metrics: MetricsServer;
}

/** A test that runs once for each kind. */
export type KindScenario = (context: ScenarioContext, kind: KindAdapter) => Promise<void>;
