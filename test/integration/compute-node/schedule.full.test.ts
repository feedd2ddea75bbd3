/** Schedules on a real Temporal. No restic pod takes the backups. Tests that wait for the clock run at once. */
import { afterAll, beforeAll, test } from 'vitest';
import { type Cron, nextDueMs, parseCron } from '../../../core/backups/schedule/cron.ts';
import { SCHEDULE_LABEL } from '../../../core/restic/listed.ts';
import { REPOSITORY_LABEL, REQUIRED_KEYS, RESTIC_REPORT_ANNOTATION } from '../../../core/restic/protocol.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeBackupSchedules, computeNodeBackups, pods } from '../../../kubernetes/resource-types.ts';
import { ensureSchedule, listSchedules } from '../../../workers/backups/schedule/temporal-schedules.ts';
import { computeBackupScheduleId } from '../../../workflows/ids.ts';
import { eventually } from '../../support/eventually.ts';
import { nightly, offsite, snapshotOf } from '../../support/fixtures/backup-schedules.ts';
import { startReceiver } from '../../support/webhook-receiver.ts';
import { SIZED } from './backup-fixture.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';

let plane: ControlPlane;

/** Half a year away, so that it does not become due during the tests. */
const YEARLY = `0 0 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *`;

const keyOf = (name: string) => ({ namespace: 'default', name });
const handleOf = (name: string) => plane.temporal.schedule.getHandle(computeBackupScheduleId(keyOf(name)));
const existsInTemporal = (name: string) =>
  handleOf(name)
    .describe()
    .then(Boolean, (error: Error) => error.name !== 'ScheduleNotFoundError' && Promise.reject(error));
const apply = (name: string, spec: object) => plane.apply({ ...nightly(spec), metadata: { name } });
const applySecret = (name: string, stringData: object) =>
  plane.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData });
const statusOf = async (name: string) => (await plane.client.get(computeBackupSchedules, keyOf(name))).status;

async function listCreated(schedule: string) {
  const { items } = await plane.client.list(computeNodeBackups, { labelSelector: `${SCHEDULE_LABEL}=${schedule}` });
  return items.filter(({ spec }) => spec.snapshot === undefined);
}

/** The repository has an old backup of each of these schedules, as in a rebuilt cluster. */
async function createRepository(schedules: string[]) {
  await applySecret('offsite', Object.fromEntries(REQUIRED_KEYS.map((key) => [key, 'unused'])));
  await plane.apply(offsite());
  const { id: _, vm, ...content } = snapshotOf();
  const added = schedules.map((schedule, index) => ({
    id: String(index).repeat(64),
    record: {
      ...content,
      vm: schedule === 'foreign' ? { ...vm, clusterUid: 'west' } : vm,
      version: 1,
      backup: `old-${schedule}`,
      schedule,
      attempt: schedule,
    },
  }));
  const nothing = { hasMore: false, unreadable: [], missing: [], forgotten: [] };
  const listing = { repositoryId: 'b'.repeat(64), total: added.length, added, ...nothing };
  const annotations = { [RESTIC_REPORT_ANNOTATION]: JSON.stringify({ state: 'succeeded', listing }) };
  const pod = await eventually(
    'the repository is being listed',
    async () => (await plane.client.list(pods, { labelSelector: REPOSITORY_LABEL })).items[0],
  );
  await plane.client.patch(pods, pod.metadata, mergePatch({}, { metadata: { annotations } }));
  await plane.waitFor('computebackuprepository/offsite', 'Ready');
}

beforeAll(async () => {
  plane = await startControlPlane();
  await plane.createVm('db', SIZED);
  await plane.createVm('never-booted', { powerState: 'Stopped' });
  await createRepository(['missed', 'refused', 'foreign', 'retried']);
  await plane.whenStatus('db', { phase: 'Running' });
});
afterAll(() => plane?.stop());

test('a broken schedule names its field, and reaches the Notifier', async ({ expect }) => {
  await expect(apply('broken', { keep: {} })).rejects.toThrow('spec.keep');
  await expect(apply('broken', { selector: { matchLabels: { 'a b': 'c' } } })).rejects.toThrow('spec.selector');
  const { url, requests } = await startReceiver();
  await applySecret('webhook', { url });
  const spec = { format: 'CloudEvents', secretName: 'webhook', host: new URL(url).host };
  await plane.apply({ apiVersion: 'holdfast.dev/v1alpha1', kind: 'Notifier', metadata: { name: 'ops' }, spec });
  // Only Temporal rejects this time zone.
  for (const [field, value] of Object.entries({ cron: '0 25 * * *', timeZone: 'europe/berlin' })) {
    await apply('broken', { [field]: value });
    const message = expect.stringContaining(`spec.${field}`);
    expect(await plane.tryHoldfast('status', 'schedule/broken')).toMatchObject({ code: 4, stdout: message });
    await expect
      .poll(() => JSON.parse(requests.at(-1)?.body ?? '{}'))
      .toMatchObject({ type: 'dev.holdfast.schedule.failed', data: { message } });
  }
  await plane.kubectl('delete', 'notifier/ops');
});

test.concurrent('Temporal starts a run at the due time, for each VM that has booted', async ({ expect }) => {
  await apply('often', { cron: '* * * * *', storageClassName: 'scratch' });
  await expect.poll(() => statusOf('often')).toMatchObject({ computeNodes: 2, lastRunAt: expect.any(String) });
  const specs = (await listCreated('often')).map(({ spec }) => spec);
  expect(specs).toContainEqual({ computeNode: 'db', repository: 'offsite', storageClassName: 'scratch' });
  expect(specs.map(({ computeNode }) => computeNode)).not.toContain('never-booted');
  const listOffsets = async () =>
    (await handleOf('often').describe()).info.recentActions.map(({ scheduledAt }) => scheduledAt.getTime() % 60_000);
  await expect.poll(listOffsets).toContain(0);

  await plane.kubectl('delete', 'computebackupschedule/often');
  await expect.poll(() => existsInTemporal('often')).toBe(false);
  expect(await listCreated('often')).not.toEqual([]);
});

test.concurrent('missed runs are made up once, and a deleted Temporal Schedule returns', async ({ expect }) => {
  await apply('missed', { cron: YEARLY });
  await expect.poll(() => statusOf('missed')).toHaveProperty('lastRunAt');
  await handleOf('missed').delete();
  await expect.poll(() => existsInTemporal('missed')).toBe(true);
  await handleOf('missed').trigger();
  const run = await eventually('it runs', async () => (await handleOf('missed').describe()).info.recentActions[0]);
  expect(await plane.temporal.workflow.result(run.action.workflow.workflowId)).toEqual({ created: 0 });
  expect(await listCreated('missed')).toHaveLength(1);
});

test.concurrent('the leader has a failed backup taken again', async ({ expect }) => {
  // The run was due an hour ago.
  const due = new Date(Date.now() - 3_600_000);
  await apply('retried', { cron: `${due.getUTCMinutes()} ${due.getUTCHours()} * * *` });
  const { metadata } = await eventually('the run is made up', async () => (await listCreated('retried'))[0]);
  await expect.poll(() => statusOf('retried')).toHaveProperty('lastRunAt');
  const { lastRunAt } = (await statusOf('retried'))!;
  const failure = { reason: 'Stalled', message: 'No progress' };
  const lastTransitionTime = formatRfc3339(Date.now() - 600_000);
  const conditions = [{ type: 'Stalled', status: 'True', lastTransitionTime, ...failure }];
  const status = { phase: 'Failed', conditions, ...failure };
  await plane.client.patch(computeNodeBackups, metadata, mergePatch({}, { status }), { subresource: 'status' });
  await expect.poll(() => statusOf('retried')).toMatchObject({ lastRunAt, lastRetryAt: expect.any(String) });
  expect(await listCreated('retried')).toHaveLength(2);
});

test.concurrent("another cluster's backups give a Warning, whose command takes them over", async ({ expect }) => {
  await apply('foreign', { cron: YEARLY });
  const event: { metadata: object; message?: string } = await plane.whenEvent('foreign', 'ForeignBackups');
  expect(event).toMatchObject({ type: 'Warning', message: expect.stringContaining('cluster west') });
  await plane.kubectl(...event.message!.split('kubectl ')[1]!.split(' '));
  await expect.poll(async () => (await statusOf('foreign'))?.conditions?.map(({ type }) => type)).toEqual(['Ready']);
});

test.concurrent('Temporal follows each edit, and agrees on the due times', async ({ expect }) => {
  for (const text of ['0 4 1,15 * mon', '*/20 9-17/4 * jan,jul 5-7', '@monthly']) {
    await apply('edited', { cron: text, timeZone: 'Europe/Berlin' });
    expect(await plane.holdfast('status', 'schedule/edited')).toContain('is Ready');
    const times = (await handleOf('edited').describe()).info.nextActionTimes.map(Number);
    const cron = parseCron(text, 'Europe/Berlin') as Cron;
    expect(times.length).toBeGreaterThan(5);
    expect(times.slice(0, -1).map((ms) => nextDueMs(cron, ms))).toEqual(times.slice(1));
  }
});

test('a new leader repeats a refused run, and deletes a Temporal Schedule without an object', async ({ expect }) => {
  await plane.kubectl('create', 'quota', 'none', '--hard=count/computenodebackups.compute.holdfast.dev=0');
  await expect.poll(() => plane.get('quota/none')).toHaveProperty('status.hard');
  await apply('refused', { cron: YEARLY });
  await plane.whenEvent('refused', 'BackupNotCreated');
  await plane.controllers[0]?.kill();
  await plane.kubectl('delete', 'quota/none');
  await ensureSchedule(plane.temporal, keyOf('orphan'), parseCron(YEARLY, 'UTC') as Cron);
  await expect.poll(() => listSchedules(plane.temporal)).toContainEqual(keyOf('orphan'));
  await plane.startController();
  await plane.waitFor('computebackupschedule/refused', 'Ready');
  expect(await listCreated('refused')).toHaveLength(1);
  await expect.poll(() => existsInTemporal('orphan')).toBe(false);
});
