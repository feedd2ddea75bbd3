/** One bucket outlives a node and then a whole cluster. The user has no rights beyond one namespace. The tests depend on their order. */
import { spawn } from 'node:child_process';
import { globSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { NAME_LABEL, OUT_OF_SERVICE_TAINT } from '../../../core/compute-node/names.ts';
import { BACKUP_LABEL } from '../../../core/restic/names.ts';
import { RESTIC_REPORT_ANNOTATION } from '../../../core/restic/protocol.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { buildBinaries } from '../../../tools/devstack/build.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { findContainerProcess } from '../../../tools/devstack/real-nodes/processes.ts';
import { run } from '../../../tools/devstack/run.ts';
import { S3_PREREQUISITES } from '../../../tools/devstack/s3.ts';
import { BUCKET_PATH, backupManifest, REPOSITORY, resticVariables } from '../../../tools/devstack/vm/backups.ts';
import { GUEST_PORTS, runInGuest } from '../../../tools/devstack/vm/guest.ts';
import { GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { VM_PREREQUISITES, waitForNodeAgent } from '../../../tools/devstack/vm/operator.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { alterByte, alterObject, useS3 } from '../../support/s3.ts';
import { type ChartFixture, runWorkflowCommand, useChart } from '../chart.ts';
import { findDisk } from './disk-scenarios.ts';
import { bootVm, expectDataToSurvive, expectNoForbiddenWrites, suspend } from './fixture.ts';
import {
  backUp,
  backUpWhileCounting,
  bootWithDataDisk,
  createRepository,
  FIND_DATA_DISK,
  startCounting,
  waitForCounting,
} from './repository.ts';
import { expectBackupToEnd, readBackup } from './transfers.ts';
import { createUser } from './user.ts';

const USER_DATA = '#cloud-config with-a-secret-in-it';
const IDENTITY = 'cat /sys/class/dmi/id/product_uuid /sys/class/net/eth0/address /config/openstack/latest/user_data';

describeWith([...VM_PREREQUISITES, ...S3_PREREQUISITES], 'backups in a bucket', () => {
  const s3 = useS3();
  const restic = async (...args: string[]) =>
    run(
      (await buildBinaries(['restic'], () => {})).restic,
      ['--no-cache', `--repo=${s3().url(BUCKET_PATH)}`, ...args],
      { env: resticVariables(s3()) },
    );
  let expectInstant: Awaited<ReturnType<typeof backUpWhileCounting>>;
  let identity: string;
  let manifest: object;
  let user: ChartFixture;
  let vm: GuestVm;

  describe('in the first cluster', () => {
    // The trial Temporal's volume is node-local, so it must not be on the node that dies.
    const cluster = useChart(2, { replicas: 1, nodeSelector: { 'kubernetes.io/hostname': 'real-1' } });
    beforeAll(async () => {
      user = await createUser(cluster);
      await user.kubectl('create', 'secret', 'generic', 'db-setup', `--from-literal=userdata=${USER_DATA}`);
      [vm] = await Promise.all([
        bootWithDataDisk(user, 'db', { placement: { nodeName: 'real-2' }, userDataSecretRef: { name: 'db-setup' } }),
        createRepository(user, s3()),
      ]);
      identity = await vm.run(IDENTITY);
      const { apiVersion, kind, spec } = await user.get('computenode', 'db');
      manifest = { apiVersion, kind, metadata: { name: 'db' }, spec };
      await startCounting(vm);
    });

    test('a hung bucket and a killed pod fail the backup, and the guest goes on', async () => {
      const findPod = (state: string) =>
        eventually(`the restic pod is ${state}`, async () => {
          const [pod] = (await user.get('pods', `--selector=${BACKUP_LABEL}=killed`)).items;
          return JSON.parse(pod.metadata.annotations[RESTIC_REPORT_ANNOTATION]).state === state && pod;
        });
      const resumeAgent = suspend((await vm.agent()).pid);
      await user.apply(backupManifest('killed', vm.name));
      await findPod('waiting');
      suspend(s3().process.pid!);
      resumeAgent();
      const pod = await findPod('running');
      await waitForCounting(vm);
      process.kill(findContainerProcess(pod, 'restic', /node$/).pid, 'SIGKILL');
      expect(await expectBackupToEnd(user.stack, 'killed', 'Failed')).toMatchObject({ reason: 'PodLost' });
      await waitForCounting(vm);
    });

    test('the next backup completes while the guest writes and trims, and leaves nothing behind', async () => {
      const churn = 'dd if=/dev/urandom of=/data/churn bs=64k count=4 conv=fsync; rm /data/churn; sync; fstrim /data';
      await vm.run(
        `set -e; ${churn}; touch /run/churn; (while [ -e /run/churn ]; do ${churn}; sleep 1; done) >/dev/null 2>&1 </dev/null &`,
      );
      expectInstant = await backUpWhileCounting(user, vm, 'monday');
      await vm.run('rm /run/churn');
      await expect.poll(() => user.kubectl('get', 'pods,secrets,pvc', '--output=name')).not.toMatch(/backup-|restic-/);
    });

    test('neither the credentials nor the user data are in a history or an object, nor the credentials in the Secret of the VM', async () => {
      const { RESTIC_PASSWORD, AWS_SECRET_ACCESS_KEY } = resticVariables(s3());
      const ids = [vm.workflowId, 'computenodebackup/default/monday', `computebackuprepository/default/${REPOSITORY}`];
      const histories = await Promise.all(ids.map((id) => runWorkflowCommand(cluster, id, 'show', '--output=json')));
      const payloads = [...histories.join().matchAll(/"data": *"([^"]+)"/g)].map(([, data]) => atob(data!));
      const objects = await user.kubectl(
        'get',
        'pods,events,computenodes,computenodebackups,computebackuprepositories',
        '--output=json',
      );
      const visible = [histories, payloads, objects].join();
      for (const secret of [RESTIC_PASSWORD!, AWS_SECRET_ACCESS_KEY!, USER_DATA])
        for (const form of [secret, btoa(secret)]) expect(visible).not.toContain(form);
      expect(Object.keys((await user.get('secret', (await vm.status()).podName!)).data)).toEqual([
        'guest.json',
        'user-data',
      ]);
    });

    test('restic and qemu alone boot the backup', async () => {
      const cwd = join(user.stack.dir, 'by-hand');
      await restic('restore', 'latest', '--host=default/db', `--target=${cwd}`);
      const { port } = await findPorts(['port']);
      const args = `-machine q35 -m 128 -display none -drive file=root.qcow2,format=qcow2,if=virtio
        -drive file=data-data.qcow2,format=qcow2,if=none,id=data -device virtio-blk-pci,drive=data,serial=data,addr=8
        -nic user,model=virtio-net-pci,restrict=on,hostfwd=tcp:127.0.0.1:${port}-:${GUEST_PORTS.http}`;
      const qemu = spawn('qemu-system-x86_64', args.split(/\s+/), { cwd, stdio: 'inherit' });
      onTestFinished(() => void qemu.kill('SIGKILL'));
      const endpoint = { host: '127.0.0.1', port };
      await eventually('the guest answers', () => runInGuest(endpoint, 'echo up', 5));
      await expectInstant({ run: (script) => runInGuest(endpoint, script) });
    });

    test('the VM returns to the backup in place, and then to the disks that it had', async () => {
      const readNote = `${FIND_DATA_DISK}; cat /data/note 2>/dev/null; dd if=$disk bs=4096 skip=1 count=1 2>/dev/null | tr -d '\\0'`;
      await vm.run(`${FIND_DATA_DISK}; echo root >/data/note; echo data | dd of=$disk bs=4096 seek=1 conv=fsync; sync`);
      const rebootWith = async (...args: string[]) => {
        const bootId = await vm.bootId();
        await user.holdfast('vm', ...args);
        await vm.waitForBoot(bootId);
        expect(await vm.run(IDENTITY)).toBe(identity);
      };
      await rebootWith('restore', 'monday', '--in-place');
      await expectInstant(vm);
      expect(await vm.run(readNote)).toBe('');
      await rebootWith('undo-restore', 'db');
      expect(await vm.run(readNote)).toBe('root\ndata');
      await vm.run('rm /data/note; sync');
    });

    test("one command recovers a dead node's VMs, and the node's return starts no second guest", async () => {
      const { node, instanceId } = (await vm.status()).placement!;
      const unsaved = await bootVm(user, 'unsaved', { placement: { nodeName: node } });
      await unsaved.run('echo kept >/data/note && sync');
      const bootId = await vm.bootId();
      await user.stack.realCluster().powerOff(node);
      await vm.waitForPhase('Unknown');
      const refused = await user.tryHoldfast('vm', 'recover', '--node', node);
      expect(refused.stdout + refused.stderr).toContain(OUT_OF_SERVICE_TAINT);
      expect((await vm.status()).placement).toMatchObject({ instanceId });

      await cluster.kubectl('taint', 'node', node, `${OUT_OF_SERVICE_TAINT}=nodeshutdown:NoExecute`);
      const { code, stdout, stderr } = await user.tryHoldfast('vm', 'recover', '--node', node);
      expect(stdout + stderr).toMatch(/db.*monday.*unsaved/s);
      expect(code).toBe(1);
      expect(await vm.status(), stdout + stderr).toMatchObject({ phase: 'Running' });
      const recoveredBootId = await vm.waitForBoot(bootId);
      await expectInstant(vm);
      expect(await vm.run(IDENTITY)).toBe(identity);

      await user.stack.realCluster().powerOn(node);
      await cluster.kubectl('taint', 'node', node, `${OUT_OF_SERVICE_TAINT}-`);
      await waitForNodeAgent(user.stack, 2);
      await unsaved.waitForBoot();
      expect(await unsaved.run('cat /data/note')).toBe('kept');
      await findDisk(user, instanceId);
      const { items } = await user.get('pods', `--selector=${NAME_LABEL}=db`);
      expect(items).toMatchObject([{ spec: { nodeName: expect.not.stringMatching(node) } }]);
      expect(await vm.bootId()).toBe(recoveredBootId);
    });

    test('the recovered VM restarts on its new disks, and its deletion waits for a last backup of it while stopped', async () => {
      await expectDataToSurvive(vm, () => user.holdfast('vm', 'restart', vm.name));
      await expectInstant(vm);
      await user.holdfast('vm', 'stop', vm.name);
      await user.apply(backupManifest('last', vm.name));
      await vm.delete();
      expect(await readBackup(user.stack, 'last')).toMatchObject({ phase: 'Completed' });
      expectNoForbiddenWrites(user.stack);
    });
  });

  describe('in an empty cluster with an empty Temporal', () => {
    const cluster = useChart(1, { replicas: 1 });
    beforeAll(async () => {
      user = await createUser(cluster);
      vm = new GuestVm(user.stack, 'db');
      await createRepository(user, s3());
    });

    test('the VM comes back with both disks, its identity and its user data', async () => {
      expect(await user.holdfast('get', 'backups')).toMatch(/last .*Completed.*\nmonday .*Completed/);
      await user.holdfast('vm', 'restore', 'monday');
      await vm.waitForBoot();
      await expectInstant(vm);
      expect(await vm.run(IDENTITY)).toBe(identity);
      expect(identity).toContain(USER_DATA);
    });

    test('the manifest from before the loss applies in every way, and the VM keeps its data', async () => {
      const path = join(user.stack.dir, 'db.json');
      writeFileSync(path, JSON.stringify(manifest));
      await user.kubectl('apply', '--server-side', `--filename=${path}`);
      await user.kubectl('apply', `--filename=${path}`);
      const { metadata } = await user.get('computenode', 'db');
      writeFileSync(path, JSON.stringify({ ...manifest, metadata: { ...metadata, resourceVersion: undefined } }));
      await user.kubectl('replace', `--filename=${path}`);
      const bootId = await vm.bootId();
      await user.kubectl('delete', 'pod', (await vm.status()).podName!);
      await vm.waitForBoot(bootId);
      await expectInstant(vm);
      expect(await vm.run(IDENTITY)).toBe(identity);
    });

    test('damaged data never boots, and the next backup does not share the damage', async () => {
      const bucket = join(s3().dir, 'data/backups');
      // MinIO keeps a large object as <key>/<version>/part.1.
      const listPacks = () => globSync(join(bucket, BUCKET_PATH, 'data/**/part.1'));
      const earlier = listPacks();
      const checksum = await vm.run(
        'dd if=/dev/urandom of=/data/new bs=1M count=4 conv=fsync 2>/dev/null; sync; md5sum /data/new',
      );
      await backUp(user, vm, 'damaged');
      const [pack] = listPacks()
        .filter((path) => !earlier.includes(path))
        .toSorted((a, b) => statSync(b).size - statSync(a).size);
      await alterObject(s3(), relative(bucket, dirname(dirname(pack!))), alterByte);

      const { code } = await user.tryHoldfast('vm', 'restore', 'damaged', '--name=broken');
      const broken = new GuestVm(user.stack, 'broken');
      expect({ code, ...(await broken.status()) }).toMatchObject({ code: 1, phase: 'Failed', bootCount: 0 });
      await expect.poll(() => readBackup(user.stack, 'damaged')).toMatchObject({ phase: 'Lost', reason: 'Damaged' });
      await broken.delete();
      await eventually(
        'the repository is verified',
        async () => (await user.get('computebackuprepository', REPOSITORY)).status.verifiedAt,
      );
      expect(await readBackup(user.stack, 'last')).toMatchObject({ phase: 'Completed' });

      await backUp(user, vm, 'healed');
      await user.holdfast('vm', 'restore', 'healed', '--name=copy');
      const copy = new GuestVm(user.stack, 'copy');
      await copy.waitForBoot();
      expect(await copy.run('md5sum /data/new')).toBe(checksum);
      await copy.delete();
    });

    test('a schedule takes backups, and its retention and `forget` remove only what they name', async () => {
      const listIds = async (...args: string[]): Promise<string[]> =>
        JSON.parse(await restic('snapshots', '--no-lock', '--json', ...args)).map(({ id }: { id: string }) => id);
      const forgotten = (await readBackup(user.stack, 'damaged')).snapshot!.id;
      const kept = (await listIds()).filter((id) => id !== forgotten);
      await user.holdfast('vm', 'forget', 'damaged');
      expect(await listIds()).toEqual(kept);
      await user.apply({
        apiVersion: COMPUTE_API_VERSION,
        kind: 'ComputeBackupSchedule',
        metadata: { name: 'often' },
        spec: { repository: REPOSITORY, cron: '* * * * *', keep: { last: 1 } },
      });
      const listScheduled = () =>
        user.kubectl(
          'get',
          'computenodebackups',
          '--selector=compute.holdfast.dev/schedule',
          '--output=jsonpath={..snapshot.id}',
        );
      const first = await eventually(
        'a scheduled backup completes',
        async () => (await listScheduled()).split(' ')[0] || undefined,
      );
      const newer = await eventually('it expires', listScheduled, { until: (ids) => !ids.includes(first) });
      const ids = await listIds();
      expect(ids).toEqual(expect.arrayContaining([...kept, newer.split(' ').at(-1)]));
      expect(ids).not.toContain(first);
      expectNoForbiddenWrites(user.stack);
    });
  });
});
