/** The ComputeBackupSchedule schema. */

import { z } from 'zod';
import { type COMPUTE_API_VERSION, COMPUTE_BACKUP_SCHEDULE, COMPUTE_GROUP } from '../api.ts';
import { conditionSchema } from '../condition.ts';
import type { CustomResource, KindDefinition } from '../custom-resource.ts';
import { count, listByKey, timestamp } from '../primitives.ts';
import { withRules } from '../rule.ts';
import { selectorShape } from '../selector.ts';
import { dnsName } from './rules.ts';
import { backupHooksSchema } from './world-backup.ts';

const periods = (unit: string): z.ZodOptional<z.ZodInt32> =>
  z
    .int32()
    .min(1)
    .max(1000)
    .optional()
    .describe(`Keeps the newest backup of each of the last so many ${unit} that have one.`);

const retentionFields = z.object({
  last: z.int32().min(1).max(1000).optional().describe('Keeps so many of the newest backups.'),
  daily: periods('days'),
  weekly: periods('weeks'),
  monthly: periods('months'),
});

const retentionSchema = withRules(retentionFields, [
  {
    cel: 'has(self.last) || has(self.daily) || has(self.weekly) || has(self.monthly)',
    message: 'At least one of last, daily, weekly and monthly must be set. To keep all backups, leave out keep.',
    reason: 'FieldValueRequired',
    isValid: ({ last, daily, weekly, monthly }) => (last ?? daily ?? weekly ?? monthly) !== undefined,
  },
]);

const specSchema = z.object({
  repository: dnsName.describe('Name of a ComputeBackupRepository in this namespace.'),
  selector: selectorShape
    .optional()
    .describe(
      'Selects ComputeNodes of this namespace by their labels. Defaults to all, or with `claimSelector` to none.',
    ),
  claimSelector: selectorShape
    .optional()
    .describe(
      'Selects PersistentVolumeClaims of this namespace by their labels, also those without a pod. `{}` selects all.',
    ),
  hooks: backupHooksSchema.optional().describe('The `hooks` of each backup of a claim.'),
  cron: z
    .string()
    .min(1)
    .max(128)
    .describe('When to take backups, in the five fields of a CronJob, such as `0 4 * * *`.'),
  timeZone: z.string().min(1).max(64).default('UTC').describe('An IANA name, such as `Europe/Berlin`.'),
  keep: retentionSchema
    .optional()
    .describe('Which backups of each VM or claim stay. Defaults to all. The newest good one always stays.'),
  storageClassName: dnsName.optional().describe('The `storageClassName` of each backup of a VM.'),
});

const statusSchema = z
  .object({
    observedGeneration: z.int().min(-1).optional().describe('The `metadata.generation` that this status reflects.'),
    computeNodes: count.optional().describe('The number of ComputeNodes that the selector matches.'),
    claims: count.optional().describe('The number of claims that `claimSelector` matches.'),
    lastRunAt: timestamp.optional().describe('The due time of the latest run. Its backups have their own status.'),
    lastRetryAt: timestamp.optional().describe('When the schedule last created a backup in place of a failed one.'),
    nextRunAt: timestamp.optional().describe('The next due time. Absent while the schedule cannot run.'),
    runError: z.string().max(4096).optional().describe('Why a backup of the due run cannot be created. It is retried.'),
    conditions: listByKey(conditionSchema, 'type')
      .max(8)
      .optional()
      .describe(
        '`Ready` while runs can take backups, `Stalled` if that needs a change, and `ForeignBackups` while the repository has backups that another cluster took under this name.',
      ),
  })
  .default({ observedGeneration: -1 });

export type Retention = z.infer<typeof retentionSchema>;
export type ScheduleStatus = z.infer<typeof statusSchema>;
export type ComputeBackupSchedule = CustomResource<
  typeof COMPUTE_BACKUP_SCHEDULE.kind,
  z.infer<typeof specSchema>,
  ScheduleStatus,
  typeof COMPUTE_API_VERSION
>;

const READY = '.status.conditions[?(@.type=="Ready")]';

export const computeBackupScheduleDefinition: KindDefinition = {
  ...COMPUTE_BACKUP_SCHEDULE,
  group: COMPUTE_GROUP,
  description:
    'ComputeBackupSchedule backs up VMs or claims to a repository at set times, and removes their old backups. Deleting it keeps the backups.',
  // The name is the value of a label.
  maxNameLength: 63,
  spec: specSchema,
  status: statusSchema,
  hasScale: false,
  columns: [
    { name: 'REPOSITORY', type: 'string', jsonPath: '.spec.repository' },
    { name: 'CRON', type: 'string', jsonPath: '.spec.cron' },
    { name: 'READY', type: 'string', jsonPath: `${READY}.status` },
    { name: 'REASON', type: 'string', jsonPath: `${READY}.reason` },
    { name: 'VMS', type: 'integer', jsonPath: '.status.computeNodes' },
    { name: 'CLAIMS', type: 'integer', jsonPath: '.status.claims' },
    { name: 'LAST_RUN', type: 'date', jsonPath: '.status.lastRunAt' },
    { name: 'NEXT_RUN', type: 'string', jsonPath: '.status.nextRunAt' },
    { name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    { name: 'MESSAGE', type: 'string', jsonPath: `${READY}.message`, priority: 1 },
  ],
};
