/**
 * Finishes the removals of core/admission/requests.ts. It repeats the admission server's review, and deletes the
 * pod once that allows it. It needs neither Temporal nor the webhooks.
 */

import type { RecorderPorts } from '../../activities/ports.ts';
import { isRemovalAllowed } from '../../core/admission/protection.ts';
import { isDeletedWithPods, isRestartRequested } from '../../core/admission/requests.ts';
import { awaitsTurn } from '../../core/guards/restart-turn.ts';
import { isGuarded } from '../../core/guards/select.ts';
import { findGuardedGrace, findLongerGrace } from '../../core/pods/grace-period.ts';
import { findTaintEvictionMs } from '../../core/pods/node-taints.ts';
import { isActive } from '../../core/pods/predicates.ts';
import { holdsUpDrains } from '../../core/pods/protected.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { PodRemovalPorts } from '../admission/judge-stop.ts';
import { reviewRemoval } from '../admission/pod-removal.ts';
import { listServers, type ServerPorts } from '../players/servers.ts';
import type { CachedServer, Duty } from './loop.ts';

/** Changes of the pod and its HookRun come at once. This is for claims and results that expire, and is below their validity. */
const REPEAT_MS = 20_000;
const TURN_CHECK_MS = 2_000;

export type RemovalPorts = PodRemovalPorts & ServerPorts & Pick<RecorderPorts, 'recorder'>;

export const finishRemovals = (ports: RemovalPorts): Duty => ({
  failureMessage: 'failed to finish the removal of a pod; retrying',
  concurrency: 16,
  hasWork: (server) => findDueMs(server) < Number.POSITIVE_INFINITY,
  async perform(server, signal) {
    const dueInMs = findDueMs(server) - ports.nowMs();
    if (dueInMs > 0) return { afterMs: Math.min(dueInMs, REPEAT_MS) };
    const { pod, workload } = server;
    const isInTurn =
      workload?.kind !== 'PlayerGuard' ||
      isRemovalAllowed(pod) ||
      !awaitsTurn(pod, listServers(ports, workload), ports.nowMs());
    if (!isInTurn) return { afterMs: TURN_CHECK_MS };
    await remove(ports, server, signal);
    return { afterMs: REPEAT_MS };
  },
});

/** From when the caches show a request. The task player-guards turns the deletion of a guarded pod's owner into one to restart. */
function findDueMs({ pod, workload, node }: CachedServer): number {
  if (!isActive(pod) || (workload === undefined && !isGuarded(pod))) return Number.POSITIVE_INFINITY;
  if (isRestartRequested(pod)) return 0;
  if (workload === undefined || workload.kind === 'PlayerGuard') return findTaintEvictionMs(pod, node);
  // Kubernetes removes the other pods itself.
  if (!holdsUpDrains(workload)) return Number.POSITIVE_INFINITY;
  return isDeletedWithPods(workload) ? 0 : findTaintEvictionMs(pod, node);
}

async function remove(
  ports: RemovalPorts,
  { pod: cached, workload }: CachedServer,
  signal: AbortSignal,
): Promise<void> {
  const { namespace = '', name, uid } = cached.metadata;
  const { response, pod } = await reviewRemoval(
    ports,
    { namespace, name, uid, kind: 'stored', isDryRun: false },
    signal,
  );
  if (pod === undefined) return;
  const record = (type: 'Normal' | 'Warning', reason: string, message: string): void =>
    recordEvent(ports.recorder, { ...pod, apiVersion: 'v1', kind: 'Pod' }, 'Stop', { type, reason, message });
  if (!response.allowed) return record('Normal', 'RemovalWaiting', response.message);
  const gracePeriodSeconds =
    workload?.kind === 'PlayerGuard' ? findGuardedGrace(pod) : workload && findLongerGrace(workload, pod);
  const options = { uid, resourceVersion: pod.metadata.resourceVersion, gracePeriodSeconds, signal };
  const failure = await ports.client.delete(pods, pod.metadata, options).then(
    () => undefined,
    (error: unknown) => error,
  );
  // The pod may have been claimed or orphaned since the review. That change brings the next one.
  if (isApiError(failure, 'conflict', 'notFound')) return;
  // After any other failure, the deletion may have been applied.
  if (response.warning !== undefined) record('Warning', 'RemovedWithWarning', response.warning);
  if (failure !== undefined) throw failure;
}
