/**
 * Implements `applyWaves`, which observes, plans and applies in a loop until the workflow has something to do. Each wave
 * is stored as a checkpoint before it is sent, so that its writes count as unresolved after a crash (docs/adr/0006).
 */

import { isDeepStrictEqual } from 'node:util';
import type { PodChange } from '../../core/rollout/pod-changes.ts';
import { limitMessages } from '../../core/workload/plan/payload-size.ts';
import type { Move, Plan } from '../../core/workload/plan/types.ts';
import { hasNewUrgentBlocker } from '../../core/workload/plan/wave.ts';
import { addPodChanges } from '../../core/workload/pod-changes.ts';
import { progressScore } from '../../core/workload/progress.ts';
import { findRolloutBlocker, hasUnsignaledBlocker } from '../../core/workload/rollout-notifications.ts';
import type { WriteState } from '../../core/workload/state.ts';
import {
  noProgressDelayMs,
  recordIssuedNames,
  recordObservedWrites,
  recordWave,
  resetBackoffs,
  unknownOutcome,
  withMovesInFlight,
} from '../../core/workload/state-updates.ts';
import { meetsOnlyPodWaits } from '../../core/workload/status/decisions.ts';
import { computeStatusWithoutLists } from '../../core/workload/status/status.ts';
import {
  addMovedPods,
  findAppliedMoves,
  type MovedPods,
  rejectionEvents,
  successEvents,
} from '../../core/workload/wave-events.ts';
import type { Attempt } from '../attempt.ts';
import type { CheckpointedAttempt } from '../checkpointed.ts';
import { runMoves } from '../pods/moves.ts';
import type { MoveResult } from '../pods/types.ts';
import type { RecorderPorts } from '../ports.ts';
import { DecisionTimer } from './decision-timer.ts';
import { waitForObservation } from './observe.ts';
import { findPendingEdit } from './pending-edit.ts';
import type { ObservedState } from './plan-input.ts';
import { PlanPacer } from './plan-pacer.ts';
import { toStatusInput, writeStatus } from './report.ts';
import type {
  ApplyWavesRequest,
  ApplyWavesResult,
  ObserveRequest,
  ReportRequest,
  WavesCheckpoint,
  WorkloadObservation,
} from './types.ts';
import { reportingUnexpected } from './unexpected-errors.ts';

/** The activity returns after this time, or this many moves, which bounds the size of its checkpoints and result. */
export const TIME_SLICE_MS = 120_000;
const MOVES_PER_SLICE = 1_000;
/** Events are collected for this long, so that a short rollout has one event per type of move. */
const EVENT_INTERVAL_MS = 15_000;
/** Claims never end, so the growing intervals of a rollout would leave a fleet's numbers a minute old. */
const FLEET_STATUS_INTERVAL_MS = 5_000;

/** Never throws, because the workflow needs the outcome of every write. */
export const applyWaves = (
  ports: RecorderPorts,
  request: ApplyWavesRequest,
  attempt: CheckpointedAttempt<WavesCheckpoint>,
): Promise<ApplyWavesResult> => new WaveLoop(ports, request, attempt).run();

class WaveLoop {
  readonly #ports: RecorderPorts;
  readonly #request: ApplyWavesRequest;
  readonly #checkpoints: CheckpointedAttempt<WavesCheckpoint>;
  readonly #attempt: Attempt;
  readonly #state: WriteState;
  readonly #pacer: PlanPacer;
  readonly #decisions: DecisionTimer;
  readonly #startedAtMs: number;
  readonly #moved: MovedPods = {};
  /** The moves that have no event yet, and when the last events were queued. */
  #withoutEvent: MovedPods = {};
  #pods: PodChange[] = [];
  #eventsAtMs: number;
  #moveCount = 0;
  #shown: ObserveRequest['shown'];
  #reported: ApplyWavesResult['reported'];
  #hasUnreportedWave = false;

  constructor(ports: RecorderPorts, request: ApplyWavesRequest, checkpoints: CheckpointedAttempt<WavesCheckpoint>) {
    this.#ports = ports;
    this.#request = request;
    this.#checkpoints = checkpoints;
    this.#attempt = { number: 1, signal: checkpoints.signal, heartbeat: () => checkpoints.heartbeat() };
    this.#state = toWriteState(request);
    this.#pacer = new PlanPacer(ports);
    this.#startedAtMs = ports.nowMs();
    this.#decisions = new DecisionTimer(this.#startedAtMs);
    this.#eventsAtMs = this.#startedAtMs;
    this.#shown = request.shown;
  }

  async run(): Promise<ApplyWavesResult> {
    const ending = await reportingUnexpected(this.#ports, this.#request.key, this.#attempt.signal, () =>
      this.#loop(),
    ).then(
      (observation) => ({ observation }),
      (error: unknown) => (this.#attempt.signal.aborted ? {} : { error: String(error) }),
    );
    return { ...this.#checkpoint(this.#state), ...ending, reported: this.#reported };
  }

  /** @throws the signal's reason, or ApiError if the workload cannot be read. */
  async #loop(): Promise<WorkloadObservation> {
    const { signal } = this.#attempt;
    for (;;) {
      signal.throwIfAborted();
      const planning = { pacer: this.#pacer, findStatusDueMs: this.#findStatusDueMs };
      const observation = await waitForObservation(this.#ports, this.#observeRequest(), signal, planning);
      // The observation is stale after a wait.
      if (await this.#waitForTurn()) continue;
      const hasMoves = observation.moves.length > 0;
      const { dueAtMs } = this.#decisions;
      const isDecisionDue = !observation.isQuiet && dueAtMs !== undefined && dueAtMs <= this.#ports.nowMs();
      const hasWork = hasMoves || isDecisionDue || this.#needsOnlyStatus(observation);
      const isBlockerOver = isRolloutBlockerOver(this.#request, observation) && !this.#isRetry(observation);
      if (!hasWork || isBlockerOver || needsWorkflow(this.#request, observation) || this.#isSliceOver()) {
        // The workflow would sleep before it writes.
        if (hasMoves && dueAtMs !== undefined && noProgressDelayMs(this.#state) > 0) await this.#reportDecisions();
        return observation;
      }
      this.#state.needsConsistentRead = false;
      recordObservedWrites(this.#state, observation);
      resetBackoffs(this.#state, observation);
      if (isDecisionDue) await this.#reportDecisions();
      if (hasMoves) await this.#applyWave(observation);
      if (this.#isStatusDue() && !signal.aborted) await this.#report();
      if (observation.counts.fleet) this.#reportSoon();
    }
  }

  /** Returns true if the workload has been edited, and had to wait before it takes that up. */
  async #waitForTurn(): Promise<boolean> {
    const { stores, turns } = this.#ports;
    const edit = turns && findPendingEdit(stores, this.#request);
    if (edit === undefined || turns?.edits.tryTake(edit) !== false) return false;
    await turns.edits.waitFor(edit, this.#attempt.signal);
    return true;
  }

  /** Without a wave, status changes are left to the workflow, which backs off if a pod keeps flapping. */
  #needsOnlyStatus(observation: WorkloadObservation): boolean {
    const isForRollout = hasUnsignaledBlocker(observation, this.#request.rolloutBlocker);
    return this.#hasUnreportedWave && this.#isStatusDue() && !observation.isQuiet && !isForRollout;
  }

  /** Also keeps the next write in this activity, where it adds no history. */
  #reportSoon(): void {
    const latestMs = this.#ports.nowMs() + FLEET_STATUS_INTERVAL_MS;
    this.#shown &&= { ...this.#shown, againAtMs: Math.min(this.#shown.againAtMs, latestMs) };
    this.#hasUnreportedWave = true;
  }

  #isStatusDue(): boolean {
    return this.#shown !== undefined && this.#ports.nowMs() >= this.#shown.againAtMs;
  }

  /** A plan forgets a refusal when the pod changes, so only the first wave after a backoff shows whether it is over. */
  #isRetry({ moves }: Pick<Plan, 'moves'>): boolean {
    return moves.length > 0 && this.#moveCount === 0 && noProgressDelayMs(this.#state) > 0;
  }

  /** After waves without progress, the workflow backs off with a timer. */
  #isSliceOver(): boolean {
    const isStuck = this.#moveCount > 0 && noProgressDelayMs(this.#state) > 0;
    return isStuck || this.#moveCount >= MOVES_PER_SLICE || this.#ports.nowMs() >= this.#startedAtMs + TIME_SLICE_MS;
  }

  async #applyWave(observation: WorkloadObservation): Promise<void> {
    const { moves } = observation;
    // Opening a readiness gate late disrupts nothing, so such a wave needs no checkpoint.
    if (moves.some(({ act }) => act !== 'open-gate')) await this.#saveCheckpoint(moves);
    recordIssuedNames(this.#state, moves);
    const results = [await this.#send(observation)];
    recordWave(this.#state, observation, results);
    addMovedPods(this.#moved, moves, results);
    addMovedPods(this.#withoutEvent, moves, results);
    const applied = findAppliedMoves(moves, results);
    this.#pacer.recordWave(applied);
    this.#pods = addPodChanges(this.#pods, applied, this.#request.status.view);
    this.#state.events.push(...rejectionEvents(moves, results));
    this.#moveCount += moves.length;
    this.#hasUnreportedWave = true;
  }

  async #saveCheckpoint(moves: Move[]): Promise<void> {
    const startedAt = this.#ports.monotonicMs();
    await this.#checkpoints.save(this.#checkpoint(withMovesInFlight(this.#state, moves)));
    this.#pacer.recordCheckpoint(this.#ports.monotonicMs() - startedAt);
  }

  /** If planning again fails in the middle of a wave, the outcomes of its earlier writes are lost. */
  async #send({ uid, moves: items, asOfMs }: WorkloadObservation): Promise<MoveResult> {
    const { key, context, fence } = this.#observeRequest();
    const { updateRevision, stableRevision } = this.#request.status;
    const request = { key, uid, context, fence, updateRevision, stableRevision, items, asOfMs };
    return await runMoves(this.#ports, request, this.#attempt).catch((err: unknown) => {
      this.#ports.log.warn({ err, workload: key }, 'a wave failed');
      return unknownOutcome(items);
    });
  }

  /** A new spec has no status before the workflow has handled it. A command does not wait for the outcome of a retry. */
  readonly #findStatusDueMs = ({ workload, input }: ObservedState, plan: Plan): number | undefined => {
    const { updateRevision, stableRevision, generation, sequences } = this.#request.status;
    const isHandled = input.updateRevision === updateRevision && workload.metadata.generation === generation;
    const isKnown = !this.#isRetry(plan) || !isDeepStrictEqual(workload.status?.sequences, sequences);
    if (!isHandled || !isKnown) return this.#decisions.compare(workload.status);
    if (meetsOnlyPodWaits(plan) && this.#decisions.isRecent(workload.status, input.nowMs))
      return this.#decisions.dueAtMs;
    const next = computeStatusWithoutLists(toStatusInput({ ...input, stableRevision }, plan, this.#reportRequest()));
    return this.#decisions.compare(workload.status, next, input.nowMs);
  };

  /** Stands in for the next write of the counters, unless no pod has moved yet, as after a command. */
  async #reportDecisions(): Promise<void> {
    if (this.#attempt.signal.aborted) return;
    if (this.#reported !== undefined || !this.#decisions.isUrgent || this.#moveCount > 0) return await this.#report();
    const key = await this.#writeStatus();
    this.#reported = { count: 0, key, atMs: this.#ports.nowMs() };
    this.#shown &&= { ...this.#shown, key };
  }

  async #report(): Promise<void> {
    const key = await this.#writeStatus();
    const { statusIntervalsMs } = this.#request;
    const count = (this.#reported?.count ?? 0) + 1;
    const intervalMs = statusIntervalsMs[Math.min(count, statusIntervalsMs.length) - 1] ?? 0;
    // A long wait pays for the writes at its start and its end.
    const isLongWait = count >= statusIntervalsMs.length && this.#decisions.showsObstacle;
    const atMs = this.#ports.nowMs();
    this.#reported = { count, key, atMs };
    this.#shown = { key, againAtMs: atMs + intervalMs * (isLongWait ? 2 : 1) };
    this.#hasUnreportedWave = false;
  }

  /** Returns the status key. A failed write is only logged, so that it does not block pod updates. The next interval tries again. */
  async #writeStatus(): Promise<string> {
    const { nowMs, log } = this.#ports;
    if (nowMs() >= this.#eventsAtMs + EVENT_INTERVAL_MS) this.#queueEvents();
    const request = this.#reportRequest();
    try {
      const written = await writeStatus(this.#ports, request, this.#attempt);
      this.#state.events = [];
      this.#decisions.recordWrite(written?.status, nowMs());
      return written?.shown ?? '';
    } catch (err) {
      if (!this.#attempt.signal.aborted) log.warn({ err, workload: request.key }, 'failed to write the status');
      this.#decisions.recordWrite(undefined, nowMs());
      return '';
    }
  }

  #reportRequest(): ReportRequest {
    const { key, uid = '', context, fence } = this.#observeRequest();
    return { key, uid, context, fence, moving: true, events: this.#state.events, ...this.#request.status };
  }

  #queueEvents(): void {
    this.#state.events.push(...successEvents(this.#withoutEvent));
    this.#withoutEvent = {};
    this.#eventsAtMs = this.#ports.nowMs();
  }

  #checkpoint(state: WriteState): WavesCheckpoint {
    const events = [...state.events, ...successEvents(this.#withoutEvent)];
    return { state: { ...state, events }, moved: this.#moved, ...(this.#pods.length > 0 && { pods: this.#pods }) };
  }

  #observeRequest(): ObserveRequest {
    const { unresolved, issued, backOff, startFailures, createdInFull, hasNeverServed, fence } = this.#state;
    const writes = {
      unresolved: limitMessages(unresolved),
      issued,
      backOff,
      startFailures,
      createdInFull,
      hasNeverServed,
    };
    const context = { ...this.#request.context, ...writes };
    return { ...this.#request, context, fence, quorum: this.#state.needsConsistentRead, shown: this.#shown };
  }
}

function toWriteState({ context, fence, quorum, events, noProgressCount }: ApplyWavesRequest): WriteState {
  const { unresolved, issued, backOff, startFailures, createdInFull, hasNeverServed } = context;
  const writes = { unresolved, issued, backOff, startFailures, createdInFull, hasNeverServed };
  return { ...writes, fence, needsConsistentRead: quorum, events, noProgressCount };
}

/**
 * Decides whether the workflow must see an observation before any more of its moves are applied. One pass of the
 * workflow clears each of these reasons, so the next `applyWaves` can make progress.
 */
const needsWorkflow = (request: ApplyWavesRequest, observation: WorkloadObservation): boolean =>
  isSpecNew(request, observation) ||
  (observation.reached && !request.toldReached) ||
  hasNewUrgentBlocker(observation.blockers, request.toldBlocked) ||
  isProgressDue(request, observation);

/** Also true for a workload that is gone, terminating or recreated, because it has no update revision. */
const isSpecNew = ({ handled, status }: ApplyWavesRequest, observation: WorkloadObservation): boolean =>
  observation.updateRevision !== status.updateRevision ||
  observation.generation !== handled.generation ||
  observation.triggers !== handled.triggers;

const isRolloutBlockerOver = ({ rolloutBlocker }: ApplyWavesRequest, observation: WorkloadObservation): boolean =>
  Boolean(rolloutBlocker) && rolloutBlocker !== findRolloutBlocker(observation)?.reason;

/** With a progress deadline, the workflow also needs a first observation to compare later ones with. */
function isProgressDue(
  { progress, needsProgressBaseline }: ApplyWavesRequest,
  { spec, counts, asOfMs }: WorkloadObservation,
): boolean {
  if (needsProgressBaseline === true) return spec.progressDeadlineSeconds !== undefined;
  return progress !== undefined && progressScore(counts) > progress.stages && asOfMs >= progress.fromMs;
}
