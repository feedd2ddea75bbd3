/** One run of a ComputeBackupSchedule, started by its Temporal Schedule. It creates the backups, and does not wait for them. */
import { proxyActivities } from '@temporalio/workflow';
import type { RunReport, ScheduleActivities, ScheduleKey } from '../../activities/backups/schedule/types.ts';
import { STEP_OPTIONS } from '../step-loop.ts';

const activities = proxyActivities<ScheduleActivities>(STEP_OPTIONS);

export function computeBackupSchedule(key: ScheduleKey): Promise<RunReport> {
  return activities.createScheduledBackups.executeWithOptions({ summary: 'Create the backups that are due' }, [key]);
}
