import { expect, it } from 'vitest';
import { NOW, RECREATE, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { RELEASE_LABEL } from '../well-known-keys.ts';
import { sizeOf } from './replica-sets.ts';
import { planScaleOut } from './scale-out.ts';

const STEPS = { steps: [{ partition: '80%' }, { pause: {} }] };

/** The sizes of the ReplicaSets after the scale-out. */
function scaleTo(cluster: SimulatedDeployment, replicas: number): string {
  const { deployment, sets } = cluster.edit({ replicas });
  const rest = { settings: undefined, imageLoaders: [], hookRuns: [], nowMs: NOW };
  const { updates = [] } = planScaleOut({ ...rest, mode: 'replace', deployment, replicaSets: sets }) ?? {};
  return sets.map((set) => updates.find((update) => update.set === set)?.replicas ?? sizeOf(set)).join('/');
}

it.each<[string, SimulatedDeployment, number, string]>([
  ['scales out', new SimulatedDeployment({}, [0, 10]), 12, '0/12'],
  ['does not scale in', new SimulatedDeployment({}, [10]), 5, '10'],
  ['scales the latest revision from zero', new SimulatedDeployment({ replicas: 0 }, [0, 0]), 2, '0/2'],
  ['ignores an edited template', new SimulatedDeployment({}, [0, 10]).setImage(1), 12, '0/12'],
  ['adds no canary pod', new SimulatedDeployment({}, [10], STEPS).setImage(2).allow('20%').settle(), 12, '4/8'],
  ['leaves the gap that a rollout has made', new SimulatedDeployment({}, [5, 3]), 10, '5/3'],
  ['creates no first ReplicaSet', new SimulatedDeployment({}, []), 3, ''],
])('%s', (_, cluster, replicas, want) => {
  expect(scaleTo(cluster, replicas)).toBe(want);
});

it('scales a member of a Release that was edited at zero replicas at its stable revision', () => {
  const cluster = new SimulatedDeployment({ replicas: 0 }, [0, 0], {});
  cluster.deployment.metadata.labels = { [RELEASE_LABEL]: 'shards' };
  cluster.setImage(3).run();
  expect(scaleTo(cluster, 2)).toBe('0/2');
  expect(cluster.run().sizes).toBe('0/2');
});

it('does not continue a Recreate', () => {
  const cluster = new SimulatedDeployment(RECREATE, [10]).setImage(2).run();
  for (const set of cluster.sets) set.spec.replicas = 0;
  expect(scaleTo(cluster, 12)).toBe('0/0');
});
