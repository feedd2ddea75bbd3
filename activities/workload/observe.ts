import type { Plan } from '../../core/workload/plan/types.ts';
import { computeStatusKey, shouldReturn } from '../../core/workload/plan/wave.ts';
import { progressScore } from '../../core/workload/progress.ts';
import { hasUnsignaledBlocker } from '../../core/workload/rollout-notifications.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { type Attempt, OBSERVE_HEARTBEAT_MS, withHeartbeat } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import { requestPulls } from '../prewarm/request-pulls.ts';
import { ChangeNotifier } from './change-notifier.ts';
import { buildEmptyObservation, buildObservation, hashTriggerAnnotations } from './observation.ts';
import { findPendingEdit } from './pending-edit.ts';
import { type ObservedState, planWithBlockers, readObservedState } from './plan-input.ts';
import { PlanPacer } from './plan-pacer.ts';
import { buildStatusKeyInput } from './status-key.ts';
import type { ObserveRequest, WorkloadKey, WorkloadObservation } from './types.ts';

/** Keeps a constantly changing pod from holding an observation past the activity's timeout. */
const MAX_LONG_POLL_MS = 300_000;

/**
 * Returns when there is something to do or to report, and at most 60 s after the last change.
 * @throws ApiError if neither the stores nor the API server can be read.
 * @throws the signal's reason on cancellation.
 */
export async function observe(ports: Ports, request: ObserveRequest, attempt: Attempt): Promise<WorkloadObservation> {
  const poll = async () => {
    try {
      return await waitForObservation(ports, request, attempt.signal);
    } catch (error) {
      attempt.signal.throwIfAborted();
      throw error;
    }
  };
  return withHeartbeat(attempt, poll, OBSERVE_HEARTBEAT_MS);
}

/** Observes once, without waiting for work. @throws like `observe`. */
export async function observeOnce(
  ports: Ports,
  request: ObserveRequest,
  signal: AbortSignal,
): Promise<WorkloadObservation> {
  const result = await readObservedState(ports, { ...request, minGeneration: request.handled.generation }, signal);
  if (result.state !== 'live') return buildEmptyObservation(ports, request, result);
  const plan = makePlan(ports, request.key, result.observed);
  return buildObservation(request, result.observed, plan, hasNothingToDo(plan));
}

/** Signals are delayed while a local activity runs, so longer waits for the stores are left to `observe`. */
const LOCAL_TIMEOUT_MS = 2_000;

/**
 * The `lookNow` activity. Returns undefined if `observe` would wait, for work or for the stores. @throws like
 * `observe`.
 */
export async function observeLocal(
  ports: Ports,
  request: ObserveRequest,
  signal: AbortSignal,
): Promise<WorkloadObservation | undefined> {
  // A local activity cannot wait for its turn, so the workflow falls back to `applyWaves`, which can.
  const edit = findPendingEdit(ports.stores, request);
  if (edit !== undefined && ports.turns?.edits.tryTake(edit) === false) return undefined;
  const timeout = AbortSignal.timeout(LOCAL_TIMEOUT_MS);
  try {
    return await observeIfReady(ports, request, AbortSignal.any([signal, timeout]));
  } catch (error) {
    signal.throwIfAborted();
    if (!timeout.aborted) throw error;
    return undefined;
  }
}

async function observeIfReady(
  ports: Ports,
  request: ObserveRequest,
  signal: AbortSignal,
): Promise<WorkloadObservation | undefined> {
  const result = await readObservedState(ports, { ...request, minGeneration: request.handled.generation }, signal);
  if (result.state !== 'live') return buildEmptyObservation(ports, request, result);
  const { observed } = result;
  const plan = makePlan(ports, request.key, observed);
  await requestPulls(ports, plan, signal);
  const { asOfMs } = observed;
  const changedAtMs = isStillWaitingForHooks(request, observed, plan) ? Number.NEGATIVE_INFINITY : asOfMs;
  const decision = decideWait(request, observed, plan, { changedAtMs, startedAtMs: asOfMs });
  return typeof decision === 'number' ? undefined : buildObservation(request, observed, plan, decision.isQuiet);
}

/**
 * Such a workflow has been asleep, and a hook's result wakes it at once. It would otherwise watch its pods for another
 * minute after each resync, which costs 20 heartbeats.
 */
const isStillWaitingForHooks = ({ shown }: ObserveRequest, observed: ObservedState, plan: Plan): boolean =>
  observed.workload.status?.moving !== true &&
  plan.blockers.length > 0 &&
  plan.blockers.every(({ reason }) => reason === 'GateWaiting') &&
  shown?.key === computeStatusKey(buildStatusKeyInput(observed, plan));

const hasNothingToDo = ({ moves, inTransition }: Plan): boolean => moves.length === 0 && !inTransition;

interface Planning {
  pacer?: PlanPacer;
  /** Is called with each plan. Returns when to write the status, if that cannot wait for `shown.againAtMs`. */
  findStatusDueMs?: (observed: ObservedState, plan: Plan) => number | undefined;
}

/** `observe` without the heartbeats. */
export async function waitForObservation(
  ports: Ports,
  request: ObserveRequest,
  signal: AbortSignal,
  { pacer = new PlanPacer(ports), findStatusDueMs }: Planning = {},
): Promise<WorkloadObservation> {
  const startedAtMs = ports.nowMs();
  let { fence, quorum } = request;
  const minGeneration = request.handled.generation;
  let changes: ChangeNotifier | undefined;
  const listenTo = (workload: GameWorkload): ChangeNotifier => (changes ??= new ChangeNotifier(ports, workload));
  const plans = new WeakMap<ObservedState, Plan>();
  const planOf = (observed: ObservedState): Plan =>
    plans.getOrInsertComputed(observed, () => {
      const plannedAt = ports.monotonicMs();
      const plan = makePlan(ports, request.key, observed);
      pacer.recordPlan(observed.workload, plan, ports.monotonicMs() - plannedAt);
      return plan;
    });
  try {
    for (;;) {
      await pacer.waitUntilDue(signal);
      const result = await readObservedState(ports, { ...request, fence, quorum, minGeneration }, signal, {
        onStoresRead: (workload) => listenTo(workload).markRead(),
        planOf,
      });
      if (result.state !== 'live') return buildEmptyObservation(ports, request, result);
      const { observed } = result;
      const plan = planOf(observed);
      await requestPulls(ports, plan, signal);
      fence = observed.fence;
      quorum = false;
      const times = { changedAtMs: changes?.changedAtMs ?? observed.asOfMs, startedAtMs };
      const dueAtMs = findStatusDueMs?.(observed, plan);
      const shown = dueAtMs === undefined ? request.shown : { key: '', againAtMs: dueAtMs };
      const untilMs = decideWait({ ...request, shown }, observed, plan, times);
      if (typeof untilMs !== 'number') return buildObservation(request, observed, plan, untilMs.isQuiet);
      await listenTo(observed.workload).next(untilMs - ports.nowMs(), signal);
      await pacer.collectChanges(signal);
    }
  } finally {
    changes?.close();
  }
}

function makePlan(ports: Ports, key: WorkloadKey, observed: ObservedState): Plan {
  const startedAt = ports.monotonicMs();
  let succeeded = false;
  try {
    const plan = planWithBlockers(observed);
    succeeded = true;
    return plan;
  } finally {
    ports.metrics.planMade(key, ports.monotonicMs() - startedAt, succeeded);
  }
}

/** Progress restarts the deadline, and waiting for a hook stops it. */
const affectsProgressDeadline = ({ progress, rolloutBlocker }: ObserveRequest, plan: Plan): boolean =>
  progressScore(plan.counts) > (progress?.stages ?? 0) || hasUnsignaledBlocker(plan, rolloutBlocker);

interface WaitTimes {
  changedAtMs: number;
  startedAtMs: number;
}

/** Returns the time until which to keep waiting, or an object if the observation should return now. */
function decideWait(
  request: ObserveRequest,
  observed: ObservedState,
  plan: Plan,
  times: WaitTimes,
): number | { isQuiet: boolean } {
  const { workload, asOfMs } = observed;
  const { handled } = request;
  const { generation = 0 } = workload.metadata;
  const decision = shouldReturn({
    plan,
    isSpecNew:
      !observed.isRecorded ||
      generation !== handled.generation ||
      hashTriggerAnnotations(workload) !== handled.triggers,
    isReachedReported: request.toldReached,
    reportedBlockerKey: request.toldBlocked,
    isStatusCurrent:
      request.shown === undefined || request.shown.key === computeStatusKey(buildStatusKeyInput(observed, plan)),
    nextStatusAtMs: request.shown?.againAtMs ?? 0,
    progressFromMs: affectsProgressDeadline(request, plan) ? request.progress?.fromMs : undefined,
    changedAtMs: times.changedAtMs,
    nowMs: asOfMs,
  });
  const isTimedOut = asOfMs >= times.startedAtMs + MAX_LONG_POLL_MS;
  if (decision.return) return { isQuiet: hasNothingToDo(plan) || decision.why === 'idle' };
  return isTimedOut ? { isQuiet: false } : decision.untilMs;
}
