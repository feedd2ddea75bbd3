import { expect, it } from 'vitest';
import { seeds } from '../support/tier.ts';
import type { ModelEnvironment } from './desired-state.ts';
import { DEPLOYMENT, DRAINED_DEPLOYMENT, STATEFUL_SET } from './kinds.ts';
import { findFailingRolloutSeeds } from './run-seeds.ts';

// The model in game-stop/ has the late kubelet. This one has the lost and delayed writes.
it.each([
  ['GameDeployment', DEPLOYMENT],
  ['GameDeployment with hooks', DRAINED_DEPLOYMENT],
  ['GameStatefulSet', STATEFUL_SET],
])('a %s keeps its budget with open gates, while Services come and go', (_, kind) => {
  const createWorkload = (env: ModelEnvironment) => {
    const workload = kind.createWorkload(env);
    workload.readyReaders = [];
    workload.stepOthers = () => {
      workload.readyReaders = env.random.chance(0.1) ? [{ selector: {}, reason: 'a Service selects the pod' }] : [];
    };
    return workload;
  };
  expect(findFailingRolloutSeeds(seeds(300), { ...kind, createWorkload })).toEqual([]);
});
