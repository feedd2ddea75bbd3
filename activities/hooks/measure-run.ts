/**
 * One activity attempt for a HookRun: resumes it, measures the metrics that are due and writes the status. Returns a
 * result or a retry delay. This file does not depend on Temporal, and the decision logic is in core/hooks.
 */

import { describeSteps } from '../../core/game-stop/hook-step.ts';
import { findMetricResult } from '../../core/hooks/find-result.ts';
import { describeInternalError, internalErrorLogFields } from '../../core/hooks/internal-error.ts';
import { keptMeasurementsOf } from '../../core/hooks/kept-measurements.ts';
import { isLongWait, mayPollLate } from '../../core/hooks/long-wait.ts';
import { describeMeasured } from '../../core/hooks/measured.ts';
import { countMeasurements, findRunningMeasurement } from '../../core/hooks/metric-result.ts';
import { getLifecycleHookType, UNVERIFIED_ARGUMENTS_ANNOTATION } from '../../core/hooks/new-hook-run.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { recordedMessage, recordedStatus } from '../../core/hooks/recorded-status.ts';
import { addMeasurement, addRunningMeasurement, rejectHookRun, settleRun } from '../../core/hooks/run-status.ts';
import { planMeasurements } from '../../core/hooks/schedule.ts';
import { summarize } from '../../core/hooks/summary.ts';
import { argumentMap, describeProblems, validateHookRun } from '../../core/hooks/validation.ts';
import { waitingSinceMsOf } from '../../core/players/deadline.ts';
import { objectWorkflowId } from '../../core/util/workflow-id.ts';
import { POD_UID_LABEL } from '../../core/well-known-keys.ts';
import type { HookRun, HookRunStatus } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { Load } from '../fairness/load.ts';
import type { PollTurns } from '../fairness/poll-turns.ts';
import { isAbandonedBackgroundRun } from './dependents.ts';
import {
  buildCompletionEvents,
  buildDroppedArgumentsEvent,
  buildHookRunResult,
  buildMetricProgress,
  describeDroppedArguments,
  hashMetricPhases,
} from './events.ts';
import { HeartbeatPacer } from './heartbeat-pacer.ts';
import { InFlight, type MetricMeasurement } from './in-flight.ts';
import { deleteLeftoverJobs, type LeftoverPorts } from './leftover-jobs.ts';
import { type MeasurementInput, type MeasurementPorts, makeMeasurement } from './measurement.ts';
import type { MeasuredRun, ProviderPorts } from './providers/types.ts';
import { ForeignArgumentError } from './providers/verify-arguments.ts';
import { dateFailure } from './server-clock.ts';
import { findRun, type HookRunClient, resumeStatus, writeStatus } from './stored-run.ts';
import type { HookRunOutcome, MeasureRequest, ReportedHookProgress } from './types.ts';

export interface HookPorts extends MeasurementPorts, LeftoverPorts {
  client: HookRunClient & ProviderPorts['client'];
  turns?: { load: Pick<Load, 'sizeOf'>; polls: Pick<PollTurns, 'waitFor'> };
}

/** The parts of the Temporal activity context that an attempt uses. */
export interface HookAttempt {
  signal: AbortSignal;
  /** Heartbeat details from the previous attempt. */
  lastHeartbeat: HookRunStatus | undefined;
  heartbeatTimeoutMs?: number;
  /** A lower bound on the Temporal server's time. */
  temporalMs?: () => number;
  /** Records progress. A retry does not repeat the measurements in `status`. */
  heartbeat(status: HookRunStatus): void;
}

export type HookAttemptResult =
  | { state: 'ended'; outcome: HookRunOutcome }
  /** Retry after `againInMs`. `message` describes what the run is waiting for. */
  | { state: 'waiting'; againInMs: number; message: string };

/** A longer wait ends the attempt, to free its activity slot. */
const SHORT_WAIT_MS = 10_000;
const ATTEMPT_MS = 60_000;
/** Past ATTEMPT_MS, new measurements are deferred unless one in flight has been running for this long. */
const SLOW_MEASUREMENT_MS = 2_000;
/** Overlapping slow measurements can extend an attempt by this much. The next attempt then repeats them. */
const MAX_OVERRUN_MS = 1_800_000;
const WRITE_INTERVAL_MS = 10_000;
const HEARTBEAT_INTERVAL_MS = 2_000;
const FINAL_WRITE_TIMEOUT_MS = 5_000;
/** Each progress report adds six events to the workflow history. */
const REPORT_INTERVAL_MS = 600_000;

/** @throws ApiError if a request to the API server fails, or the abort reason on cancellation. */
export async function measureRun(
  ports: HookPorts,
  request: MeasureRequest,
  attempt: HookAttempt,
): Promise<HookAttemptResult> {
  const found = await findRun(ports.client, request, attempt.signal);
  if (!('run' in found)) return ended({ phase: 'Gone', ...found });
  const isAbandoned = await isAbandonedBackgroundRun(ports.client, found.run, ports.nowMs(), attempt.signal);
  const run = isAbandoned ? { ...found.run, spec: { ...found.run.spec, terminate: true } } : found.run;
  const result = isTerminal(run.status?.phase)
    ? ended(buildHookRunResult(run))
    : await runWithHeartbeats(new MeasurementLoop(ports, attempt, run, request.shown), attempt.signal);
  // The run was deleted during the attempt. Read again to find out whether it was recreated.
  if (result === undefined) return measureRun(ports, request, attempt);
  // Delete Jobs only after the result is written. A retry after a crash then repeats the cleanup and creates no Job.
  if (result.state === 'ended' && result.outcome.phase !== 'Running' && hasJobs(run))
    await deleteLeftoverJobs(ports, run, attempt.signal);
  return result;
}

async function runWithHeartbeats(loop: MeasurementLoop, signal: AbortSignal): Promise<HookAttemptResult | undefined> {
  const timer = setInterval(() => loop.heartbeatIfDue(), HEARTBEAT_INTERVAL_MS);
  try {
    return await loop.run();
  } catch (error) {
    if (!signal.aborted && isApiError(error)) {
      // The status could not be written, so only a heartbeat keeps the measurements for the retry.
      loop.heartbeat();
      throw error;
    }
    if (!signal.aborted && error instanceof ForeignArgumentError) return await loop.endWithError(error.message);
    if (!signal.aborted) return await loop.failWithInternalError(error);
    await loop.saveProgress();
    throw signal.reason;
  } finally {
    clearInterval(timer);
    loop.abortInFlight();
  }
}

class MeasurementLoop {
  readonly #ports: HookPorts;
  readonly #attempt: HookAttempt;
  readonly #reported: ReportedHookProgress | undefined;
  readonly #deadlineMs: number;
  readonly #inFlight = new InFlight();
  readonly #pacer: HeartbeatPacer;
  #run: HookRun;
  #status: HookRunStatus;
  #writtenAtMs: number;
  /** True if `#status` has unwritten changes. */
  #isDirty = false;

  constructor(ports: HookPorts, attempt: HookAttempt, run: HookRun, reported: ReportedHookProgress | undefined) {
    const nowMs = ports.nowMs();
    this.#ports = ports;
    this.#attempt = attempt;
    this.#reported = reported;
    this.#deadlineMs = nowMs + ATTEMPT_MS;
    this.#pacer = new HeartbeatPacer(ports, run, attempt.heartbeatTimeoutMs);
    this.#run = run;
    this.#status = resumeStatus(run, attempt.lastHeartbeat, nowMs);
    this.#writtenAtMs = nowMs;
  }

  /** Returns undefined if the run was deleted. */
  async run(): Promise<HookAttemptResult | undefined> {
    this.#validateSpec();
    for (;;) {
      // Nothing is in flight at the start, and when the next poll is due.
      if (this.#inFlight.isEmpty) await this.#waitForTurn();
      this.#attempt.signal.throwIfAborted();
      for (const result of this.#inFlight.take()) this.#add(result);
      const nowMs = this.#ports.nowMs();
      this.#status = settleRun(this.#run.spec, this.#status, nowMs);
      if (this.#mustWrite(nowMs) && !(await this.#write())) return undefined;
      if (isTerminal(this.#status.phase)) return ended(buildHookRunResult(this.#run));
      if (nowMs >= this.#deadlineMs + MAX_OVERRUN_MS) return await this.#retryAt(nowMs);
      const nextAtMs = this.#startDueMetrics(nowMs);
      if (this.#inFlight.isEmpty) {
        const isEnding = this.#isLeftToNextAttempt(nextAtMs, nowMs);
        if (this.#shouldReportProgress(isEnding, nowMs)) return await this.#reportProgress(nowMs);
        if (isEnding) return await this.#retryAt(nextAtMs);
      }
      // Wake up in time for the next periodic status write.
      await this.#inFlight.wait(Math.min(nextAtMs - nowMs, WRITE_INTERVAL_MS), this.#attempt.signal);
    }
  }

  #waitForTurn(): Promise<void> | undefined {
    const { turns, nowMs } = this.#ports;
    if (!mayPollLate(this.#run, nowMs())) return undefined;
    const { namespace = '', name } = this.#run.metadata;
    return turns?.polls.waitFor(objectWorkflowId('HookRun', namespace, name), this.#attempt.signal);
  }

  heartbeat(): void {
    this.#attempt.heartbeat(recordedStatus(this.#run, this.#status));
  }

  heartbeatIfDue(): void {
    if (this.#pacer.take()) this.heartbeat();
  }

  /** Best-effort save on cancellation, so that the next attempt does not repeat measurements. */
  async saveProgress(): Promise<void> {
    this.heartbeat();
    if (!this.#isDirty) return;
    const signal = AbortSignal.timeout(FINAL_WRITE_TIMEOUT_MS);
    await writeStatus(this.#ports.client, this.#run, this.#status, signal).catch(() => undefined);
  }

  /** Ends the run with Error. An internal error would recur on every retry, leaving the run silently stuck. */
  async failWithInternalError(error: unknown): Promise<HookAttemptResult | undefined> {
    if (isTerminal(this.#run.status?.phase)) throw error;
    const { namespace, name } = this.#run.metadata;
    this.#ports.log.warn({ ...internalErrorLogFields(error), namespace, hookRun: name }, 'internal error in HookRun');
    return await this.endWithError(describeInternalError(error));
  }

  async endWithError(message: string): Promise<HookAttemptResult | undefined> {
    this.#fail(message);
    return (await this.#write()) ? ended(buildHookRunResult(this.#run)) : undefined;
  }

  #validateSpec(): void {
    const problems = validateHookRun(this.#run.spec, this.#ports.providerPolicy, this.#run.metadata.namespace);
    if (problems.length > 0) this.#fail(describeProblems(problems));
  }

  #fail(message: string): void {
    this.#status = rejectHookRun(this.#status, message, this.#ports.nowMs());
    this.#isDirty = true;
  }

  abortInFlight(): void {
    this.#inFlight.abort();
  }

  /**
   * Starts each due metric independently, so that a slow one does not block the others. Past its deadline, the attempt
   * starts nothing so that it can end, unless a slow measurement keeps it open anyway.
   * Returns the next wake-up time, which is `nowMs` if a due metric is left for the next attempt.
   */
  #startDueMetrics(nowMs: number): number {
    const { due, nextAtMs = nowMs + WRITE_INTERVAL_MS } = planMeasurements(this.#run.spec, this.#status, nowMs);
    const startable = due.filter((metric) => !this.#inFlight.isMeasuring(metric));
    const slowFromMs = this.#inFlight.oldestMs + SLOW_MEASUREMENT_MS;
    const isDraining = nowMs >= this.#deadlineMs && nowMs < slowFromMs;
    if (!isDraining) for (const metric of startable) this.#start(metric, nowMs);
    if (!isDraining || startable.length === 0) return nextAtMs;
    return this.#inFlight.isEmpty ? nowMs : Math.min(nextAtMs, slowFromMs);
  }

  #start(metric: Metric, nowMs: number): void {
    const input = this.#buildInput(metric);
    this.#inFlight.start(metric, nowMs, (signal) => makeMeasurement(metric, input, this.#ports, signal));
  }

  #add({ metric, measurement }: MetricMeasurement): void {
    const kept = keptMeasurementsOf(this.#run);
    this.#status =
      measurement.phase === 'Running'
        ? addRunningMeasurement(this.#status, metric, measurement, kept)
        : addMeasurement(this.#status, metric, measurement, kept);
    this.#isDirty = true;
    this.heartbeatIfDue();
  }

  #buildInput({ name }: Metric): MeasurementInput {
    const { args } = this.#run.spec;
    const result = findMetricResult(this.#status, name) ?? { name, phase: 'Pending' };
    return {
      run: measuredRun(this.#run),
      args: argumentMap(args),
      number: countMeasurements(result) + 1,
      begunAt: findRunningMeasurement(result)?.startedAt,
    };
  }

  #mustWrite(nowMs: number): boolean {
    if (transitionKey(this.#status) !== transitionKey(this.#run.status)) return true;
    return this.#isDirty && nowMs - this.#writtenAtMs >= WRITE_INTERVAL_MS;
  }

  /** Writes the status and updates `#run` and `#status` from the response. Returns false if the run is gone. */
  async #write(): Promise<boolean> {
    const { client, recorder, nowMs } = this.#ports;
    const isFirst = this.#run.status?.startedAt === undefined;
    const dated = dateFailure(this.#status, this.#attempt.temporalMs?.());
    const status = summarize(this.#run.spec, withDroppedArguments(this.#run, dated), nowMs());
    const written = await writeStatus(client, this.#run, status, this.#attempt.signal);
    if (written === undefined) return false;
    this.#run = written.run;
    this.#status = written.run.status ?? this.#status;
    this.#writtenAtMs = nowMs();
    this.#isDirty = false;
    if (written.won) {
      const dropped = isFirst ? buildDroppedArgumentsEvent(this.#run) : undefined;
      if (dropped !== undefined) recorder.record(dropped);
      if (isTerminal(this.#status.phase)) for (const note of buildCompletionEvents(this.#run)) recorder.record(note);
    }
    return true;
  }

  #isLeftToNextAttempt(nextAtMs: number, nowMs: number): boolean {
    return nextAtMs - nowMs > SHORT_WAIT_MS || nextAtMs >= this.#deadlineMs;
  }

  /** True if a metric changed phase, a long wait began or the last report is stale. Short runs report only their result. */
  #shouldReportProgress(isEnding: boolean, nowMs: number): boolean {
    if (this.#reported === undefined) return false;
    const { state, untilMs } = this.#reported;
    const becameLong = !this.#reported.isLongWait && this.#isLongWait(nowMs);
    const hasLasted = isEnding || nowMs >= this.#deadlineMs - ATTEMPT_MS + SHORT_WAIT_MS;
    return hasLasted && (hashMetricPhases(this.#status) !== state || becameLong || nowMs >= untilMs);
  }

  #isLongWait(nowMs: number): boolean {
    const run = { ...this.#run, status: this.#status };
    return isLongWait(run, nowMs, this.#ports.turns?.load.sizeOf(run.metadata.namespace ?? ''));
  }

  async #reportProgress(nowMs: number): Promise<HookAttemptResult | undefined> {
    if (this.#isDirty && !(await this.#write())) return undefined;
    const run = { ...this.#run, status: this.#status };
    const reported: ReportedHookProgress = {
      state: hashMetricPhases(this.#status),
      untilMs: nowMs + REPORT_INTERVAL_MS,
      ...(this.#isLongWait(nowMs) && { isLongWait: true }),
    };
    return ended({
      phase: 'Running',
      metrics: buildMetricProgress(run),
      measured: describeMeasured(run),
      shown: reported,
    });
  }

  async #retryAt(nextAtMs: number): Promise<HookAttemptResult | undefined> {
    if (this.#isDirty && !(await this.#write())) return undefined;
    const message = recordedMessage({ ...this.#run, status: this.#status });
    const next = new Date(nextAtMs).toISOString();
    const waitMessage = message === '' ? `the first measurement is at ${next}` : `${message}; the next is at ${next}`;
    return { state: 'waiting', againInMs: Math.max(nextAtMs - this.#ports.nowMs(), 1), message: waitMessage };
  }
}

export function measuredRun(run: HookRun): MeasuredRun {
  const { namespace = '', name, uid = '', labels, annotations } = run.metadata;
  const unverifiedArguments = annotations?.[UNVERIFIED_ARGUMENTS_ANNOTATION]?.split(',');
  const type = getLifecycleHookType(run);
  const stop = (type === 'predelete' || type === 'preinplace') && { waitingSinceMs: waitingSinceMsOf(run) };
  return {
    namespace,
    name,
    uid,
    podUid: labels?.[POD_UID_LABEL],
    unverifiedArguments,
    metadata: run.metadata,
    ...stop,
  };
}

function hasJobs({ spec }: HookRun): boolean {
  return spec.metrics.some(({ provider }) => provider.job !== undefined);
}

function ended(outcome: HookRunOutcome): HookAttemptResult {
  return { state: 'ended', outcome };
}

/** A change in this key is a transition, which is written immediately. */
function transitionKey(status: HookRunStatus | undefined): string {
  return [status?.startedAt === undefined ? '' : 'started', status?.phase ?? '', describeSteps(status)].join();
}

function withDroppedArguments(run: HookRun, status: HookRunStatus): HookRunStatus {
  const note = describeDroppedArguments(run);
  if (note === undefined || status.message?.includes(note)) return status;
  return { ...status, message: status.message ? `${status.message}; ${note}` : note };
}
