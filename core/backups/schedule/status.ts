/** The status of a ComputeBackupSchedule, apart from the fields that a run writes. */
import type { ScheduleStatus } from '../../../crds/compute/compute-backup-schedule.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { MAX_MESSAGE_LENGTH } from '../../cause.ts';
import { foreignClusterOf, listTakenOver, TAKE_OVER_ANNOTATION } from '../../restic/owner.ts';
import { stampConditions } from '../../util/conditions.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import { truncateText } from '../../util/truncate.ts';
import { nextDueMs } from './cron.ts';
import { checkSchedule, createdAtMs, isOfSchedule, type ScheduleObservation } from './observation.ts';

export const FOREIGN_BACKUPS = 'ForeignBackups';
/** Anyone with the repository's keys can write records, and the message must fit in a condition. */
const MAX_NAMED_CLUSTERS = 3;

/** These have alerts of their own, and need no change of the schedule. */
const PASSING_REASONS: readonly string[] = ['TemporalUnavailable', 'RepositoryNotReady'];
/** The repository and the VMs can be applied a moment after the schedule. */
const APPLY_ORDER_REASONS: readonly string[] = ['RepositoryNotFound', 'NoComputeNodes', 'NoClaims'];
const APPLY_GRACE_MS = 60_000;

/** `temporalProblem` says why the Temporal Schedule may not match the object. */
export function planScheduleStatus(
  observation: ScheduleObservation,
  temporalProblem: Cause | undefined,
  nowMs: number,
): ScheduleStatus {
  const { schedule, vms, claims } = observation;
  const checked = checkSchedule(observation);
  const cron = 'reason' in checked ? checked : (temporalProblem ?? checked);
  const problem = 'reason' in cron ? cron : findRunProblem(observation);
  const conditions = [...listConditions(problem, nowMs - createdAtMs(schedule)), ...reportForeignBackups(observation)];
  return {
    ...schedule.status,
    observedGeneration: schedule.metadata.generation,
    computeNodes: vms.length,
    claims: schedule.spec.claimSelector && claims?.length,
    nextRunAt: 'reason' in cron ? undefined : formatRfc3339(nextDueMs(cron, nowMs)),
    conditions: stampConditions(schedule, conditions, nowMs),
  };
}

function findRunProblem({
  schedule: { spec, status },
  repository,
  vms,
  claims,
}: ScheduleObservation): Cause | undefined {
  if (spec.claimSelector !== undefined && !claims?.length)
    return { reason: 'NoClaims', message: 'spec.claimSelector matches no PersistentVolumeClaim in this namespace' };
  if (vms.length === 0 && (spec.selector !== undefined || spec.claimSelector === undefined))
    return { reason: 'NoComputeNodes', message: 'spec.selector matches no ComputeNode in this namespace' };
  if (status?.runError !== undefined) return { reason: 'BackupNotCreated', message: status.runError };
  const { phase = 'Pending' } = repository?.status ?? {};
  const message = `spec.repository: ComputeBackupRepository ${spec.repository} is ${phase}`;
  return phase === 'Ready' ? undefined : { reason: 'RepositoryNotReady', message };
}

function reportForeignBackups({ schedule, repository, backups, clusterUid }: ScheduleObservation): Condition[] {
  const takenBy = backups
    .filter((backup) => isOfSchedule(backup, schedule) && backup.status?.snapshot?.problem !== 'SnapshotMissing')
    .flatMap((backup) => foreignClusterOf(backup, clusterUid, repository) ?? []);
  // The message has a command, which a forged record must not extend.
  const clusters = [...new Set(takenBy)]
    .filter((uid) => /^[-\w]+$/.test(uid))
    .sort()
    .slice(0, MAX_NAMED_CLUSTERS);
  if (clusters.length === 0) return [];
  const { metadata, spec } = schedule;
  const annotation = `${TAKE_OVER_ANNOTATION}=${[...listTakenOver(repository), ...clusters].join()}`;
  const command = `kubectl annotate --overwrite -n ${metadata.namespace} computebackuprepository/${spec.repository} ${annotation}`;
  const message = `The repository has backups that cluster ${clusters.join(' and ')} took under this schedule's name. They neither expire nor count here. If this cluster replaces that one, take them over with: ${command}`;
  return [
    {
      type: FOREIGN_BACKUPS,
      status: 'True',
      reason: FOREIGN_BACKUPS,
      message: truncateText(message, MAX_MESSAGE_LENGTH),
    },
  ];
}

/** kstatus, and so Flux, reads `Stalled` and `Reconciling`. */
function listConditions(problem: Cause | undefined, ageMs: number): Condition[] {
  if (problem === undefined) return [{ type: 'Ready', status: 'True', reason: 'Scheduled' }];
  const { reason } = problem;
  const mayPass = PASSING_REASONS.includes(reason) || (APPLY_ORDER_REASONS.includes(reason) && ageMs < APPLY_GRACE_MS);
  return [
    { type: 'Ready', status: 'False', ...problem },
    { type: mayPass ? 'Reconciling' : 'Stalled', status: 'True', ...problem },
  ];
}
