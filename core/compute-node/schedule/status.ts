/** The status of a ComputeBackupSchedule, apart from the fields that a run writes. */
import type { ScheduleStatus } from '../../../crds/compute/compute-backup-schedule.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { stampConditions } from '../../util/conditions.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import type { Cause } from '../observation.ts';
import { nextDueMs } from './cron.ts';
import { checkSchedule, createdAtMs, type ScheduleObservation } from './observation.ts';

/** These have alerts of their own, and need no change of the schedule. */
const PASSING_REASONS: readonly string[] = ['TemporalUnavailable', 'RepositoryNotReady'];
/** The repository and the VMs can be applied a moment after the schedule. */
const APPLY_ORDER_REASONS: readonly string[] = ['RepositoryNotFound', 'NoComputeNodes'];
const APPLY_GRACE_MS = 60_000;

/** `temporalProblem` says why the Temporal Schedule may not match the object. */
export function planScheduleStatus(
  observation: ScheduleObservation,
  temporalProblem: Cause | undefined,
  nowMs: number,
): ScheduleStatus {
  const { schedule, vms } = observation;
  const checked = checkSchedule(observation);
  const cron = 'reason' in checked ? checked : (temporalProblem ?? checked);
  const problem = 'reason' in cron ? cron : findRunProblem(observation);
  return {
    ...schedule.status,
    observedGeneration: schedule.metadata.generation,
    computeNodes: vms.length,
    nextRunAt: 'reason' in cron ? undefined : formatRfc3339(nextDueMs(cron, nowMs)),
    conditions: stampConditions(schedule, listConditions(problem, nowMs - createdAtMs(schedule)), nowMs),
  };
}

function findRunProblem({ schedule: { spec, status }, repository, vms }: ScheduleObservation): Cause | undefined {
  if (vms.length === 0)
    return { reason: 'NoComputeNodes', message: 'spec.selector matches no ComputeNode in this namespace' };
  if (status?.runError !== undefined) return { reason: 'BackupNotCreated', message: status.runError };
  const { phase = 'Pending' } = repository?.status ?? {};
  const message = `spec.repository: ComputeBackupRepository ${spec.repository} is ${phase}`;
  return phase === 'Ready' ? undefined : { reason: 'RepositoryNotReady', message };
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
