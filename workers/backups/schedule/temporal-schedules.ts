/** The calls that keep Temporal Schedules in line with ComputeBackupSchedules. They hold no state that the objects lack. */
import { type Client, ScheduleNotFoundError, type ScheduleOptions } from '@temporalio/client';
import type { ScheduleKey } from '../../../activities/backups/schedule/types.ts';
import { type Cron, toTemporalExpressions } from '../../../core/backups/schedule/cron.ts';
import { shortHash } from '../../../core/util/hash.ts';
import { computeBackupScheduleId } from '../../../workflows/ids.ts';
import { WORKFLOW_QUEUE } from '../../../workflows/queues.ts';

const CALL_TIMEOUT_MS = 15_000;

const withDeadline = <T>({ connection }: Client, call: () => Promise<T>): Promise<T> =>
  connection.withDeadline(Date.now() + CALL_TIMEOUT_MS, call);

function ignoreNotFound(error: unknown): undefined {
  if (error instanceof ScheduleNotFoundError) return undefined;
  throw error;
}

/** @throws TypeError if Temporal rejects the time zone. */
export function ensureSchedule(temporal: Client, key: ScheduleKey, cron: Cron): Promise<void> {
  const scheduleId = computeBackupScheduleId(key);
  const spec = { cronExpressions: toTemporalExpressions(cron), timezone: cron.timeZone };
  // Temporal does not return the expressions, so the note identifies them. Pausing replaces the note.
  const note = `Managed by Holdfast: edit the ComputeBackupSchedule (${shortHash(JSON.stringify(spec))})`;
  const options = {
    spec,
    action: {
      type: 'startWorkflow',
      workflowType: 'computeBackupSchedule',
      workflowId: scheduleId,
      taskQueue: WORKFLOW_QUEUE,
      args: [key],
      // A run that is stuck would make Temporal skip all later ones.
      workflowExecutionTimeout: '10m',
    },
    // The leader makes up older runs.
    policies: { overlap: 'SKIP', catchupWindow: '1m' },
    state: { note, paused: false },
  } satisfies Partial<ScheduleOptions>;
  return withDeadline(temporal, async () => {
    const handle = temporal.schedule.getHandle(scheduleId);
    const current = await handle.describe().catch(ignoreNotFound);
    if (current === undefined) await temporal.schedule.create({ scheduleId, ...options });
    else if (current.state.note !== note) await handle.update(() => options);
  });
}

export const triggerSchedule = (temporal: Client, key: ScheduleKey): Promise<void> =>
  withDeadline(temporal, () => temporal.schedule.getHandle(computeBackupScheduleId(key)).trigger('SKIP'));

export const deleteSchedule = (temporal: Client, key: ScheduleKey): Promise<void> =>
  withDeadline(temporal, () =>
    temporal.schedule.getHandle(computeBackupScheduleId(key)).delete().catch(ignoreNotFound),
  );

/** Leaves out the Schedules of others. */
export function listSchedules(temporal: Client): Promise<ScheduleKey[]> {
  return withDeadline(temporal, async () => {
    const keys: ScheduleKey[] = [];
    for await (const { scheduleId } of temporal.schedule.list()) {
      const [, namespace = '', name = ''] = scheduleId.split('/');
      if (scheduleId === computeBackupScheduleId({ namespace, name })) keys.push({ namespace, name });
    }
    return keys;
  });
}
