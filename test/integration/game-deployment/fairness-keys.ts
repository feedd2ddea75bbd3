/** The keys by which namespaces take turns in Temporal's task queues. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { createPausedCanary } from './pauses.ts';

export const fairnessKeys: WorkloadScenarios = {
  'workflows have the namespace as their fairness key': async (fixture) => {
    const ns = await fixture.namespace('fair');
    await createPausedCanary(ns);
    for (const id of [ns.workloadId('lobby'), ns.rolloutId('lobby')]) {
      const { priority } = await fixture.temporalClient.workflow.getHandle(id).describe();
      expect(priority?.fairnessKey).toBe(ns.name);
    }
  },
};
