/** One `kubectl apply` that changes more workloads than may start at once. */
import { expect } from 'vitest';
import { MAX_STARTING_WORKLOADS } from '../../../workers/dispatch/spec-change-limiter.ts';
import type { WorkloadScenarios } from './fixture.ts';
import { gameDeployment } from './manifests.ts';

const NAMES = Array.from({ length: MAX_STARTING_WORKLOADS + 16 }, (_, index) => `zone-${index}`);

export const bulkEdit: WorkloadScenarios = {
  'creates and updates every workload of a bulk edit': async (fixture) => {
    const ns = await fixture.namespace('bulk');
    for (const image of ['game:1', 'game:2']) {
      await ns.apply(...NAMES.map((name) => gameDeployment(name, { replicas: 1, image })));
      const pods = await ns.untilPods({ [image]: NAMES.length });
      expect(pods.map(({ metadata }) => metadata.labels?.app).sort()).toEqual(NAMES.toSorted());
    }
  },
};
