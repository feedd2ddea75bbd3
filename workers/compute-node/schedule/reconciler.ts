/**
 * The leader gives each ComputeBackupSchedule its Temporal Schedule, starts missed runs and writes the status. This is no
 * workflow, because it must notice that Temporal is unavailable or has lost its data.
 */
import type { Client } from '@temporalio/client';
import type { VmPorts } from '../../../activities/compute-node/ports.ts';
import { observeCachedSchedules } from '../../../activities/compute-node/schedule/observe.ts';
import type { ScheduleKey } from '../../../activities/compute-node/schedule/types.ts';
import { FAIL_ACTION } from '../../../core/compute-node/event-actions.ts';
import type { Cause } from '../../../core/compute-node/observation.ts';
import {
  checkSchedule,
  invalidTimeZone,
  type ScheduleObservation,
} from '../../../core/compute-node/schedule/observation.ts';
import { planRun } from '../../../core/compute-node/schedule/run.ts';
import { planScheduleStatus } from '../../../core/compute-node/schedule/status.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { recordWarning } from '../../../kubernetes/event-recorder.ts';
import { computeBackupSchedules } from '../../../kubernetes/resource-types.ts';
import { computeBackupScheduleId } from '../../../workflows/ids.ts';
import type { LeaderTask } from '../../leader/election.ts';
import { formatTemporalError } from '../../temporal/format-error.ts';
import { deleteSchedule, ensureSchedule, listSchedules, triggerSchedule } from './temporal-schedules.ts';

const INTERVAL_MS = 2_000;
/** How soon a lost Temporal Schedule or a missed run is found. */
const RESYNC_MS = 30_000;
/** Finds the Temporal Schedules of objects that were deleted while there was no leader. */
const ORPHAN_SCAN_MS = 300_000;
/** Until then, a run is left to the Temporal Schedule. */
const MISSED_AFTER_MS = 10_000;

/** The latest sync of one Temporal Schedule. */
interface Sync {
  key: ScheduleKey;
  input: string;
  atMs: number;
  problem: Cause | undefined;
}

/** `temporal` resolves once this process has connected. */
export function reconcileSchedules(ports: VmPorts, temporal: Promise<Client>): LeaderTask {
  return () => {
    const stopped = new AbortController();
    void temporal.then((client) => new ScheduleReconciler(ports, client, stopped.signal).run());
    return () => stopped.abort();
  };
}

class ScheduleReconciler {
  readonly #ports: VmPorts;
  readonly #temporal: Client;
  readonly #signal: AbortSignal;
  readonly #syncs = new Map<string, Sync>();
  #scannedAtMs = Number.NEGATIVE_INFINITY;

  constructor(ports: VmPorts, temporal: Client, signal: AbortSignal) {
    this.#ports = ports;
    this.#temporal = temporal;
    this.#signal = signal;
  }

  async run(): Promise<void> {
    const onError = (error: unknown): void => {
      if (!this.#signal.aborted && !isApiError(error, 'conflict', 'notFound'))
        this.#ports.log.warn({ problem: formatTemporalError(error) }, 'failed to sync a ComputeBackupSchedule');
    };
    while (!this.#signal.aborted) {
      await Promise.all(observeCachedSchedules(this.#ports).map((each) => this.#reconcile(each).catch(onError)));
      if (this.#ports.schedules.isSynced) await this.#deleteOrphans().catch(onError);
      await pause(INTERVAL_MS, this.#signal);
    }
  }

  async #reconcile(observation: ScheduleObservation): Promise<void> {
    const { namespace = '', name, uid } = observation.schedule.metadata;
    const key = { namespace, name };
    const id = computeBackupScheduleId(key);
    const input = JSON.stringify([uid, checkSchedule(observation)]);
    let sync = this.#syncs.get(id);
    if (sync?.input !== input || performance.now() - sync.atMs >= RESYNC_MS) {
      const problem = await this.#syncTemporal(key, observation);
      sync = { key, input, problem, atMs: performance.now() };
      this.#syncs.set(id, sync);
    }
    await this.#writeStatus(observation, sync.problem);
  }

  async #syncTemporal(key: ScheduleKey, observation: ScheduleObservation): Promise<Cause | undefined> {
    const cron = checkSchedule(observation);
    try {
      await ('reason' in cron ? deleteSchedule(this.#temporal, key) : ensureSchedule(this.#temporal, key, cron));
      const missed = planRun(observation, this.#ports.nowMs() - MISSED_AFTER_MS);
      if (missed !== undefined) await triggerSchedule(this.#temporal, key);
      return undefined;
    } catch (error) {
      // Node.js also accepts offsets, and names in the wrong case.
      if (error instanceof TypeError) return invalidTimeZone(observation.schedule.spec.timeZone);
      const problem = formatTemporalError(error instanceof Error ? (error.cause ?? error) : error);
      return { reason: 'TemporalUnavailable', message: `The Temporal Schedule cannot be synced: ${problem}` };
    }
  }

  async #writeStatus(observation: ScheduleObservation, temporalProblem: Cause | undefined): Promise<void> {
    const { client, recorder, nowMs } = this.#ports;
    const { schedule } = observation;
    const status = planScheduleStatus(observation, temporalProblem, nowMs());
    if (canonicalJson(status) === canonicalJson(schedule.status)) return;
    await client.replaceStatus(computeBackupSchedules, { ...schedule, status }, { signal: this.#signal });
    const { reason, message = '' } = findCondition(status.conditions, 'Stalled') ?? {};
    if (reason !== undefined && reason !== findCondition(schedule.status?.conditions, 'Stalled')?.reason)
      recordWarning(recorder, schedule, FAIL_ACTION, { reason, message });
  }

  /** A deletion that fails is left to the next scan. Meanwhile, a run without an object does nothing. */
  async #deleteOrphans(): Promise<void> {
    const keys = [...this.#syncs.values()].map(({ key }) => key);
    if (performance.now() - this.#scannedAtMs >= ORPHAN_SCAN_MS) {
      this.#scannedAtMs = performance.now();
      keys.push(...(await listSchedules(this.#temporal)));
    }
    for (const key of keys) {
      if (this.#signal.aborted || this.#ports.schedules.get(key) !== undefined) continue;
      this.#syncs.delete(computeBackupScheduleId(key));
      await deleteSchedule(this.#temporal, key);
    }
  }
}
