/** Moves of a guest whose data disks both host pods can reach. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { DataDisk } from '../../../core/compute-node/protocol.ts';
import { run } from '../../../tools/devstack/run.ts';
import { releaseOf } from '../../replay/releases.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { checkOut } from '../upgrade/release.ts';
import { expectDataWrites, startDataWrites, waitForWrites } from './console-writer.ts';
import { runCommand, waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, HostPod } from './host-pod.ts';
import { Relay } from './relay.ts';
import { ROOT } from './small-storage.ts';
import { MIB, Snapshot, writeDisk } from './snapshot.ts';

const LIVE = { mode: 'Live', state: 'Running' } as const;
const DISK_MIB = 64;

/** The path of each claim's directory or device, by the name of the claim and its disk. */
type Claims = Record<string, string>;

interface PodOptions {
  dataDisks?: DataDisk[];
  agentScript?: string;
}

function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-claim-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

async function createQcow2Claim(): Promise<string> {
  const directory = createDirectory();
  await run('qemu-img', ['create', '-f', 'qcow2', join(directory, 'root.qcow2'), `${DISK_MIB}M`]);
  return directory;
}

async function createDevice(): Promise<{ device: string; backing: string }> {
  const backing = writeDisk(join(createDirectory(), 'backing'), DISK_MIB * MIB);
  const device = (await run('losetup', ['--find', '--show', backing])).trim();
  onTestFinished(async () => void (await run('losetup', ['--detach', device])));
  return { device, backing };
}

const toDisks = (claims: Claims): DataDisk[] =>
  Object.entries(claims).map(([name, path]) =>
    statSync(path).isDirectory()
      ? { name, claimName: name, volumeMode: 'Filesystem', sizeMiB: DISK_MIB }
      : { name, claimName: name, volumeMode: 'Block' },
  );

async function startPod(
  claims: Claims,
  { dataDisks = toDisks(claims), agentScript }: PodOptions = {},
): Promise<HostPod> {
  const pod = new HostPod({ dataDisks, requireDisk: true });
  pod.agentScript = agentScript ?? pod.agentScript;
  for (const [name, path] of Object.entries(claims)) pod.mountDataDisk(name, path);
  await pod.start();
  return pod;
}

async function boot(claims: Claims, options?: PodOptions): Promise<HostPod> {
  const pod = await startPod(claims, options);
  await pod.receiveGuestImage();
  pod.define({ requireDisk: false });
  pod.request('Running');
  await waitForShell(pod, 1);
  return pod;
}

async function bootWriter(claims: Claims, options?: PodOptions): Promise<HostPod> {
  const pod = await boot(claims, options);
  await startDataWrites(pod);
  return pod;
}

async function expectRefusal(relay: Relay, reason: string, text: string): Promise<void> {
  await relay.expectReport('Target', { state: 'refused', reason, message: expect.stringContaining(text) });
  await relay.expectReport('Source', { state: 'rolledBack' });
  relay.stop();
}

describeWith([...HOST_POD_PREREQUISITES, ROOT], 'a guest with shared data disks', () => {
  test('moves live twice with a raw, a qcow2 and a block disk in its own order, and is backed up at once', async () => {
    const claims = { raw: createDirectory(), qcow: await createQcow2Claim(), block: (await createDevice()).device };
    const first = await bootWriter(claims);
    expect((await first.expectStatus({ state: 'running' })).liveBlocker).toBeUndefined();
    const second = await startPod(claims, { dataDisks: toDisks(claims).toReversed() });
    await new Relay(first, second, LIVE).complete();
    await waitForWrites(second);
    const third = await startPod(claims);
    await new Relay(second, third, LIVE).complete();
    const snapshot = await Snapshot.take(third);
    await waitForWrites(third);
    await snapshot.read();
    expect(readdirSync(snapshot.stage)).toEqual(expect.arrayContaining(['data-raw.qcow2', 'data-qcow.qcow2']));
    await snapshot.release();
    await expectDataWrites(Object.keys(claims), first, second, third);
    await third.expectStatus({ state: 'running', bootCount: 1 });
    third.request('Stopped', { mode: 'Hard' });
    await third.expectStatus({ state: 'stopped' });
    await run('qemu-img', ['check', join(claims.qcow, 'root.qcow2')]);
  });

  test('that 0.6.0 has booted moves live with the new agent', async () => {
    const agentScript = join(await checkOut(releaseOf('0.6.0')), 'test/integration/vm-agent/agent-process.ts');
    const claims = { data: createDirectory() };
    const source = await bootWriter(claims, { agentScript });
    await source.expectStatus({ liveBlocker: expect.objectContaining({ reason: 'DataDisks' }) });
    const target = await startPod(claims);
    await source.stop('agent');
    source.agentScript = target.agentScript;
    await source.start();

    await waitForWrites(source);
    await new Relay(source, target, LIVE).complete();
    await waitForWrites(target);
    await expectDataWrites(['data'], source, target);
    await target.expectStatus({ state: 'running', bootCount: 1 });
  });

  test('resumes on the source beside a target that has its memory, and boots again if that memory is stale', async () => {
    const claims = { data: await createQcow2Claim() };
    const source = await bootWriter(claims);
    const takeBack = async (isMemoryStale: boolean): Promise<HostPod> => {
      const relay = await Relay.untilInDoubt(source, await startPod(claims), LIVE);
      relay.stop();
      const transfer = { id: relay.id, role: 'Source', mode: 'Live', order: 'TakeBack', isMemoryStale } as const;
      source.request('Running', { sequence: source.sequence, transfer });
      await relay.expectReport('Source', { state: 'rolledBack' });
      return relay.pods.Target;
    };
    const target = await takeBack(false);
    await waitForWrites(source);
    expect(target.qemuPid()).toBeDefined();
    await source.expectStatus({ state: 'running', bootCount: 1 });

    await takeBack(true);
    await source.expectStatus({ state: 'running', bootCount: 2, crashCount: 0 });
    await waitForShell(source, 2);
    await expectDataWrites(['data'], source);
  });

  test('stays if the target sees other files or has another claim, and nothing is created there', async () => {
    const claims = { data: createDirectory() };
    const source = await bootWriter(claims);
    const unshared = { data: createDirectory() };
    for (const mode of ['Live', 'Restart'] as const) {
      const relay = new Relay(source, await startPod(unshared), { mode, state: 'Running' });
      await expectRefusal(relay, 'DiskNotShared', 'spec.dataDisks[data]');
    }
    expect(readdirSync(unshared.data)).toEqual([]);
    const otherClaim = await startPod(claims, { dataDisks: [{ ...toDisks(claims)[0]!, claimName: 'other' }] });
    await expectRefusal(new Relay(source, otherClaim, LIVE), 'MachineMismatch', 'spec.dataDisks[data]');
    await waitForWrites(source);
    await source.expectStatus({ state: 'running', bootCount: 1 });
  });

  test('says so if another program takes the disk during the handover, and resumes once it is free', async () => {
    const claims = { data: createDirectory() };
    const [source, target] = [await bootWriter(claims), await startPod(claims)];
    const relay = await Relay.untilInDoubt(source, target, LIVE);
    const other = spawn('qemu-io', ['-f', 'raw', join(claims.data, 'disk.img')]);
    onTestFinished(() => void other.kill());
    other.stdin.write('length\n');
    await once(other.stdout, 'data');
    target.signalAgent('SIGCONT');
    await relay.complete();
    await target.expectStatus({ state: 'paused', reason: 'ResumeFailed', message: expect.stringContaining('lock') });
    other.stdin.end();
    await target.expectStatus({ state: 'running', bootCount: 1 });
    await waitForWrites(target);
    await expectDataWrites(['data'], source, target);
  });

  test('cannot move live with a disk that is open without direct I/O', async () => {
    const claims = { odd: createDirectory() };
    writeDisk(join(claims.odd, 'disk.img'), MIB + 512);
    const source = await boot(claims);
    const blocker = { reason: 'NoDirectIo', message: expect.stringContaining('spec.dataDisks[odd]') };
    await source.expectStatus({ liveBlocker: blocker });
    await new Relay(source, await startPod(claims), LIVE).expectReport('Source', { state: 'rolledBack', ...blocker });
  });

  test('sees its disks grow while it runs, and no disk shrinks', async () => {
    const { device, backing } = await createDevice();
    const claims = { raw: createDirectory(), qcow: await createQcow2Claim(), block: device };
    const pod = await boot(claims);
    const growTo = (growToMiB: number): void =>
      pod.define({ dataDisks: toDisks(claims).map((disk) => ({ ...disk, growToMiB })) });
    const sizes = (): Promise<string> => runCommand(pod, 'echo sizes $(cat /sys/block/vd[c-e]/size)');
    const expected = `sizes${` ${128 * 2048}`.repeat(3)}`;
    await runCommand(pod, 'echo kept | dd of=/dev/vdc conv=fsync');
    truncateSync(backing, 128 * MIB);
    await run('losetup', ['--set-capacity', device]);
    growTo(128);
    await expect.poll(sizes).toContain(expected);

    growTo(32);
    pod.restart({ mode: 'Hard' });
    await waitForShell(pod, 2);
    expect(await sizes()).toContain(expected);
    expect(readFileSync(join(claims.raw, 'disk.img')).toString('utf8', 0, 4)).toBe('kept');
    expect(pod.statuses.at(-1)?.dataDiskGrowthError).toBeUndefined();
  });
});
