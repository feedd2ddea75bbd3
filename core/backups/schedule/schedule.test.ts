import { describe, expect, test } from 'vitest';
import { DNS_NAME_PATTERN } from '../../../crds/api.ts';
import {
  backupAt,
  backupOfCluster,
  bootedVm,
  nightly,
  offsite,
  snapshotOf,
} from '../../../test/support/fixtures/backup-schedules.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { TAKE_OVER_ANNOTATION } from '../../restic/owner.ts';
import type { ScheduleObservation } from './observation.ts';
import { listOverdue } from './overdue.ts';
import { planRun, scheduledBackupName } from './run.ts';
import { planScheduleStatus } from './status.ts';

type Fields = Partial<ScheduleObservation>;

/** March 9 is a Monday. */
const march = (day: number, time = '04:00') => `2026-03-${String(day).padStart(2, '0')}T${time}:00Z`;
const NOW = Date.parse(march(9, '12:00'));
const JUST_CREATED = nightly({}, {}, march(9, '12:00'));
const FAILED = { phase: 'Failed' } as const;
const observe = (fields: Fields) => ({
  clusterUid: 'east',
  schedule: nightly(),
  repository: offsite(),
  vms: [bootedVm()],
  backups: [],
  ...fields,
});

describe('a run', () => {
  const foreign = snapshotOf();
  foreign.vm!.namespace = 'other';

  test.each<[string, number, Fields]>([
    ['no backup yet', 1, {}],
    ['a week of missed runs', 1, { backups: [backupAt(march(1))] }],
    ['a schedule that was created again', 1, { schedule: JUST_CREATED, backups: [backupAt(march(8))] }],
    ['an earlier failure', 1, { backups: [backupAt(march(8), FAILED)] }],
    ['a backup that hangs in the previous repository', 1, { backups: [backupAt(march(8), {}, { repository: 'old' })] }],
    [
      'a new backup of another namespace',
      1,
      { backups: [backupAt(march(9), { snapshot: { ...foreign, takenAt: march(9) } }, { snapshot: foreign.id })] },
    ],
    ['a new schedule', 0, { schedule: JUST_CREATED }],
    ['its backup', 0, { backups: [backupAt(march(9))] }],
    ['its failed backup', 0, { backups: [backupAt(march(9), FAILED)] }],
    ['its backup removed', 0, { schedule: nightly({}, { lastRunAt: march(9) }) }],
    ['a VM that never booted', 0, { vms: [computeNode('db')] }],
    ['a read-only repository', 0, { repository: offsite({ readOnly: true }) }],
  ])('with %s creates %i', (_, count, fields) => {
    expect(planRun(observe(fields), NOW)?.create ?? []).toHaveLength(count);
  });

  test('is due at 03:30 on the day without 02:30', () => {
    const schedule = nightly({ cron: '30 2 * * *', timeZone: 'Europe/Berlin' }, { lastRunAt: march(28, '01:30') });
    const at = (time: string) => planRun(observe({ schedule }), Date.parse(march(29, time)));
    expect(at('01:29')).toBeUndefined();
    expect(at('01:31')?.create[0]?.metadata.name).toMatch(/^nightly-db-20260329-0130-/);
  });

  test('skips only the VM whose backup has not ended', () => {
    const backups = [backupAt(march(8), { phase: 'Copying' })];
    expect(planRun(observe({ backups, vms: [bootedVm(), bootedVm('web')] }), NOW)).toMatchObject({
      create: [{ spec: { computeNode: 'web', repository: 'offsite' } }],
      unfinished: backups,
    });
  });

  test('removes all but three failures of each VM, and nothing else', () => {
    const failures = [3, 4, 5, 6].map((day) => backupAt(march(day), FAILED));
    const others = [backupAt(march(1)), backupAt(march(2), FAILED, { computeNode: 'web' })];
    const manual = { ...backupAt(march(2), FAILED), metadata: { name: 'manual' } };
    expect(planRun(observe({ backups: [...others, ...failures, manual] }), NOW)?.remove).toEqual([failures[0]]);
  });

  test('has valid names that differ, also if they are cut', () => {
    const long = 'a.'.repeat(30);
    const pairs = ['a-b/c', 'a/b-c', `${long}a/x`, `${long}a/y`, `a${long}a/x`].map((pair) => pair.split('/'));
    const names = pairs.map(([schedule = '', vm = '']) => scheduledBackupName(schedule, vm, NOW));
    expect(new Set(names).size).toBe(pairs.length);
    expect(names.filter((name) => name.length > 63 || !new RegExp(DNS_NAME_PATTERN).test(name))).toEqual([]);
  });
});

describe('a retry', () => {
  const failedAt = (time: string, reason = 'RepositoryUnreachable', createdAt = time) =>
    backupAt(createdAt, {
      ...FAILED,
      reason,
      conditions: [{ type: 'Stalled', status: 'True', lastTransitionTime: time }],
    });
  const FIRST = failedAt(march(9, '04:10'), undefined, march(9));
  const SECOND = failedAt(march(9, '04:20'));
  const RAN = { lastRunAt: march(9) };
  const planAt = (time: string, fields: Fields) =>
    planRun(observe({ schedule: nightly({}, RAN), backups: [FIRST], ...fields }), Date.parse(march(9, time)));

  test.each<[string, string, number, Fields]>([
    ['04:14', 'one failure', 0, {}],
    ['04:15', 'one failure', 1, {}],
    ['16:01', 'the next run near', 0, {}],
    ['05:19', 'two failures', 0, { backups: [FIRST, SECOND] }],
    ['05:20', 'two failures', 1, { backups: [FIRST, SECOND] }],
    ['12:00', 'three failures', 0, { backups: [FIRST, SECOND, failedAt(march(9, '05:30'))] }],
    ['04:15', 'failures of earlier runs too', 1, { backups: [failedAt(march(7)), failedAt(march(8)), FIRST] }],
    ['04:15', 'only the failure of an earlier run', 0, { backups: [failedAt(march(8))] }],
    [
      '04:15',
      'a failure for which the run skipped the VM',
      1,
      { backups: [failedAt(march(9, '04:10'), undefined, march(8))] },
    ],
    ['12:00', 'a wrong password', 0, { backups: [failedAt(march(9, '04:10'), 'WrongPassword')] }],
    ['12:00', 'a retry under way', 0, { backups: [FIRST, backupAt(march(9, '04:15'), { phase: 'Copying' })] }],
    ['12:00', 'a completed retry', 0, { backups: [FIRST, backupAt(march(9, '04:15'))] }],
    ['12:00', 'a removed retry', 0, { schedule: nightly({}, { ...RAN, lastRetryAt: march(9, '04:15') }) }],
    ['12:00', 'a read-only repository', 0, { repository: offsite({ readOnly: true }) }],
    ['12:00', 'a VM that is no longer selected', 0, { vms: [] }],
  ])('at %s with %s creates %i', (time, _, count, fields) => {
    expect(planAt(time, fields)?.create ?? []).toHaveLength(count);
  });

  test('has the same name whenever it is made, and leaves the VM overdue until it completes', () => {
    expect(planAt('04:15', {})?.create[0]?.metadata.name).toMatch(/^nightly-db-20260309-0415-/);
    expect(planAt('12:00', {})).toEqual(planAt('04:15', {}));
    const countOverdue = (status?: object) =>
      listOverdue(observe({ backups: [FIRST, backupAt(march(9, '04:15'), status)] }), Date.parse(march(9, '17:00')))
        .length;
    expect([countOverdue({ phase: 'Copying' }), countOverdue()]).toEqual([1, 0]);
  });
});

describe('the status', () => {
  test('is Ready only with a Temporal Schedule', () => {
    expect(planScheduleStatus(observe({}), undefined, NOW)).toMatchObject({
      computeNodes: 1,
      nextRunAt: march(10),
      conditions: [{ type: 'Ready', status: 'True' }],
    });
    expect(planScheduleStatus(observe({}), { reason: 'TemporalUnavailable', message: '' }, NOW)).toMatchObject({
      nextRunAt: undefined,
      conditions: [{ status: 'False' }, { type: 'Reconciling' }],
    });
  });

  test.each<[string, string, string, Fields]>([
    ['Stalled', 'InvalidCron', 'spec.cron', { schedule: nightly({ cron: 'daily' }) }],
    ['Stalled', 'InvalidTimeZone', 'spec.timeZone', { schedule: nightly({ timeZone: 'Berlin' }) }],
    ['Stalled', 'RepositoryNotFound', 'spec.repository', { repository: undefined }],
    ['Reconciling', 'RepositoryNotFound', 'spec.repository', { repository: undefined, schedule: JUST_CREATED }],
    ['Stalled', 'RepositoryReadOnly', 'spec.repository', { repository: offsite({ readOnly: true }) }],
    ['Reconciling', 'RepositoryNotReady', 'spec.repository', { repository: offsite({}, FAILED) }],
    ['Stalled', 'NoComputeNodes', 'spec.selector', { vms: [] }],
    ['Stalled', 'BackupNotCreated', 'quota', { schedule: nightly({}, { runError: 'exceeded quota' }) }],
  ])('is %s with %s, and names %s', (type, reason, text, fields) => {
    expect(planScheduleStatus(observe(fields), undefined, NOW).conditions).toMatchObject([
      { type: 'Ready', status: 'False', reason, message: expect.stringContaining(text) },
      { type },
    ]);
  });
});

const DAMAGED = backupAt(march(9), { snapshot: { ...snapshotOf(), takenAt: march(9), problem: 'Damaged' } });
const withCron = (cron: string, day: number) => ({ schedule: nightly({ cron }), backups: [backupAt(march(day))] });

test.each<[string, string, Fields]>([
  ['a nightly backup', march(9, '16:00'), withCron('0 4 * * *', 8)],
  ['an hourly backup', march(8, '05:30'), withCron('@hourly', 8)],
  ["Friday's backup on weekdays", march(9, '16:00'), withCron('0 4 * * 1-5', 6)],
  ['a weekly backup', march(10), withCron('0 4 * * mon', 2)],
  ['a damaged newer backup', march(9, '16:00'), { backups: [backupAt(march(8)), DAMAGED] }],
  ['no backup and a new schedule', march(10, '16:00'), { schedule: JUST_CREATED }],
  ['no backup since its creation', march(10, '16:00'), { vms: [bootedVm('db', march(9, '05:00'))] }],
])('a VM with %s is overdue from %s', (_, time, fields) => {
  const counts = [-1, 0].map((offsetMs) => listOverdue(observe(fields), Date.parse(time) + offsetMs).length);
  expect(counts).toEqual([0, 1]);
});

describe("another cluster's backups", () => {
  const backups = [backupOfCluster('east', march(7)), backupOfCluster('west', march(9))];
  const takingOver = (value: string) => {
    const repository = offsite();
    repository.metadata.annotations = { [TAKE_OVER_ANNOTATION]: value };
    return repository;
  };

  test('stand in for no run, and leave its name to them', () => {
    const name = scheduledBackupName('nightly', 'db', Date.parse(march(9)));
    const listed = { ...backups[1]!, metadata: { ...backups[1]!.metadata, name } };
    const create = planRun(observe({ backups: [listed] }), NOW)?.create;
    expect(create).toHaveLength(1);
    expect(create?.[0]?.metadata.name).not.toBe(name);
    expect(listOverdue(observe({ backups }), NOW)).toHaveLength(1);
  });

  test('show no missed run', () => {
    expect(
      planRun(observe({ schedule: JUST_CREATED, backups: [backupOfCluster('west', march(1))] }), NOW),
    ).toBeUndefined();
  });

  test('are reported with the command that takes them over', () => {
    expect(
      planScheduleStatus(observe({ backups, repository: takingOver('north') }), undefined, NOW).conditions,
    ).toMatchObject([
      { type: 'Ready', status: 'True' },
      {
        type: 'ForeignBackups',
        message: expect.stringContaining(
          `-n default computebackuprepository/offsite ${TAKE_OVER_ANNOTATION}=north,west`,
        ),
      },
    ]);
  });

  test('count once they are taken over', () => {
    const observation = observe({ backups, repository: takingOver('north, west') });
    expect(planScheduleStatus(observation, undefined, NOW).conditions).toHaveLength(1);
    expect(planRun(observation, NOW)?.create).toEqual([]);
    expect(listOverdue(observation, NOW)).toEqual([]);
  });
});
