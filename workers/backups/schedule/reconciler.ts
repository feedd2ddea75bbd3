/**
 * The leader gives each ComputeBackupSchedule its Temporal Schedule, starts missed runs and writes the status. This is no
 * workflow, because it must notice that Temporal is unavailable or has lost its data.
 */
import type { Client } from '@temporalio/client';
import type { BackupPorts } from '../../../activities/backups/ports.ts';
import { observeCachedSchedules } from '../../../activities/backups/schedule/observe.ts';
import type { ScheduleKey } from '../../../activities/backups/schedule/types.ts';
import {
  checkSchedule,
  invalidTimeZone,
  type ScheduleObservation,
} from '../../../core/backups/schedule/observation.ts';
import { planRun } from '../../../core/backups/schedule/run.ts';
import { FOREIGN_BACKUPS, planScheduleStatus } from '../../../core/backups/schedule/status.ts';
import type { Cause } from '../../../core/cause.ts';
import { FAIL_ACTION } from '../../../core/restic/event-actions.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { recordWarning } from '../../../kubernetes/event-recorder.ts';
import { computeBackupSchedules } from '../../../kubernetes/resource-types.ts';
import { computeBackupScheduleId } from '../../../workflows/ids.ts';
import type { LeaderTask } from '../../leader/election.ts';
import { type Key, type Requeue, runLoop } from '../../reconcile-loop.ts';
import { formatTemporalError } from '../../temporal/format-error.ts';
import { deleteSchedule, ensureSchedule, listSchedules, triggerSchedule } from './temporal-schedules.ts';

const INTERVAL_MS = 2_000;
/** How soon a lost Temporal Schedule or a missed run is found. */
const RESYNC_MS = 30_000;
/** Finds the Temporal Schedules of objects that were deleted while there was no leader. */
const ORPHAN_SCAN_MS = 300_000;
/** Until then, a run is left to the Temporal Schedule. */
const MISSED_AFTER_MS = 10_000;

/** The latest sync of one Temporal Schedule. One that only the orphan scan has found has no `input`. */
interface Sync {
  key: ScheduleKey;
  input?: string;
  atMs: number;
  problem?: Cause;
}

/** `connecting` resolves once this process has reached Temporal. */
export function reconcileSchedules(ports: BackupPorts, connecting: Promise<Client>): LeaderTask {
  return () => {
    const stopped = new AbortController();
    void connecting.then((temporal) => runLoops(ports, temporal, stopped.signal));
    return () => stopped.abort();
  };
}

function runLoops(ports: BackupPorts, temporal: Client, stopped: AbortSignal): void {
  const syncs = new Map<string, Sync>();
  let observations = new Map<string, ScheduleObservation>();
  const list = (): ScheduleKey[] => {
    const observed = observeCachedSchedules(ports);
    observations = new Map(observed.map((each) => [computeBackupScheduleId(each.schedule.metadata), each]));
    return [...observed.map(keyOf), ...[...syncs.values()].map(({ key }) => key)];
  };
  const reconcile = async (key: ScheduleKey, signal: AbortSignal): Promise<void> => {
    const id = computeBackupScheduleId(key);
    const [observation, last] = [observations.get(id), syncs.get(id)];
    if (isDeleted(ports, key)) {
      await deleteSchedule(temporal, key);
      syncs.delete(id);
    } else if (observation !== undefined) {
      const input = JSON.stringify([observation.schedule.metadata.uid, checkSchedule(observation)]);
      if (last?.input !== input || performance.now() - last.atMs >= RESYNC_MS) {
        const problem = await syncTemporal(ports, temporal, observation, signal);
        syncs.set(id, { key, input, problem, atMs: performance.now() });
      }
      await writeStatus(ports, observation, syncs.get(id)?.problem, signal);
    }
  };
  /** Leaves the deletion to `reconcile`, so that it cannot overtake the sync of a recreated object. */
  const findOrphans = async (): Promise<Requeue> => {
    for (const key of await listSchedules(temporal))
      if (isDeleted(ports, key)) syncs.set(computeBackupScheduleId(key), { key, atMs: 0 });
    return { afterMs: ORPHAN_SCAN_MS };
  };
  const options = { log: ports.log, failureMessage: 'failed to sync a ComputeBackupSchedule', resyncMs: INTERVAL_MS };
  const listScans = (): Key[] => (ports.schedules.isSynced ? [{ name: 'orphans' }] : []);
  void runLoop({ ...options, isUrgent: true, list, reconcile }, stopped);
  void runLoop({ ...options, list: listScans, reconcile: findOrphans }, stopped);
}

/** Nothing is known of a namespace that is not watched, so its Temporal Schedules stay. */
const isDeleted = ({ schedules }: BackupPorts, key: ScheduleKey): boolean =>
  schedules.in(key.namespace).isSynced && schedules.get(key) === undefined;

const keyOf = ({ schedule: { metadata } }: ScheduleObservation): ScheduleKey => ({
  namespace: metadata.namespace ?? '',
  name: metadata.name,
});

async function syncTemporal(
  { nowMs }: BackupPorts,
  temporal: Client,
  observation: ScheduleObservation,
  signal: AbortSignal,
): Promise<Cause | undefined> {
  const [key, cron] = [keyOf(observation), checkSchedule(observation)];
  try {
    await ('reason' in cron ? deleteSchedule(temporal, key) : ensureSchedule(temporal, key, cron));
    const missed = planRun(observation, nowMs() - MISSED_AFTER_MS);
    if (missed !== undefined && !signal.aborted) await triggerSchedule(temporal, key);
    return undefined;
  } catch (error) {
    // Node.js also accepts offsets, and names in the wrong case.
    if (error instanceof TypeError) return invalidTimeZone(observation.schedule.spec.timeZone);
    const problem = formatTemporalError(error instanceof Error ? (error.cause ?? error) : error);
    return { reason: 'TemporalUnavailable', message: `The Temporal Schedule cannot be synced: ${problem}` };
  }
}

async function writeStatus(
  { client, recorder, nowMs }: BackupPorts,
  observation: ScheduleObservation,
  temporalProblem: Cause | undefined,
  signal: AbortSignal,
): Promise<void> {
  const { schedule } = observation;
  const status = planScheduleStatus(observation, temporalProblem, nowMs());
  if (canonicalJson(status) === canonicalJson(schedule.status)) return;
  await client.replaceStatus(computeBackupSchedules, { ...schedule, status }, { signal });
  const { reason, message = '' } = findCondition(status.conditions, 'Stalled') ?? {};
  if (reason !== undefined && reason !== findCondition(schedule.status?.conditions, 'Stalled')?.reason)
    recordWarning(recorder, schedule, FAIL_ACTION, { reason, message });
  const foreign = findCondition(status.conditions, FOREIGN_BACKUPS)?.message;
  if (foreign !== undefined && foreign !== findCondition(schedule.status?.conditions, FOREIGN_BACKUPS)?.message)
    recordWarning(recorder, schedule, 'Reconcile', { reason: FOREIGN_BACKUPS, message: foreign });
}
