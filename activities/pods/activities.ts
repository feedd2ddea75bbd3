/** Temporal entry points of the activities that observe and write pods. */
import { currentAttempt } from '../attempt.ts';
import { observe, observeLocal } from '../workload/observe.ts';
import type { WorkloadActivities } from '../workload/types.ts';
import { reportingUnexpected } from '../workload/unexpected-errors.ts';
import { runMoves } from './moves.ts';
import { type CleanupPorts, cleanUpOrphans } from './orphan-cleanup.ts';
import type { MoveRequest, PodActivities } from './types.ts';

/**
 * The implementations assume a heartbeat timeout of 10 s and these start-to-close timeouts: 10 min for `observe`, 60 s
 * for moves, 2 min for `releasePods`. The five move activities share one implementation. Their names only make workflow
 * histories easier to read.
 */
export function createPodActivities(
  ports: CleanupPorts,
): PodActivities & Pick<WorkloadActivities, 'observe' | 'lookNow'> {
  const move = (request: MoveRequest) => runMoves(ports, request, currentAttempt());
  return {
    observe(request) {
      const attempt = currentAttempt();
      return reportingUnexpected(ports, request.key, attempt.signal, () => observe(ports, request, attempt));
    },
    lookNow: (request) => observeLocal(ports, request, currentAttempt().signal),
    createPods: move,
    deletePods: move,
    updatePodsInPlace: move,
    markPods: move,
    adoptPods: move,
    releasePods: (request) => cleanUpOrphans(ports, request, currentAttempt()),
  };
}
