/**
 * Finds workloads that may have missed a reconcile request. Runs when a process becomes leader and on every resync.
 * Reads only the stores; the dispatcher finds missing workflows.
 *
 * The work queue is in memory, because storing it would cost a write per request. Reconciling every workload instead would add
 * to every history, and delay those that have work. So whatever affects a decision must show in the plan or the status.
 */

import { setImmediate } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Ports } from '../../activities/ports.ts';
import { listCachedWorkloads } from '../../activities/workload/kinds.ts';
import { getCachedState, type ObservedState, planWithBlockers } from '../../activities/workload/plan-input.ts';
import { releaseOf } from '../../core/release-label.ts';
import { hasOpenRollout } from '../../core/rollout/release-gate.ts';
import { findCondition } from '../../core/util/conditions.ts';
import { countExcessRevisions } from '../../core/workload/history-limit.ts';
import { findUnusedHookRuns } from '../../core/workload/plan/hooks/unused-runs.ts';
import type { Plan } from '../../core/workload/plan/types.ts';
import { hasPodsToUpdate } from '../../core/workload/rollout-choice.ts';
import { toFirstSeenTimes } from '../../core/workload/status/blocked-since.ts';
import { computeStatus, equalStatus } from '../../core/workload/status/status.ts';
import type { GameDeploymentStatus } from '../../crds/game-deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { findOwnersOfOrphansToCleanUp } from './orphaned-pods.ts';
import { hasUnobservedGeneration } from './projections.ts';
import { workloadKey } from './queue-keys.ts';

/** Checking a thousand workloads takes a second. Yield this often, so that heartbeats and watches are not blocked. */
const SLICE_MS = 20;

export async function findStaleKeys(ports: Ports): Promise<string[]> {
  return [...(await findStaleWorkloads(ports)), ...findOwnersOfOrphansToCleanUp(ports.stores)];
}

async function findStaleWorkloads(ports: Ports): Promise<string[]> {
  const stale: string[] = [];
  let sliceEndsAt = performance.now() + SLICE_MS;
  for (const workload of listCachedWorkloads(ports.stores)) {
    if (mayBeStale(ports, workload)) stale.push(workloadKey(workload));
    if (performance.now() < sliceEndsAt) continue;
    await setImmediate();
    sliceEndsAt = performance.now() + SLICE_MS;
  }
  return stale;
}

/** Such a member has an open rollout, but only a Command can advance it. That may take days. */
export const isWaitingForRelease = ({ status }: GameWorkload): boolean =>
  findCondition(status?.conditions, 'Ready')?.reason === 'PausedByRelease';

/** Stricter than the resync: a workflow that waits for a pod or a deadline may have to set its timer again. */
export const isSettledWorkload = (ports: Ports, workload: GameWorkload): boolean =>
  !hasOpenRollout(workload.status) &&
  !mayBeStale(ports, workload, (plan) => plan.inTransition || plan.lookAgainAtMs !== undefined);

/** An error marks this workload as stale and does not stop the scan. */
function mayBeStale(ports: Ports, workload: GameWorkload, isWaiting: (plan: Plan) => boolean = () => false): boolean {
  try {
    return isStale(ports, workload, isWaiting);
  } catch (err) {
    const { namespace, name } = workload.metadata;
    ports.log.warn({ err, namespace, name }, 'failed to check whether a workload is stale');
    return true;
  }
}

/**
 * A workload is stale unless it is settled or waits for its Release, has nothing to write or clean up, and has an accurate
 * status.
 */
function isStale(ports: Ports, workload: GameWorkload, isWaiting: (plan: Plan) => boolean): boolean {
  const { status } = workload;
  const isOpen = hasOpenRollout(status);
  if (hasUnobservedGeneration(workload) || status?.moving === true) return true;
  if (isOpen && !isWaitingForRelease(workload)) return true;
  const snapshot = readCachedSnapshot(ports, workload);
  if (snapshot === undefined || !snapshot.isRecorded) return true;
  const plan = planWithBlockers(snapshot);
  const hasUnusedHookRuns = () => findUnusedHookRuns(snapshot.input).length > 0;
  return (
    plan.moves.length > 0 ||
    isWaiting(plan) ||
    hasPodsAtOtherRevisions(workload, plan) ||
    hasUnusedHookRuns() ||
    countExcessRevisions(snapshot.input) > 0 ||
    !(isOpen ? isMemberAtRest(workload, plan) : isStatusUpToDate(snapshot, plan))
  );
}

/** The allowance is null, so the plan contains only scaling and pod replacement, and no updates. */
function readCachedSnapshot(ports: Ports, { kind, metadata }: GameWorkload): ObservedState | undefined {
  const { namespace = '', name, uid } = metadata;
  return getCachedState(ports, {
    key: { kind, namespace, name },
    uid,
    context: { allowance: null, unresolved: [], issued: [], backOff: { count: 0, untilMs: 0 }, gates: {} },
    fence: { written: {}, gone: [] },
  });
}

/** Pods of another revision mean that they are being rolled back, or that a workflow was terminated while doing so. */
function hasPodsAtOtherRevisions({ status }: GameWorkload, { counts }: Plan): boolean {
  const expected = status?.release?.gate === 'Updated' ? status.updateRevision : status?.currentRevision;
  return hasPodsToUpdate(counts, expected);
}

/** The status of an open rollout cannot be recomputed without its workflow, so this compares what the stores can tell. */
function isMemberAtRest(workload: GameWorkload, { blockers, inTransition, counts }: Plan): boolean {
  const status: GameDeploymentStatus = workload.status ?? {};
  const { replicas, readyReplicas, availableReplicas, fleet } = status;
  return (
    blockers.length === 0 &&
    !inTransition &&
    status.release?.name === releaseOf(workload) &&
    isDeepStrictEqual(
      [replicas, readyReplicas, availableReplicas, fleet, status.release?.waitsForPlayers],
      [counts.replicas, counts.ready, counts.available, counts.fleet, counts.waitsForPlayers],
    )
  );
}

/**
 * The status of a settled workload depends only on the object and its pods. A difference from the stored status means
 * that an event was missed, such as a readiness change or a new annotation.
 */
function isStatusUpToDate({ input, workload }: ObservedState, plan: Plan): boolean {
  const since = toFirstSeenTimes(workload.status?.waiting);
  const status = computeStatus({ planInput: input, plan, view: null, moving: false, consumedResume: [], since });
  return equalStatus(workload.status, status);
}
