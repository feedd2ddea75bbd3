/** Adapters that let one scenario run against both workload kinds. */
import type { GameDeploymentSpec } from '../../../crds/game-deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { GameScene } from '../game-deployment/fixture.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';
import { type Changes, gameDeployment } from '../game-deployment/manifests.ts';
import { gameStatefulSet } from '../game-stateful-set/manifests.ts';
import type { MetricsServer } from './metrics-server.ts';

type Steps = NonNullable<NonNullable<GameDeploymentSpec['updateStrategy']>['canary']>['steps'];
type SharedOverrides = Pick<Changes, 'image' | 'replicas' | 'container' | 'podAnnotations'> & { steps?: Steps };

export interface Kind {
  kind: GameWorkload['kind'];
  /** The resource name for kubectl. */
  lower: string;
  manifest: (name: string, overrides?: SharedOverrides) => object;
  /** Creates a namespace whose methods operate on this kind. */
  open: (fixture: GameScene, prefix: string) => Promise<GameNamespace<GameWorkload>>;
}

const inPlaceStrategy = (steps: Steps) => ({ type: 'InplaceUpdate' as const, canary: { steps } });

export const KINDS: readonly Kind[] = [
  {
    kind: 'GameDeployment',
    lower: 'gamedeployment',
    manifest: (name, { steps = [], ...rest } = {}) =>
      gameDeployment(name, { ...rest, updateStrategy: { ...inPlaceStrategy(steps), maxUnavailable: 1 } }),
    open: async (fixture, prefix) =>
      (await fixture.namespace(`gd-${prefix}`)) as unknown as GameNamespace<GameWorkload>,
  },
  {
    kind: 'GameStatefulSet',
    lower: 'gamestatefulset',
    manifest: (name, { steps = [], ...rest } = {}) =>
      gameStatefulSet(name, { ...rest, podManagementPolicy: 'Parallel', updateStrategy: inPlaceStrategy(steps) }),
    open: async (fixture, prefix) =>
      (await fixture.namespace(`gsts-${prefix}`)).sets as unknown as GameNamespace<GameWorkload>,
  },
];

export interface Here {
  scene: GameScene;
  metrics: MetricsServer;
}

/** A test that runs once for each kind. */
export type Tell = (context: Here, kind: Kind) => Promise<void>;
