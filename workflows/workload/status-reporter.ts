/**
 * Decides when the status is written: immediately once pods have settled, and rate-limited while they move.
 * `applyWaves` writes a changed decision in between. core/workload/status decides the content. A failed status write never blocks pod updates.
 */
import { ActivityFailure, proxyActivities, proxyLocalActivities } from '@temporalio/workflow';
import type {
  ApplyWavesResult,
  ReportResult,
  WorkloadActivities,
  WorkloadObservation,
} from '../../activities/workload/types.ts';
import { computeStatusKey } from '../../core/workload/plan/wave.ts';
import { reportDigest } from '../../core/workload/report-digest.ts';
import { DEBOUNCE_MS } from '../../core/workload/status/decisions.ts';
import { LOCAL_ACTIVITY_OPTIONS, runLocalFirst } from '../local-activity.ts';
import { MOVE_QUEUE } from '../queues.ts';
import type { WorkloadContext } from './context.ts';
import { buildPlanContext, buildStatusContext } from './requests.ts';

/** The minimum interval while pods move. */
const MIN_INTERVAL_MS = 5_000;
/** The interval doubles up to 80 s while waiting and up to 40 s during waves, to limit history growth. */
const MAX_DOUBLINGS = { wait: 4, waves: 3 };
const MAX_PENDING_EVENTS = 50;

const RETRY_DELAY_MS = 30_000;

/** Few attempts, because the next reconcile tries again. */
const { report } = proxyActivities<WorkloadActivities>({
  taskQueue: MOVE_QUEUE,
  startToCloseTimeout: '60 seconds',
  heartbeatTimeout: '10 seconds',
  retry: { initialInterval: '1 second', maximumInterval: '10 seconds', maximumAttempts: 4 },
});

const localActivities = proxyLocalActivities<Pick<WorkloadActivities, 'report'>>(LOCAL_ACTIVITY_OPTIONS);

const SUMMARY = 'write the status';

const sendLocalFirst: WorkloadActivities['report'] = (request) =>
  runLocalFirst(
    () => localActivities.report.executeWithOptions({ summary: SUMMARY }, [request]),
    () => report.executeWithOptions({ summary: SUMMARY }, [request]),
  );

interface ReportOptions {
  isMoving: boolean;
  /** A blocker needs the attention of the user or the rollout. */
  isUrgent: boolean;
}

export class StatusReporter {
  readonly #context: WorkloadContext;
  #reportedAtMs = 0;
  /** Consecutive writes while waiting for pods, so that a flapping pod is reported less and less often. */
  #waitReports = 0;
  /** Writes after waves since the workload last settled. */
  #waveReports = 0;
  #movingSinceMs: number | undefined;
  /** When a status write was first deferred to the next reconcile. */
  #deferredSinceMs: number | undefined;

  constructor(context: WorkloadContext) {
    this.#context = context;
  }

  /** Lets `observe` return when the status is outdated and may be written again. */
  lastReport(): { key: string; againAtMs: number } {
    const doublings = Math.max(Math.min(this.#waitReports, MAX_DOUBLINGS.wait), this.#waveDoublings());
    return {
      key: this.#context.state.sent.shown,
      againAtMs: Math.max(this.#reportedAtMs + MIN_INTERVAL_MS * 2 ** doublings, this.#debounceUntilMs()),
    };
  }

  /** The intervals for `applyWaves`, which continues the doubling. */
  waveIntervalsMs(): number[] {
    const first = Math.min(this.#waveReports + 1, MAX_DOUBLINGS.waves);
    return Array.from({ length: MAX_DOUBLINGS.waves - first + 1 }, (_, at) => MIN_INTERVAL_MS * 2 ** (first + at));
  }

  /** Takes account of the statuses that `applyWaves` wrote. */
  recordWaveReports({ count, key, atMs }: NonNullable<ApplyWavesResult['reported']>): void {
    Object.assign(this.#context.state.sent, { report: '', shown: key });
    this.#reportedAtMs = atMs;
    this.#deferredSinceMs = undefined;
    this.#waitReports = 0;
    this.#waveReports += count;
  }

  #debounceUntilMs(): number {
    const sinceMs = this.#deferredSinceMs ?? this.#movingSinceMs;
    return sinceMs === undefined ? 0 : sinceMs + DEBOUNCE_MS;
  }

  /** Defers the write to the next reconcile. Returns false if it has been deferred for too long. */
  defer(): boolean {
    this.#deferredSinceMs ??= Date.now();
    return Date.now() < this.#deferredSinceMs + DEBOUNCE_MS;
  }

  /** Milliseconds until a deferred or failed write is due, if there is one. */
  dueInMs(): number | undefined {
    if (this.#deferredSinceMs !== undefined) return Math.max(1, this.#deferredSinceMs + DEBOUNCE_MS - Date.now());
    return this.#context.pending.isRepairDue ? RETRY_DELAY_MS : undefined;
  }

  /** Applies only to waves. A waiting observation already enforces the interval from `lastReport`. */
  #isTooEarly(isWave: boolean): boolean {
    const waitMs = MIN_INTERVAL_MS * 2 ** this.#waveDoublings();
    const isEarly = Date.now() < this.#reportedAtMs + waitMs || Date.now() < this.#debounceUntilMs();
    return isWave && isEarly;
  }

  #trackMoving(isMoving: boolean): void {
    if (!isMoving) this.#movingSinceMs = undefined;
    else this.#movingSinceMs ??= Date.now();
  }

  /** Writes the status, unless it is unchanged or rate-limited. */
  async report(observation: WorkloadObservation, { isMoving, isUrgent }: ReportOptions): Promise<void> {
    this.#trackMoving(isMoving);
    if (isMoving && !isUrgent && this.#isTooEarly(observation.moves.length > 0)) return;
    this.#deferredSinceMs = undefined;
    const { state, pending } = this.#context;
    const { sent } = state;
    const { moves } = observation;
    const observedKey = computeStatusKey(observation);
    const digest = reportDigest(state, observation, isMoving);
    const hasEvents = state.events.length > 0;
    if (!hasEvents && digest === sent.report && !pending.isRepairDue) {
      sent.shown = observedKey;
      return;
    }
    const written = await this.#write(isMoving);
    if (written === undefined) pending.requestStatusRepair();
    else pending.finishStatusRepair();
    this.#count(isMoving, moves.length > 0);
    // The activity reads the pods again, so the status may differ from this observation.
    const matchesObservation = written?.shown === observedKey;
    sent.report = matchesObservation ? digest : '';
    if (written !== undefined) sent.shown = written.shown;
  }

  #waveDoublings(): number {
    return Math.min(this.#waveReports, MAX_DOUBLINGS.waves);
  }

  #count(isMoving: boolean, isWave: boolean): void {
    this.#waitReports = isMoving && !isWave ? this.#waitReports + 1 : 0;
    if (!isMoving) this.#waveReports = 0;
    else if (isWave) this.#waveReports += 1;
  }

  /** Returns undefined if nothing was written. After a failure the events are kept for the next write. */
  async #write(moving: boolean): Promise<ReportResult | undefined> {
    const { key, state } = this.#context;
    const { uid, fence } = state;
    const events = state.events.splice(0);
    const request = { key, uid, context: buildPlanContext(state), fence, moving, events, ...buildStatusContext(state) };
    try {
      return await sendLocalFirst(request);
    } catch (error) {
      if (!(error instanceof ActivityFailure)) throw error;
      state.events = [...events, ...state.events].slice(0, MAX_PENDING_EVENTS);
      return undefined;
    } finally {
      this.#reportedAtMs = Date.now();
    }
  }
}
