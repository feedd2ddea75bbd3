/** Temporal entry points of the activities that observe and write pods. */
import { currentAttempt } from '../attempt.ts';
import { observe, observeLocal } from '../workload/observe.ts';
import type { WorkloadActivities } from '../workload/types.ts';
import { reportingUnexpected } from '../workload/unexpected-errors.ts';
import { type CleanupPorts, cleanUpOrphans } from './orphan-cleanup.ts';
import type { PodActivities } from './types.ts';

/**
 * The implementations assume a heartbeat timeout of 10 s and these start-to-close timeouts: 10 min for `observe`, and
 * 2 min for `releasePods`.
 */
export function createPodActivities(
  ports: CleanupPorts,
): PodActivities & Pick<WorkloadActivities, 'observe' | 'lookNow'> {
  return {
    observe(request) {
      const attempt = currentAttempt();
      return reportingUnexpected(ports, request.key, attempt.signal, () => observe(ports, request, attempt));
    },
    lookNow: (request) => observeLocal(ports, request, currentAttempt().signal),
    releasePods: (request) => cleanUpOrphans(ports, request, currentAttempt()),
  };
}
