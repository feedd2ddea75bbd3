/**
 * Implements `observe` and its local variant `lookNow`. `observe` long-polls the stores for one workload until a wave
 * of moves is worth running. Both are read-only.
 */
import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { hashSteps, stepsOf, toSteps } from '../../core/rollout/steps-hash.ts';
import {
  PAUSED_AT_ANNOTATION,
  RESUME_ANNOTATION,
  SUSPEND_ANNOTATION,
  WRITE_PAUSED_ANNOTATION,
} from '../../core/well-known-keys.ts';
import { NO_PODS } from '../../core/workload/plan/counts.ts';
import { isCreatedInFull } from '../../core/workload/plan/create-batch.ts';
import { findObsoleteCommandPods } from '../../core/workload/plan/hooks/deleted-pods.ts';
import { getActiveSpecPartition } from '../../core/workload/plan/limits.ts';
import type { Plan } from '../../core/workload/plan/types.ts';
import { pruneIssuedPods, pruneUnresolvedWrites } from '../../core/workload/plan/unresolved-writes.ts';
import {
  computeStatusKey,
  MAX_BLOCKERS,
  selectWave,
  shouldReturn,
  usualTimeToReadyMs,
} from '../../core/workload/plan/wave.ts';
import { progressScore } from '../../core/workload/progress.ts';
import { isFirstCreation } from '../../core/workload/rollout-choice.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { type Attempt, OBSERVE_HEARTBEAT_MS, withHeartbeat } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import { ChangeNotifier } from './change-notifier.ts';
import {
  type ObservedState,
  type ObservedStateResult,
  planWithBlockers,
  readObservedState,
  recoverRollout,
} from './plan-input.ts';
import { buildStatusKeyInput } from './status-key.ts';
import type { Observation, ObserveRequest, RolloutSpec, WorkloadKey } from './types.ts';

const MIN_PLAN_INTERVAL_MS = 250;
/** Keeps a constantly changing pod from holding an observation past the activity's timeout. */
const MAX_LONG_POLL_MS = 300_000;

/**
 * Returns when there is something to do or to report, and at most 60 s after the last change.
 * @throws ApiError if neither the stores nor the API server can be read.
 * @throws the signal's reason on cancellation.
 */
export async function observe(ports: Ports, request: ObserveRequest, attempt: Attempt): Promise<Observation> {
  const poll = async () => {
    try {
      return await longPoll(ports, request, attempt.signal);
    } catch (error) {
      attempt.signal.throwIfAborted();
      throw error;
    }
  };
  return withHeartbeat(attempt, poll, OBSERVE_HEARTBEAT_MS);
}

/** Observes once, without waiting for work. @throws like `observe`. */
export async function observeOnce(ports: Ports, request: ObserveRequest, signal: AbortSignal): Promise<Observation> {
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
): Promise<Observation | undefined> {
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
): Promise<Observation | undefined> {
  const result = await readObservedState(ports, { ...request, minGeneration: request.handled.generation }, signal);
  if (result.state !== 'live') return buildEmptyObservation(ports, request, result);
  const { observed } = result;
  const plan = makePlan(ports, request.key, observed);
  const { asOfMs } = observed;
  const movesSinceMs = plan.moves.length === 0 ? undefined : (request.cutShortSinceMs ?? asOfMs);
  const decision = decideWait(request, observed, plan, { movesSinceMs, changedAtMs: asOfMs, startedAtMs: asOfMs });
  return typeof decision === 'number' ? undefined : buildObservation(request, observed, plan, decision.isQuiet);
}

const hasNothingToDo = ({ moves, inTransition }: Plan): boolean => moves.length === 0 && !inTransition;

async function longPoll(ports: Ports, request: ObserveRequest, signal: AbortSignal): Promise<Observation> {
  const startedAtMs = ports.nowMs();
  let { fence, quorum } = request;
  const minGeneration = request.handled.generation;
  let changes: ChangeNotifier | undefined;
  let movesSinceMs: number | undefined;
  try {
    for (;;) {
      const result = await readObservedState(ports, { ...request, fence, quorum, minGeneration }, signal);
      if (result.state !== 'live') return buildEmptyObservation(ports, request, result);
      const { observed } = result;
      fence = observed.fence;
      quorum = false;
      const plannedAt = ports.monotonicMs();
      const plan = makePlan(ports, request.key, observed);
      movesSinceMs = plan.moves.length === 0 ? undefined : (movesSinceMs ?? request.cutShortSinceMs ?? observed.asOfMs);
      changes ??= new ChangeNotifier(ports.stores, observed.workload, ports.nowMs);
      const times = { movesSinceMs, changedAtMs: changes.changedAtMs, startedAtMs };
      const untilMs = decideWait(request, observed, plan, times);
      if (typeof untilMs !== 'number') return buildObservation(request, observed, plan, untilMs.isQuiet);
      await changes.next(untilMs - ports.nowMs(), signal);
      await delay(Math.max(0, plannedAt + MIN_PLAN_INTERVAL_MS - ports.monotonicMs()), undefined, { signal });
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

interface WaitTimes {
  movesSinceMs: number | undefined;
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
  const { workload, input, asOfMs } = observed;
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
    progressFromMs: progressScore(plan.counts) > (request.progress?.stages ?? 0) ? request.progress?.fromMs : undefined,
    movesSinceMs: times.movesSinceMs,
    changedAtMs: times.changedAtMs,
    usualTimeToReadyMs: usualTimeToReadyMs(input.pods, input.updateRevision),
    nowMs: asOfMs,
  });
  const isTimedOut = asOfMs >= times.startedAtMs + MAX_LONG_POLL_MS;
  if (decision.return) return { isQuiet: hasNothingToDo(plan) || decision.why === 'idle' };
  return isTimedOut ? { isQuiet: false } : decision.untilMs;
}

/** Hashes the annotations through which users control the workload. */
export function hashTriggerAnnotations({ metadata }: GameWorkload): string {
  const { annotations = {} } = metadata;
  const values = [RESUME_ANNOTATION, SUSPEND_ANNOTATION].map((key) => annotations[key] ?? null);
  // These are hashed only if present. Workflow state stores the digest, so its format must not change.
  const optional = [WRITE_PAUSED_ANNOTATION, PAUSED_AT_ANNOTATION].filter((key) => key in annotations);
  const all = [...values, ...optional.map((key) => [key, annotations[key]])];
  return createHash('sha256').update(JSON.stringify(all)).digest('hex').slice(0, 16);
}

const LIFECYCLE_HOOK_FIELDS = [
  'preDeleteUpdateStrategy',
  'preInplaceUpdateStrategy',
  'postInplaceUpdateStrategy',
] as const;

function buildRolloutSpec({ spec, metadata }: GameWorkload): RolloutSpec {
  const { annotations = {} } = metadata;
  const pausedAt = annotations[PAUSED_AT_ANNOTATION];
  const retried = LIFECYCLE_HOOK_FIELDS.filter((field) => spec[field]?.retry === true);
  return {
    steps: toSteps(spec),
    stepsHash: hashSteps(stepsOf(spec)),
    pausedByUser: spec.updateStrategy?.paused === true,
    ...(annotations[WRITE_PAUSED_ANNOTATION] === 'true' ? { writePaused: true } : {}),
    ...(pausedAt === undefined ? {} : { pausedAt }),
    resumeToken: annotations[RESUME_ANNOTATION],
    progressDeadlineSeconds: spec.progressDeadlineSeconds,
    retryGates: retried.length > 0,
    retried,
  };
}

function buildObservation(
  { context }: ObserveRequest,
  observed: ObservedState,
  plan: Plan,
  isQuiet: boolean,
): Observation {
  const { workload, input, asOfMs } = observed;
  const { retired } = plan;
  const { hooks } = buildStatusKeyInput(observed, plan);
  const isRecorded = observed.isRecorded;
  const isFirst = isFirstCreation(input);
  const isNew = context.stableRevision === undefined && isFirst && workload.status?.currentRevision === undefined;
  const needsRecovery = context.stableRevision === undefined && !isFirst && isRecorded;
  const unresolved = pruneUnresolvedWrites(observed.unresolved, input.pods, retired);
  const staleCommandPods = findObsoleteCommandPods(input);
  const partition = getActiveSpecPartition(input);
  return {
    ...identityOf(workload),
    gone: false,
    deleting: false,
    updateRevision: isRecorded ? input.updateRevision : null,
    stableRevision: input.stableRevision,
    firstCreation: isFirst,
    ...(isNew ? { isNew } : {}),
    recovered: needsRecovery ? recoverRollout(observed) : undefined,
    // The revision must be recorded as the newest before pods move to it.
    moves: isRecorded ? selectWave(plan.moves) : [],
    counts: plan.counts,
    partition: plan.resolved.partition,
    asked: { replicas: plan.resolved.replicas, ...(partition === undefined ? {} : { partition }) },
    reached: plan.reached && isRecorded,
    blockers: plan.blockers.slice(0, MAX_BLOCKERS),
    ...(hooks === undefined ? {} : { hooks }),
    inTransition: plan.inTransition,
    ...(isCreatedInFull(input, plan.counts) ? { createdInFull: true as const } : {}),
    isQuiet,
    lookAgainAtMs: plan.lookAgainAtMs,
    replacesFailed: plan.replacesFailed,
    unresolved,
    issued: pruneIssuedPods(observed.issued, input.pods, { unresolved, isQuorum: false, retired }),
    ...(staleCommandPods.length === 0 ? {} : { idleWords: staleCommandPods }),
    fence: observed.fence,
    asOfMs,
  };
}

/** For a workload that is gone, terminating or recreated. Plans nothing and passes unresolved writes through. */
function buildEmptyObservation(
  ports: Ports,
  { context, uid, fence }: ObserveRequest,
  result: Exclude<ObservedStateResult, { state: 'live' }>,
): Observation {
  const isGone = result.state === 'gone';
  const emptySpec: RolloutSpec = { steps: [], stepsHash: '', pausedByUser: false, retryGates: false };
  return {
    ...(isGone ? { uid: uid ?? '', generation: 0, triggers: '', spec: emptySpec } : identityOf(result.workload)),
    gone: isGone,
    deleting: !isGone && result.workload.metadata.deletionTimestamp !== undefined,
    updateRevision: null,
    stableRevision: context.stableRevision ?? '',
    firstCreation: false,
    moves: [],
    counts: NO_PODS,
    partition: 0,
    reached: false,
    blockers: [],
    inTransition: false,
    isQuiet: true,
    replacesFailed: 0,
    unresolved: context.unresolved,
    issued: context.issued,
    fence,
    asOfMs: isGone ? ports.nowMs() : result.asOfMs,
  };
}

function identityOf(workload: GameWorkload): Pick<Observation, 'uid' | 'generation' | 'triggers' | 'spec'> {
  return {
    uid: workload.metadata.uid ?? '',
    generation: workload.metadata.generation ?? 0,
    triggers: hashTriggerAnnotations(workload),
    spec: buildRolloutSpec(workload),
  };
}
