/** The devstack's volumes outlive their claims, and each pod gets a container that never exits. The tests depend on their order. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { backupPodName } from '../../../core/compute-node/backup/names.ts';
import { DISK_ROOT, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { RESTIC_REPORT_ANNOTATION } from '../../../core/restic/protocol.ts';
import { findContainerProcess } from '../../../tools/devstack/real-nodes/processes.ts';
import { S3_PREREQUISITES } from '../../../tools/devstack/s3.ts';
import { backupManifest } from '../../../tools/devstack/vm/backups.ts';
import type { GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { VM_PREREQUISITES } from '../../../tools/devstack/vm/operator.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { useS3 } from '../../support/s3.ts';
import { bootVm, ERASE_AT_ONCE, expectNoForbiddenWrites, NODE, useVmFixture } from './fixture.ts';
import { backUp, createRepository } from './repository.ts';
import { createBackup, expectBackupToEnd } from './transfers.ts';

describeWith([...VM_PREREQUISITES, ...S3_PREREQUISITES], "a guest's data", () => {
  const s3 = useS3();
  const fixture = useVmFixture({ strict: true });
  let vm: GuestVm;
  const listFiles = (glob: string) => globSync(join(fixture.stack.dir, 'nodes', NODE, glob));
  const whenClaimsAreGone = () => expect.poll(() => fixture.kubectl('get', 'pvc', '--output=name')).toBe('');

  beforeAll(async () => {
    await fixture.stack.strict().configure('default', { agent: true });
    await fixture.stack.strict().configure(SYSTEM_NAMESPACE, { agent: true, limitRange: true });
    [vm] = await Promise.all([bootVm(fixture, 'db', ERASE_AT_ONCE), createRepository(fixture, s3())]);
  });

  test('is erased from the stage by the restic pod', async () => {
    await backUp(fixture, vm, 'monday');
    expect(listFiles('volumes/*/*')).toEqual([]);
    await whenClaimsAreGone();
  });

  test('is erased from the stage of a killed pod', async () => {
    const findPod = (state: string) =>
      eventually(`the restic pod is ${state}`, async () => {
        const pod = await fixture.get('pod', backupPodName('killed'));
        return JSON.parse(pod.metadata.annotations[RESTIC_REPORT_ANNOTATION]).state === state && pod;
      });
    const [agent, bucket] = [(await vm.agent()).pid, s3().process.pid!];
    onTestFinished(() => {
      for (const pid of [agent, bucket]) process.kill(pid, 'SIGCONT');
    });
    process.kill(agent, 'SIGSTOP');
    await fixture.apply(backupManifest('killed', vm.name));
    await findPod('waiting');
    process.kill(bucket, 'SIGSTOP');
    process.kill(agent, 'SIGCONT');
    const pod = await findPod('running');
    expect(listFiles('volumes/*/root.qcow2')).toHaveLength(1);
    process.kill(findContainerProcess(pod, 'restic', /node$/).pid, 'SIGKILL');
    await whenClaimsAreGone();
    expect(listFiles('volumes/*/*')).toEqual([]);
    // A backup that has just failed would make the VM's deletion keep its disk.
    await fixture.kubectl('delete', 'computenodebackup/killed');
  });

  test('stays on the volume of a deleted backup in a claim, which gets the only Warning', async () => {
    await createBackup(fixture.stack, vm, 'local');
    const { claimName } = await expectBackupToEnd(fixture.stack, 'local', 'Completed');
    const { volumeName } = (await fixture.get('pvc', claimName!)).spec;
    await fixture.kubectl('delete', 'computenodebackup/local');
    await expect
      .poll(async () => (await fixture.get('events', '--field-selector=reason=VolumeNotErased')).items)
      .toMatchObject([{ type: 'Warning', involvedObject: { name: volumeName } }]);
    expect(listFiles('volumes/*/root.qcow2')).toHaveLength(1);
  });

  test('leaves the node with its VM, with deletionPolicy: Delete', async () => {
    expect(listFiles(`${DISK_ROOT}/*/data`)).toHaveLength(1);
    await fixture.kubectl('delete', 'computenode/db');
    expect(listFiles(`${DISK_ROOT}/*/data`)).toEqual([]);
    await expect
      .poll(() => fixture.kubectl('get', 'pods', '--all-namespaces', '--output=name'))
      .not.toMatch(/disk-cleanup|erase|backup/);
    expectNoForbiddenWrites(fixture.stack);
  });
});
