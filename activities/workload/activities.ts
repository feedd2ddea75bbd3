/** Temporal entry points of the activities that apply waves and write a workload's revisions, status, events and `paused` field. */
import { type Attempt, currentAttempt, withHeartbeat } from '../attempt.ts';
import type { CheckpointedActivities } from '../checkpointed.ts';
import type { RecorderPorts } from '../ports.ts';
import { recordAndObserve } from '../revisions/record-and-observe.ts';
import type { RevisionActivities } from '../revisions/types.ts';
import { applyWaves } from './apply-waves.ts';
import { report } from './report.ts';
import type { WorkloadActivities, WorkloadKey } from './types.ts';
import { reportingUnexpected } from './unexpected-errors.ts';
import { writePaused } from './write-paused.ts';

/** These activities belong to the move task queue. */
export function createBookkeepingActivities(
  ports: RecorderPorts,
): Pick<WorkloadActivities, 'report' | 'writePaused'> & RevisionActivities {
  const run = <T>({ key }: { key: WorkloadKey }, work: (attempt: Attempt) => Promise<T>): Promise<T> => {
    const attempt = currentAttempt();
    return withHeartbeat(attempt, () => reportingUnexpected(ports, key, attempt.signal, () => work(attempt)));
  };
  return {
    report: (request) => run(request, (attempt) => report(ports, request, attempt)),
    recordRevision: (request) => run(request, (attempt) => recordAndObserve(ports, request, attempt)),
    writePaused: (request) => run(request, (attempt) => writePaused(ports, request, attempt)),
  };
}

export function createWaveActivities(
  ports: RecorderPorts,
  checkpointed: CheckpointedActivities,
): Pick<WorkloadActivities, 'applyWaves'> {
  return { applyWaves: (request) => checkpointed.run((attempt) => applyWaves(ports, request, attempt)) };
}
