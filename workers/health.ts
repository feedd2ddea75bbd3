/** Derives the results of the liveness and readiness probes from the controller's state. */

import type { Stores } from '../activities/ports.ts';
import type { HealthSource } from './health-server.ts';
import type { Metrics } from './metrics/registry.ts';
import type { TemporalHealthCheck } from './temporal/health-check.ts';
import type { TaskWorkers } from './temporal/task-workers.ts';

/** The state that the health probes report. Filled in during startup. */
export interface HealthState {
  /** The last error while waiting for the API server. */
  clusterProblem?: string;
  stores?: Stores;
  workers?: TaskWorkers;
  temporalHealth: TemporalHealthCheck;
}

export function createHealthSource(state: HealthState, { registry }: Metrics): HealthSource {
  const unsynced = () =>
    Object.entries(state.stores ?? {})
      .filter(([, store]) => !store.isSynced || !store.isFresh())
      .map(([name]) => `the ${name} cache is not up to date`);
  const isRunning = () => state.workers?.areRunning() === true;
  const problems = () =>
    [state.clusterProblem, state.temporalHealth.problem].filter((problem) => problem !== undefined);
  return {
    unhealthy: () => (state.workers === undefined || isRunning() ? [] : ['a Temporal worker is not running']),
    unready: () => [...(isRunning() ? [] : ['the Temporal workers are not running yet']), ...problems(), ...unsynced()],
    metrics: async () => ({ contentType: registry.contentType, text: await registry.metrics() }),
  };
}
