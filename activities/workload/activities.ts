/** Temporal entry points of the activities that apply waves and write a workload's revisions, status, events and `paused` field. */
import { currentAttempt, withHeartbeat } from '../attempt.ts';
import type { CheckpointedActivities } from '../checkpointed.ts';
import type { RecorderPorts } from '../ports.ts';
import { recordAndObserve } from '../revisions/record-and-observe.ts';
import type { RevisionActivities } from '../revisions/types.ts';
import { applyWaves } from './apply-waves.ts';
import { report } from './report.ts';
import type { WorkloadActivities } from './types.ts';
import { writePaused } from './write-paused.ts';

/** These activities belong to the move task queue. */
export function createBookkeepingActivities(
  ports: RecorderPorts,
): Pick<WorkloadActivities, 'report' | 'writePaused'> & RevisionActivities {
  return {
    async report(request) {
      const attempt = currentAttempt();
      return await withHeartbeat(attempt, () => report(ports, request, attempt));
    },
    async recordRevision(request) {
      const attempt = currentAttempt();
      return await withHeartbeat(attempt, () => recordAndObserve(ports, request, attempt));
    },
    async writePaused(request) {
      const attempt = currentAttempt();
      return await withHeartbeat(attempt, () => writePaused(ports, request, attempt));
    },
  };
}

export function createWaveActivities(
  ports: RecorderPorts,
  checkpointed: CheckpointedActivities,
): Pick<WorkloadActivities, 'applyWaves'> {
  return { applyWaves: (request) => checkpointed.run((attempt) => applyWaves(ports, request, attempt)) };
}
