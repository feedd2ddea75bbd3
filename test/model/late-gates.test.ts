/** The write that opens a new pod's readiness gate has no resourceVersion, so it can commit in any later state. */
import { expect, test } from 'vitest';
import { getReadinessGateState, hasReadinessGate } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { DEPLOYMENT, STATEFUL_SET } from './kinds.ts';
import { Simulation } from './simulation.ts';
import { applyFirstGate } from './writes.ts';

test.each([
  ['GameDeployment', DEPLOYMENT],
  ['GameStatefulSet', STATEFUL_SET],
])('the first gate of every pod of a %s is written again after each step', (_name, kind) => {
  let onClosedGate = 0;
  for (let seed = 1; seed <= 40; seed += 1) {
    const simulation = new Simulation(seed, kind).startRollout();
    const { api } = simulation;
    const firstSeen = new Map<string | undefined, Pod>();
    for (let step = 0; step < 150; step += 1) {
      simulation.stepWithFaults();
      for (const pod of api.pods.values())
        if (hasReadinessGate(pod) && !firstSeen.has(pod.metadata.uid)) firstSeen.set(pod.metadata.uid, pod);
      onClosedGate += [...api.pods.values()].filter((pod) => getReadinessGateState(pod) === 'closed').length;
      for (const pod of firstSeen.values()) applyFirstGate(simulation, pod);
    }
    expect(simulation.run(0), `seed ${seed}`).toEqual([]);
  }
  expect(onClosedGate).toBeGreaterThan(100);
});
