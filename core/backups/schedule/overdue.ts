import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { findNewestGoodBackup } from '../../restic/listed.ts';
import { type Cron, lastDueMs, nextDueMs } from './cron.ts';
import {
  createdAtMs,
  listOwnBackups,
  listTargets,
  readCron,
  type ScheduleObservation,
  type Target,
  targetKeyOf,
} from './observation.ts';

const MAX_GRACE_MS = 86_400_000;

export function newestGoodInstantMs(
  subject: { name: string; uuid?: string },
  backups: readonly ComputeNodeBackup[],
): number | undefined {
  const newest = findNewestGoodBackup(backups, subject);
  return newest?.status?.snapshot && Date.parse(newest.status.snapshot.takenAt);
}

/** `backups` are those in the schedule's repository. One that was taken by hand counts too. */
export function listOverdue(observation: ScheduleObservation, nowMs: number): Target[] {
  const { schedule } = observation;
  const cron = readCron(schedule);
  if ('reason' in cron) return [];
  const dueMs = lastExpectedRunMs(cron, nowMs);
  const byTarget = Map.groupBy(listOwnBackups(observation), targetKeyOf);
  return listTargets(observation).filter((target) => {
    const { object, uuid } = target;
    const takenAtMs = newestGoodInstantMs(
      { name: object.metadata.name, uuid },
      byTarget.get(targetKeyOf(target)) ?? [],
    );
    return (takenAtMs ?? Math.max(createdAtMs(schedule), createdAtMs(object))) < dueMs;
  });
}

/** A run has half of the time until the next one to complete. A fixed age would not fit a schedule that skips weekends. */
function lastExpectedRunMs(cron: Cron, nowMs: number): number {
  const lastMs = lastDueMs(cron, nowMs);
  const graceMs = Math.min(MAX_GRACE_MS, (nextDueMs(cron, nowMs) - lastMs) / 2);
  return nowMs >= lastMs + graceMs ? lastMs : lastDueMs(cron, lastMs - 1);
}
