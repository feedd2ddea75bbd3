/** A release's repository, schedule and backups in a bucket go on under this checkout, and so does their VM. */
import { expect, test } from 'vitest';
import { VERIFY_ANNOTATION } from '../../../core/backups/repository/names.ts';
import { scheduledBackupName } from '../../../core/backups/schedule/run.ts';
import { SCHEDULE_LABEL } from '../../../core/restic/listed.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import { computeBackupSchedules, computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { S3_PREREQUISITES } from '../../../tools/devstack/s3.ts';
import { backupManifest, REPOSITORY, repositoryManifest } from '../../../tools/devstack/vm/backups.ts';
import { GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { VM_IMAGES } from '../../../tools/devstack/vm/images.ts';
import { VM_PREREQUISITES, vmInstallFlags } from '../../../tools/devstack/vm/operator.ts';
import { computeBackupRepositoryId, computeBackupScheduleId } from '../../../workflows/ids.ts';
import { expectNoForbiddenWrites } from '../../e2e/vm/fixture.ts';
import { backUpWhileCounting, bootWithDataDisk, createRepository, startCounting } from '../../e2e/vm/repository.ts';
import { expectBackupToEnd, readBackup } from '../../e2e/vm/transfers.ts';
import { isReplayed, releasesWith } from '../../replay/releases.ts';
import { eventually } from '../../support/eventually.ts';
import { nightly } from '../../support/fixtures/backup-schedules.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { useS3 } from '../../support/s3.ts';
import { listOf } from '../release/fixture.ts';
import type { Installation } from './release.ts';
import { backupIdOf, waitForNewAgent, waitForNewNodeAgents, withVmRelease } from './vm-release.ts';
import { exportHistories, waitForStatus } from './workflows.ts';

const SCHEDULE = { namespace: 'default', name: 'often' };
const HOLD = 'hold-schedule';

const repositoryIdOf = (name: string) => computeBackupRepositoryId({ namespace: 'default', name });

async function listScheduleRuns({ temporal }: Installation) {
  const { info } = await temporal.schedule.getHandle(computeBackupScheduleId(SCHEDULE)).describe();
  return info.recentActions.map(({ scheduledAt, action: { workflow } }) => ({
    dueMs: scheduledAt.getTime(),
    workflowId: workflow.workflowId,
    runId: workflow.firstExecutionRunId,
  }));
}

/** Waits for a run that was due after `afterMs` and created a backup, and for that backup to complete. */
async function waitForScheduledBackup(installation: Installation, vm: GuestVm, afterMs: number) {
  const run = await eventually('the Temporal Schedule starts a backup', async () => {
    // A missed run that the leader makes up is not at a full minute.
    const due = (await listScheduleRuns(installation)).filter(({ dueMs }) => dueMs > afterMs && dueMs % 60_000 === 0);
    for (const each of due) {
      const { created, dueAt } = await installation.temporal.workflow.result(each.workflowId, each.runId);
      if (created === 1) return { ...each, backup: scheduledBackupName(SCHEDULE.name, vm.name, Date.parse(dueAt)) };
    }
    return undefined;
  });
  await expectBackupToEnd(installation.stack, run.backup, 'Completed');
  return run;
}

/** A run lasts only a moment. It stays open, and retries, while a policy refuses its write of `lastRunAt`. */
async function holdScheduleRun(installation: Installation) {
  const { group, plural } = computeBackupSchedules;
  const rule = { apiGroups: [group], apiVersions: ['*'], operations: ['UPDATE'], resources: [`${plural}/status`] };
  const validations = [{ expression: 'object.status.lastRunAt == oldObject.status.lastRunAt' }];
  const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: HOLD } };
  await installation.apply(
    listOf([
      {
        ...common,
        kind: 'ValidatingAdmissionPolicy',
        spec: { matchConstraints: { resourceRules: [rule] }, validations },
      },
      { ...common, kind: 'ValidatingAdmissionPolicyBinding', spec: { policyName: HOLD, validationActions: ['Deny'] } },
    ]),
  );
  return eventually('a run of the schedule retries', async () => {
    const run = (await listScheduleRuns(installation)).at(-1)!;
    const { raw } = await installation.temporal.workflow.getHandle(run.workflowId).describe();
    return raw.pendingActivities?.some(({ lastFailure }) => lastFailure) && run;
  });
}

/** Without a scheduler, the first listing of the repository `spare` stays open, and so does the backup that waits for it. */
async function holdListing({ stack, temporal, apply, get }: Installation, vm: GuestVm) {
  await stack.process('kube-scheduler').kill();
  const { url } = (await get('computebackuprepository', REPOSITORY)).spec;
  await apply({ ...repositoryManifest(`${url}-spare`), metadata: { name: 'spare' } });
  await apply({ ...backupManifest('waiting', vm.name), spec: { computeNode: vm.name, repository: 'spare' } });
  await expect.poll(() => readBackup(stack, 'waiting')).toMatchObject({ reason: 'RepositoryNotListed' });
  await expect.poll(async () => (await get('pods', `--selector=${REPOSITORY_LABEL}=spare`)).items).toHaveLength(1);
  return {
    'repository-open-listing': await waitForStatus(temporal, repositoryIdOf('spare'), 'RUNNING'),
    'backup-open-waiting-for-repository': await waitForStatus(temporal, backupIdOf('waiting'), 'RUNNING'),
  };
}

async function listScheduledBackups({ cluster }: Installation) {
  const { items } = await cluster.list(computeNodeBackups, { labelSelector: `${SCHEDULE_LABEL}=${SCHEDULE.name}` });
  return items.map(({ metadata }) => metadata.name);
}

/** As in a rebuilt cluster, the object returns only if this code can read the record that the release put in the bucket. */
async function expectRelisting({ stack, kubectl, holdfast }: Installation, name: string) {
  const { snapshot } = await readBackup(stack, name);
  await kubectl('delete', 'computenodebackup', name);
  await kubectl('annotate', 'computebackuprepository', REPOSITORY, `${VERIFY_ANNOTATION}=upgraded`);
  expect((await expectBackupToEnd(stack, name, 'Completed')).snapshot).toEqual(snapshot);
  expect(await holdfast('get', 'backups')).toMatch(new RegExp(`^${name} .*Completed`, 'm'));
}

describeWith([...VM_PREREQUISITES, ...S3_PREREQUISITES], 'an upgrade on one real node', () => {
  const s3 = useS3();
  test.each(releasesWith('computeBackupSchedule'))(
    'a schedule of $version goes on, and its backups restore',
    (release) =>
      withVmRelease(release, 1, async (installation) => {
        const { stack, temporal, kubectl } = installation;
        const [vm] = await Promise.all([
          bootWithDataDisk(installation, 'db'),
          createRepository(installation, s3(), `vms/${release.version}`),
        ]);
        const listed = await waitForStatus(temporal, repositoryIdOf(REPOSITORY), 'COMPLETED');
        await startCounting(vm);
        const expectInstant = await backUpWhileCounting(installation, vm, 'released');
        await installation.apply({ ...nightly({ cron: '* * * * *', keep: { last: 1 } }), metadata: SCHEDULE });
        const first = await waitForScheduledBackup(installation, vm, 0);
        const open = {
          'schedule-open-retrying': await holdScheduleRun(installation),
          ...(await holdListing(installation, vm)),
        };
        await exportHistories(release, stack, {
          ...open,
          'repository-listed': listed,
          'schedule-finished': first,
          'backup-in-repository': await waitForStatus(temporal, backupIdOf('released'), 'COMPLETED'),
          'compute-node-open-backed-up': vm.workflowId,
        });
        const before = { bootId: await vm.bootId(), qemu: await vm.qemu() };

        await installation.upgrade(vmInstallFlags(VM_IMAGES));

        await stack.process('kube-scheduler').start();
        await kubectl('delete', 'validatingadmissionpolicybinding', HOLD);
        await Promise.all([waitForNewNodeAgents(installation), waitForNewAgent(installation, vm)]);
        const upgradedAtMs = Date.now();
        await expectBackupToEnd(stack, 'waiting', 'Completed');
        for (const { workflowId, runId } of Object.values(open))
          await temporal.workflow.result(workflowId, isReplayed(release) ? runId : undefined);
        await waitForScheduledBackup(installation, vm, upgradedAtMs);
        await expect.poll(() => listScheduledBackups(installation)).not.toContain(first.backup);
        await kubectl('delete', 'computebackupschedule', SCHEDULE.name);

        await expectRelisting(installation, 'released');
        await installation.holdfast('vm', 'restore', 'released', '--name=copy');
        const copy = new GuestVm(stack, 'copy');
        await copy.waitForBoot();
        await expectInstant(copy);
        expect({ bootId: await vm.bootId(), qemu: await vm.qemu() }).toEqual(before);
        expectNoForbiddenWrites(stack);
      }),
  );
});
