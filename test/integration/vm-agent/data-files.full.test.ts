/** Data disks that are files beside the root disk, with real qemu and restic. */
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { carryDataFiles } from '../../../apps/vm-agent/disk/carry.ts';
import { dataFile, listDataFiles } from '../../../apps/vm-agent/disk/data-files.ts';
import type { DataDisk } from '../../../core/compute-node/protocol.ts';
import { run } from '../../../tools/devstack/run.ts';
import { GUEST_PORTS } from '../../../tools/devstack/vm/guest.ts';
import { GuestWriter } from '../../../tools/devstack/vm/guest-writer.ts';
import { releaseOf } from '../../replay/releases.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { checkOut } from '../upgrade/release.ts';
import { openNamespaces, TEST_POD_PREREQUISITES } from '../vm-network/test-pod.ts';
import {
  acknowledged,
  expectDataWrites,
  expectWritesOn,
  startDataWrites,
  startWrites,
  waitForWrites,
} from './console-writer.ts';
import { runCommand, waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, HostPod } from './host-pod.ts';
import { QmpTap } from './qmp-tap.ts';
import { Relay, startTarget } from './relay.ts';
import { createDirectories, RESTIC_PREREQUISITES, succeeded, TestRepository, useRestic } from './restic-repository.ts';
import { Snapshot } from './snapshot.ts';

const LIVE = { mode: 'Live', state: 'Running' } as const;
/** As long as a name can be, because qemu limits those of its nodes. */
const DATA = 'postgresqlbasefolder';
const file = (name: string, growToMiB?: number): DataDisk => ({
  name,
  volumeMode: 'Filesystem',
  sizeMiB: 1024,
  growToMiB,
});
const WITH_DATA = { dataDisks: [file(DATA)] };

const pathOf = ({ directories }: HostPod, name: string): string => dataFile(directories.state, name).path;

async function bootWriter(): Promise<HostPod> {
  const pod = await HostPod.boot(WITH_DATA);
  await waitForShell(pod, 1);
  await startDataWrites(pod);
  return pod;
}

/** The file of a removed entry. */
async function addIdleFile(pod: HostPod, name: string): Promise<void> {
  await run('qemu-img', ['create', '-f', 'qcow2', pathOf(pod, name), '2G']);
  await run('qemu-io', ['-c', 'write -P 107 0 1M', pathOf(pod, name)]);
}

/** The last pod has the guest. */
async function expectBothDisks(...pods: HostPod[]): Promise<void> {
  await expectDataWrites([DATA], ...pods);
  await expectWritesOn(pods.at(-1)!, pods.flatMap(acknowledged));
}

const oldAgentScript = async (): Promise<string> =>
  join(await checkOut(releaseOf('0.9.0')), 'test/integration/vm-agent/agent-process.ts');

describeWith(HOST_POD_PREREQUISITES, 'a data disk beside the root disk', () => {
  test('moves live, stopped without a spec, and with a reboot, as does the file of a removed one', async () => {
    const first = await bootWriter();
    await addIdleFile(first, 'removed');
    const second = await startTarget(WITH_DATA);
    const relay = new Relay(first, second, LIVE);
    await relay.complete();
    expect(relay.report('Source')?.progress?.diskTotalBytes).toBeGreaterThan(3 * 2 ** 30);
    await waitForWrites(second);
    await expectBothDisks(first, second);
    const dataDiskFiles = [
      { name: DATA, sizeGiB: 1 },
      { name: 'removed', sizeGiB: 2 },
    ];
    await second.expectStatus({ state: 'running', bootCount: 1, dataDiskFiles });
    // This needs the file's lock.
    await run('qemu-img', ['check', pathOf(second, 'removed')]);

    const mover = await startTarget();
    await new Relay(second, mover, { mode: 'Restart', state: 'Running', targetState: 'Stopped' }).complete();
    const last = await startTarget({ dataDisks: [file(DATA), file('removed')] });
    mover.request('Stopped');
    await new Relay(mover, last, { mode: 'Stopped', state: 'Stopped' }).complete();
    for (const name of [DATA, 'removed']) await run('qemu-img', ['compare', pathOf(second, name), pathOf(last, name)]);
    last.request('Running');
    await waitForShell(last, 1);
    expect(await runCommand(last, 'echo $(head -c 4096 /dev/vdc)-$(head -c 3 /dev/vdd)')).toContain('1-kkk');

    last.define({ dataDisks: [file(DATA, 3072), file('removed', 1024)] });
    await expect
      .poll(() => runCommand(last, 'echo sizes $(cat /sys/block/vd[cd]/size)'))
      .toContain(`sizes ${3 * 2 ** 21} ${2 ** 22}`);
    await last.expectStatus({ dataDiskFiles: [{ name: DATA, sizeGiB: 3 }, dataDiskFiles[1]!] });
    rmSync(pathOf(last, 'removed'));
    last.restart({ mode: 'Hard' });
    await last.expectStatus({
      state: 'failed',
      reason: 'DiskMissing',
      message: expect.stringContaining('data-removed.qcow2'),
    });
  });

  test('stays if its mirror alone fails, or the target loses its file, and then moves', async () => {
    const source = await bootWriter();
    const sourceTap = await QmpTap.insert(source);
    const broken = await startTarget(WITH_DATA);
    const relay = new Relay(source, broken, {
      ...LIVE,
      intercept: (report, role) => (role === 'Source' ? report : undefined),
    });
    await relay.expectReport('Target', { state: 'copying' });
    const targetTap = await QmpTap.insert(broken);
    const mirroring = sourceTap.stopAgentAfter('blockdev-mirror', 3);
    relay.options.intercept = undefined;
    await mirroring;
    await targetTap.execute('block-export-del', { id: `data-${DATA}`, mode: 'hard' });
    const listFailed = async (): Promise<string[]> =>
      (await sourceTap.execute<{ device: string; 'io-status': string }[]>('query-block-jobs')).flatMap((job) =>
        job['io-status'] === 'ok' ? [] : job.device,
      );
    await expect.poll(listFailed).toEqual([`out-data-${DATA}`]);
    await source.start();
    await relay.expectReport('Source', { state: 'rolledBack', reason: 'CopyFailed' });
    await relay.expectReport('Target', { state: 'refused' });
    relay.stop();
    await expect.poll(() => listDataFiles(broken.directories.state)).toEqual([]);
    await waitForWrites(source);

    const wiped = await startTarget(WITH_DATA);
    const inDoubt = await Relay.untilInDoubt(source, wiped, LIVE);
    rmSync(pathOf(wiped, DATA));
    wiped.signalAgent('SIGCONT');
    await inDoubt.expectReport('Target', { state: 'refused', reason: 'TargetDiskLost' });
    await inDoubt.expectReport('Source', { state: 'rolledBack' });
    inDoubt.stop();
    expect(globSync('root.qcow2', { cwd: wiped.directories.state })).toEqual([]);
    await waitForWrites(source);

    const target = await startTarget(WITH_DATA);
    await new Relay(source, target, LIVE).complete();
    await waitForWrites(target);
    await expectBothDisks(source, target);
    await target.expectStatus({ state: 'running', bootCount: 1 });
  });

  test('keeps the agent of 0.9.0 away, whose own guest moves live', async () => {
    const old = new HostPod();
    const { agentScript } = old;
    old.agentScript = await oldAgentScript();
    await old.receiveGuestImage();
    await old.start();
    old.request('Running');
    await waitForShell(old, 1);
    await startWrites(old);
    const [second, third] = [await startTarget(), new HostPod({ requireDisk: true })];
    await new Relay(old, second, LIVE).complete();
    third.agentScript = old.agentScript;
    await third.start();
    await new Relay(second, third, LIVE).complete();
    await third.stop('agent');
    third.agentScript = agentScript;
    await third.start();
    const last = await startTarget();
    await new Relay(third, last, LIVE).complete();
    await waitForWrites(last);
    await expectWritesOn(last, [old, second, third, last].flatMap(acknowledged));

    await addIdleFile(last, 'removed');
    await last.expectStatus({ dataDiskFiles: [{ name: 'removed', sizeGiB: 2 }] });
    await Promise.all([last.stop('agent', 'SIGTERM'), last.stop('vm')]);
    const mover = new HostPod({ requireDisk: true, adoptedBy: 'mover' }, last.directories.state);
    mover.agentScript = old.agentScript;
    await mover.start();
    await mover.expectStatus({ state: 'failed', reason: 'StateUnreadable' });
  });
});

describeWith([...HOST_POD_PREREQUISITES, ...RESTIC_PREREQUISITES], 'a backup with such disks', () => {
  useRestic();

  test('is restored beside an excluded disk that is carried over with its later writes', async () => {
    const definition = { dataDisks: [file('saved'), file('excluded')] };
    const pod = await HostPod.boot(definition);
    await waitForShell(pod, 1);
    const write = (text: string): Promise<string> =>
      runCommand(pod, `for to in /data/w /dev/vdc /dev/vdd; do echo ${text} | dd of=$to conv=fsync; done; sync`);
    await write('before');
    const snapshot = await Snapshot.take(pod, 'Running', ['excluded']);
    await write('later_');
    const repository = await TestRepository.create();
    const id = await repository.backUp(
      {},
      { vm: { dataDiskFiles: ['saved'] }, stageDisks: ({ stage }) => snapshot.read({ stage }) },
    );
    pod.request('Stopped', { mode: 'Hard' });
    await pod.expectStatus({ state: 'stopped' });

    const directories = createDirectories();
    await carryDataFiles(pod.directories.state, directories.state, 'id', ['excluded', 'never-created']);
    const restore = async (restoreId: string): Promise<string[] | undefined> =>
      succeeded(await repository.restore(id, directories, { restoreId, dataFiles: ['saved'], isRootShared: true }))
        .kept;
    expect([await restore('first'), await restore('first')]).toEqual([[], []]);
    expect(await restore('second')).toEqual(['data-saved.qcow2', 'root.qcow2']);
    const restored = await startTarget(definition, directories.state);
    restored.request('Running');
    await waitForShell(restored, 1);
    expect(
      await runCommand(restored, 'echo $(for from in /data/w /dev/vdc /dev/vdd; do head -n 1 $from; done)'),
    ).toContain('before before later_');
  });
});

describeWith([...HOST_POD_PREREQUISITES, ...TEST_POD_PREREQUISITES], 'the writer of the test guest', () => {
  test('writes to a data disk too, and notices a record that only this disk has lost', async () => {
    const namespaces = await openNamespaces();
    const { pid, enter } = namespaces;
    await namespaces.shell('ip link set lo up');
    const pod = new HostPod(WITH_DATA);
    pod.define({ network: { ...pod.definition.network, ports: [{ port: GUEST_PORTS.http, protocol: 'TCP' }] } });
    pod.sandbox = { pid, address: '127.0.0.1' };
    await pod.receiveGuestImage();
    await pod.start();
    pod.request('Running');
    await waitForShell(pod, 1);
    await using writer = await GuestWriter.start(() => ({ host: pod.address, enter: [enter] }), { dataDisk: DATA });
    await writer.waitForWrites();
    await writer.stop();
    expect((await writer.verify()).lost).toEqual([]);
    await runCommand(pod, 'echo over >/run/writer; sleep 1; dd if=/dev/zero of=/dev/vdc bs=1M count=16 conv=fsync');
    const { acknowledged: count, lost } = await writer.verify();
    expect(lost).toEqual(Array(count).fill(expect.stringContaining(`${DATA}: `)));
  });
});
