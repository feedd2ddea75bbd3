/**
 * Cleans up pods after their workload was deleted with `--cascade=orphan`. Removes marks and opens the readiness gates
 * of partly updated pods, so that the pods no longer depend on Holdfast. Skips pods that have a controller.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { hasWorkloadIdentity, identityLabelOf } from '../../core/pods/adoption.ts';
import { buildReadinessGateOnPatch } from '../../core/pods/in-place/patches.ts';
import { patchStageOf } from '../../core/pods/in-place/state.ts';
import { getMarkedHookRunNames, REMOVE_ALL_MARKS } from '../../core/pods/marks.ts';
import { getReadinessGateState, isActive } from '../../core/pods/predicates.ts';
import { hasController } from '../../core/util/ownership.ts';
import { formatStatusMessage } from '../../core/util/status-message.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { type EventRecorder, recordWarning } from '../../kubernetes/event-recorder.ts';
import { pods as podType } from '../../kubernetes/resource-types.ts';
import { listShared } from '../../kubernetes/shared-list.ts';
import { type Attempt, withHeartbeat } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import type { WorkloadKey } from '../workload/types.ts';
import { findPodHookRun, terminateAndDeleteHookRun } from './marks.ts';
import type { WriteOutcome } from './write-outcome.ts';
import { type PodPatch, patchPod, type WriteTools } from './writes.ts';

export interface CleanupPorts extends Ports {
  recorder: Pick<EventRecorder, 'record'>;
}

/**
 * A restart may never show in the pod status. After this long the gate is opened anyway, and the pod's probes decide.
 */
const RESTART_TIMEOUT_MS = 40_000;
const POLL_INTERVAL_MS = 1_000;

/**
 * Loops until all pods are cleaned up.
 * @throws ApiError if pods cannot be listed.
 * @throws Error if some pods were not cleaned up in time, so that Temporal retries. Each of them gets a warning event.
 */
export async function cleanUpOrphans(
  ports: CleanupPorts,
  request: { key: WorkloadKey; uid: string },
  attempt: Attempt,
): Promise<void> {
  await withHeartbeat(attempt, async () => {
    const { signal } = attempt;
    const endsAt = ports.monotonicMs() + RESTART_TIMEOUT_MS;
    const tools = { client: ports.client, nowMs: ports.nowMs, fence: { isOpen: () => !signal.aborted } };
    for (;;) {
      const remaining = await listPodsToCleanUp(ports, request.key, signal);
      if (remaining.length === 0) return;
      const isTimedOut = ports.monotonicMs() >= endsAt;
      // Only wait for restarts in progress. Containers still pending in an ordered update keep their old image.
      const canCleanUp = (pod: Pod) => isTimedOut || patchStageOf(pod, ports.nowMs()).stage !== 'restarting';
      const due = remaining.filter(canCleanUp);
      const failures = await Promise.all(due.map((pod) => cleanUp(ports, tools, pod)));
      if (isTimedOut && failures.some((failure) => failure !== null)) {
        for (const [index, pod] of due.entries())
          recordCleanupFailure(ports, request.key, pod, failures[index] ?? null);
        throw new Error(`pods of ${request.key.name} could not be released yet`);
      }
      await delay(POLL_INTERVAL_MS, undefined, { signal });
    }
  });
}

/** Lists the pods that need a cleanup and whose names match the workload. */
async function listPodsToCleanUp({ client }: Ports, key: WorkloadKey, signal: AbortSignal): Promise<Pod[]> {
  const { namespace, kind, name } = key;
  const items = await listShared(client, podType, { namespace, labelSelector: identityLabelOf(kind), signal });
  return items.filter((pod) => {
    return needsOrphanCleanup(pod) && hasWorkloadIdentity(kind, name, pod);
  });
}

/** Whether an orphaned pod still has a mark, or a readiness gate that is not True. */
export const needsOrphanCleanup = (pod: Pod): boolean =>
  !hasController(pod) && isActive(pod) && (isMarked(pod) || isGateBlocking(pod));

function recordCleanupFailure(
  { recorder }: CleanupPorts,
  { kind, name }: WorkloadKey,
  pod: Pod,
  failure: string | null,
): void {
  if (failure === null) return;
  const message = formatStatusMessage(
    `${kind} ${name} was deleted, and this pod could not be released: ${failure}; will retry`,
  );
  recordWarning(recorder, { ...pod, apiVersion: 'v1', kind: 'Pod' }, 'Release', { reason: 'FailedRelease', message });
}

const isMarked = ({ metadata }: Pod): boolean =>
  Object.keys(REMOVE_ALL_MARKS).some((key) => metadata.annotations?.[key] !== undefined);

const isGateBlocking = (pod: Pod): boolean =>
  getReadinessGateState(pod) === 'closed' || getReadinessGateState(pod) === 'absent';

/** Returns null if the pod is cleaned up or gone, and otherwise the reason for the failure. */
async function cleanUp(ports: Ports, tools: WriteTools, pod: Pod): Promise<string | null> {
  const unmarked = isMarked(pod) ? await patchPod(tools, pod, unmarkPatch) : { result: 'done' as const, pod };
  if (unmarked.result !== 'done' || unmarked.pod === undefined) return describeFailure(unmarked);
  await deleteHookRuns(ports, tools, pod);
  return isGateBlocking(unmarked.pod) ? describeFailure(await patchPod(tools, unmarked.pod, openPatch(ports))) : null;
}

/** Skips HookRuns that are missing from the store. */
async function deleteHookRuns({ stores, log }: Ports, tools: WriteTools, { metadata, ...pod }: Pod): Promise<void> {
  const { namespace = '' } = metadata;
  for (const name of getMarkedHookRunNames({ metadata, ...pod })) {
    const stored = stores.hookRuns.get({ namespace, name });
    const uid = stored && findPodHookRun(name, metadata.uid, [stored])?.metadata.uid;
    const warn = (err: unknown) => log.warn({ err, hookRun: name }, 'failed to delete HookRun');
    if (uid !== undefined) await terminateAndDeleteHookRun(tools, { namespace, name, uid }, warn);
  }
}

function describeFailure(outcome: WriteOutcome): string | null {
  if (outcome.result === 'done' || outcome.result === 'gone') return null;
  return outcome.result === 'refused' ? outcome.message : 'the write got no response or conflicted with another write';
}

const unmarkPatch: PodPatch = {
  body: ({ metadata: { uid, resourceVersion } }) => ({
    metadata: { uid, resourceVersion, annotations: REMOVE_ALL_MARKS },
  }),
  isDone: (pod) => !isMarked(pod),
  isDisruptive: false,
  isStillWanted: isMarked,
};

const openPatch = ({ nowMs }: Ports): PodPatch => ({
  body: (pod) => buildReadinessGateOnPatch(pod, nowMs()),
  subresource: 'status',
  isDone: (pod) => getReadinessGateState(pod) === 'open',
  isDisruptive: false,
  isStillWanted: isGateBlocking,
});
