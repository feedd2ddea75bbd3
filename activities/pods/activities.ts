/** The activities that observe and move pods, as Temporal calls them: each takes its attempt from the running context. */
import { currentAttempt } from '../attempt.ts';
import { lookNow, observe } from '../workload/observe.ts';
import type { WorkloadActivities } from '../workload/types.ts';
import { runMoves } from './moves.ts';
import { type ReleasePorts, releasePods } from './release.ts';
import type { MoveRequest, PodActivities } from './types.ts';

/**
 * Timeouts they are made for: observe start-to-close 10 min, moves 60 s, releasePods 2 min; all heartbeat every second
 * with a timeout of 10 s. The five moves differ by name only, so that a history can be read.
 */
export function createPodActivities(
  ports: ReleasePorts,
): PodActivities & Pick<WorkloadActivities, 'observe' | 'lookNow'> {
  const move = (request: MoveRequest) => runMoves(ports, request, currentAttempt());
  return {
    observe: (request) => observe(ports, request, currentAttempt()),
    lookNow: (request) => lookNow(ports, request, currentAttempt().signal),
    createPods: move,
    deletePods: move,
    updatePodsInPlace: move,
    markPods: move,
    adoptPods: move,
    releasePods: (request) => releasePods(ports, request, currentAttempt()),
  };
}
