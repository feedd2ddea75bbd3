/**
 * Decides which backups a schedule creates. A run is always for the latest due time, whatever has started it. So a run that
 * is repeated does nothing, and any number of missed runs are made up by one.
 */
import { COMPUTE_API_VERSION, COMPUTE_NODE_BACKUP } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { SCHEDULE_LABEL } from '../../restic/listed.ts';
import { shortHash } from '../../util/hash.ts';
import { type Cron, lastDueMs } from './cron.ts';
import {
  checkSchedule,
  createdAtMs,
  isOfSchedule,
  listOwnBackups,
  listTargets,
  type ScheduleObservation,
  type Target,
  targetKeyOf,
} from './observation.ts';
import { findDueRetryMs, hasFailed } from './retry.ts';

interface ScheduleRun {
  dueMs: number;
  /** True if the run has been made, and `create` replaces backups that have failed. */
  isRetry?: boolean;
  create: ComputeNodeBackup[];
  /** Backups of earlier runs that have not ended. Their VMs and claims are skipped. */
  unfinished: ComputeNodeBackup[];
  /** Old failures, which have no data. */
  remove: ComputeNodeBackup[];
}

const MAX_NAME_LENGTH = 63;
const KEPT_FAILURES = 3;

/** Undefined if neither a run nor a retry is due. */
export function planRun(observation: ScheduleObservation, nowMs: number): ScheduleRun | undefined {
  const { schedule } = observation;
  const cron = checkSchedule(observation);
  if ('reason' in cron) return undefined;
  const dueMs = lastDueMs(cron, nowMs);
  // Without this, a backup that a user has removed would be taken again.
  if (Date.parse(schedule.status?.lastRunAt ?? '') >= dueMs) return planRetries(observation, cron, nowMs);
  const histories = groupByTarget(observation);
  const existedWhenDue = createdAtMs(schedule) <= dueMs;
  const run: ScheduleRun = { dueMs, create: [], unfinished: [], remove: [] };
  for (const target of listTargets(observation)) {
    const history = histories.get(targetKeyOf(target)) ?? [];
    const [newest] = history;
    // If the object was created again, only the backups show that a run was missed.
    if (newest === undefined ? !existedWhenDue : instantMs(newest) >= dueMs) continue;
    const unfinished = history.find(isUnfinished);
    if (unfinished === undefined) run.create.push(buildBackup(observation, target, dueMs));
    else run.unfinished.push(unfinished);
  }
  run.remove = [...histories.values()].flatMap((history) => history.filter(hasFailed).slice(KEPT_FAILURES));
  return existedWhenDue || run.create.length > 0 ? run : planRetries(observation, cron, nowMs);
}

function planRetries(observation: ScheduleObservation, cron: Cron, nowMs: number): ScheduleRun | undefined {
  const histories = groupByTarget(observation);
  const lastRetryMs = Date.parse(observation.schedule.status?.lastRetryAt ?? '');
  const create = listTargets(observation).flatMap((target) => {
    const history = histories.get(targetKeyOf(target)) ?? [];
    const retryMs = history.some(isUnfinished) ? undefined : findDueRetryMs(history, cron, nowMs);
    // A retry that a user has removed is not made again either.
    return retryMs === undefined || retryMs <= lastRetryMs ? [] : buildBackup(observation, target, retryMs);
  });
  if (create.length === 0) return undefined;
  return { dueMs: lastDueMs(cron, nowMs), isRetry: true, create, unfinished: [], remove: [] };
}

/** The newest of each VM or claim is first. */
const groupByTarget = (observation: ScheduleObservation): Map<string, ComputeNodeBackup[]> =>
  Map.groupBy(
    listOwnBackups(observation)
      .filter((backup) => isOfSchedule(backup, observation.schedule))
      .toSorted((a, b) => instantMs(b) - instantMs(a)),
    targetKeyOf,
  );

const instantMs = (backup: ComputeNodeBackup): number =>
  backup.status?.snapshot === undefined ? createdAtMs(backup) : Date.parse(backup.status.snapshot.takenAt);

const isUnfinished = ({ status }: ComputeNodeBackup): boolean =>
  status?.completedAt === undefined && status?.phase !== 'Failed';

/** `nightly-db-20260329-0130-x7k2m9b`, in UTC. The hash tells `a-b` with `c` from `a` with `b-c`, and names that are cut. */
export function scheduledBackupName(schedule: string, vm: string, dueMs: number, salt = ''): string {
  const time = new Date(dueMs).toISOString().slice(0, 16).replace(/[-:]/g, '').replace('T', '-');
  const suffix = `-${time}-${shortHash(`${schedule}/${vm}${salt}`)}`;
  return `${schedule}-${vm}`.slice(0, MAX_NAME_LENGTH - suffix.length).replace(/[-.]+$/, '') + suffix;
}

/** It has no owner, because deleting a schedule keeps its backups. */
function buildBackup(observation: ScheduleObservation, target: Target, dueMs: number): ComputeNodeBackup {
  const { metadata, spec } = observation.schedule;
  const name = (salt = ''): string =>
    scheduledBackupName(metadata.name, target.object.metadata.name, dueMs, (target.spec.claim ? '/claim' : '') + salt);
  // A listing may have given that name to another cluster's backup of the same run.
  const isTaken = observation.backups.some((backup) => backup.metadata.name === name());
  return {
    apiVersion: COMPUTE_API_VERSION,
    kind: COMPUTE_NODE_BACKUP.kind,
    metadata: {
      namespace: metadata.namespace,
      name: isTaken ? name(observation.clusterUid) : name(),
      labels: { [SCHEDULE_LABEL]: metadata.name },
    },
    spec: { ...target.spec, repository: spec.repository },
  };
}
