/** The activity of the computeBackupSchedule workflow. Its name and payloads are stored in histories. */

export interface ScheduleKey {
  namespace: string;
  name: string;
}

export interface RunReport {
  /** Absent if no run was due. */
  dueAt?: string;
  created: number;
}

export interface ScheduleActivities {
  createScheduledBackups(key: ScheduleKey): Promise<RunReport>;
}
