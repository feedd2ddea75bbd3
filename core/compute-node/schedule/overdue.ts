/** Finds the VMs whose newest good backup is older than their schedule promises. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { findNewestGoodBackup } from '../restic/listed.ts';
import { type Cron, lastDueMs, nextDueMs } from './cron.ts';
import { createdAtMs, listOwnBackups, needsBackups, readCron, type ScheduleObservation } from './observation.ts';

const MAX_GRACE_MS = 86_400_000;

export function newestGoodInstantMs(vm: ComputeNode, backups: readonly ComputeNodeBackup[]): number | undefined {
  const newest = findNewestGoodBackup(backups, { name: vm.metadata.name, uuid: vm.status?.uuid });
  return newest?.status?.snapshot && Date.parse(newest.status.snapshot.takenAt);
}

/** `backups` are those in the schedule's repository. One that was taken by hand counts too. */
export function listOverdueVms(observation: ScheduleObservation, nowMs: number): ComputeNode[] {
  const { schedule, vms } = observation;
  const cron = readCron(schedule);
  if ('reason' in cron) return [];
  const dueMs = lastExpectedRunMs(cron, nowMs);
  const byVm = Map.groupBy(listOwnBackups(observation), ({ spec }) => spec.computeNode);
  return vms.filter(needsBackups).filter((vm) => {
    const takenAtMs = newestGoodInstantMs(vm, byVm.get(vm.metadata.name) ?? []);
    return (takenAtMs ?? Math.max(createdAtMs(schedule), createdAtMs(vm))) < dueMs;
  });
}

/** A run has half of the time until the next one to complete. A fixed age would not fit a schedule that skips weekends. */
function lastExpectedRunMs(cron: Cron, nowMs: number): number {
  const lastMs = lastDueMs(cron, nowMs);
  const graceMs = Math.min(MAX_GRACE_MS, (nextDueMs(cron, nowMs) - lastMs) / 2);
  return nowMs >= lastMs + graceMs ? lastMs : lastDueMs(cron, lastMs - 1);
}
