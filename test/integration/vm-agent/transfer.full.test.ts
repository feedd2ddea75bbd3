/** Moves and copies of a running guest between host pods. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readConsoleLog } from '../../../apps/vm-agent/console.ts';
import { readTopology } from '../../../apps/vm-agent/node/topology.ts';
import { configDrivePath } from '../../../apps/vm-agent/qemu/arguments.ts';
import { VARIABLES_FILE } from '../../../apps/vm-agent/qemu/firmware.ts';
import { Launcher } from '../../../apps/vm-agent/qemu/launcher.ts';
import type { Offer } from '../../../apps/vm-agent/transfer/details.ts';
import { bootDisk } from '../../support/fixtures/boot-disks.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { acknowledged, bootWriter, expectWritesOn, waitForWrites } from './console-writer.ts';
import { runCommand, typeCommand, waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, HostPod, OVMF } from './host-pod.ts';
import { changeDetails, Relay, startTarget } from './relay.ts';

const LIVE = { mode: 'Live', state: 'Running' } as const;

describeWith(HOST_POD_PREREQUISITES, 'a transfer of a running guest', () => {
  test("moves it live twice, with its own hardware and the target's pinning, and grows the disk afterwards", async () => {
    const first = await bootWriter({ cpuModel: 'qemu64,+popcnt,-svm' });
    const { configDriveSha256 } = await first.expectStatus({ state: 'running' });
    const [{ id: node, cpus } = { id: 0, cpus: [] }] = readTopology();
    const second = await startTarget({ numa: { node, pinnedCPUs: cpus.slice(-1) }, memoryMiB: 256, growToGiB: 2 });
    expect(await second.isReady()).toBe(false);
    const relay = new Relay(first, second, LIVE);
    await relay.complete();
    expect(relay.report('Source')?.progress?.pauseMs).toBeGreaterThan(0);
    const status = await second.expectStatus({ state: 'running', bootCount: 1, configDriveSha256, rootSizeGiB: 2 });
    expect(status.liveBlocker).toBeUndefined();
    expect([await first.isReady(), await second.isReady()]).toEqual([false, true]);
    expect(new Launcher(second.directories.run).pinResult(1)).toBe('pinned');
    const drive = (pod: HostPod): Buffer => readFileSync(configDrivePath(pod.directories.run));
    expect(drive(second).equals(drive(first))).toBe(true);

    const third = await startTarget();
    await new Relay(second, third, LIVE).complete();
    await waitForWrites(third);
    await expectWritesOn(third, [first, second, third].flatMap(acknowledged));
    await typeCommand(third, 'reboot -f');
    await third.expectStatus({ state: 'running', bootCount: 2, crashCount: 0 });
  });

  test('moves it with one restart, also if it ignores the power button, and keeps it halted', async () => {
    const first = await bootWriter();
    const second = await startTarget({ memoryMiB: 160 });
    await new Relay(first, second, { mode: 'Restart', state: 'Running' }).complete();
    await second.expectStatus({ state: 'running', bootCount: 2 });
    await waitForShell(second, 1);
    await expectWritesOn(second, acknowledged(first));
    expect(await runCommand(second, 'touch /run/ignore-acpi; wc -l </data/clean-shutdowns')).toBe('1');

    const third = await startTarget();
    await new Relay(second, third, { mode: 'Restart', state: 'Running', gracePeriodSeconds: 1 }).complete();
    await waitForShell(third, 1);
    await typeCommand(third, 'poweroff -f');
    const halted = { state: 'stopped', reason: 'GuestShutdown', bootCount: 3 } as const;
    await third.expectStatus(halted);

    const fourth = await startTarget();
    await new Relay(third, fourth, { mode: 'Stopped', state: 'Running' }).complete();
    await fourth.expectStatus(halted);
    fourth.request('Running');
    await fourth.expectStatus({ state: 'running', bootCount: 4 });
  });

  test('backs it up, and restores every write that preceded the backup', async () => {
    const vm = await bootWriter();
    const backup = await startTarget();
    const before = acknowledged(vm);
    await new Relay(vm, backup, { mode: 'Copy', state: 'Running', targetState: 'Stopped' }).complete();
    await waitForWrites(vm);
    expect(new Set(vm.statuses.filter(({ transfer }) => transfer).map(({ state }) => state))).toEqual(
      new Set(['running']),
    );
    await backup.expectStatus({ state: 'stopped', bootCount: 0 });

    const restored = await startTarget();
    await new Relay(backup, restored, { mode: 'Copy', state: 'Stopped', targetState: 'Running' }).complete();
    await restored.expectStatus({ state: 'running', bootCount: 1 });
    await waitForShell(restored, 1);
    await expectWritesOn(restored, before);
  });

  test('is refused if the CPUs differ only outside CPUID', async () => {
    const source = await HostPod.boot();
    const offering = (change: (live: NonNullable<Offer['live']>) => object) => ({
      ...LIVE,
      intercept: changeDetails('Source', ({ live }) => ({ live: change(live as never) })),
    });
    const immune = offering((live) => ({ ...live, cpuFlags: [...live.cpuFlags!, 'mds-no'] }));
    const relay = new Relay(source, await startTarget(), immune);
    await relay.expectReport('Target', { reason: 'CpuMismatch', message: expect.stringContaining('(mds-no)') });
    await relay.expectReport('Source', { state: 'rolledBack' });
    relay.stop();
  });

  test('is refused by a target with another CPU, and a CPU model that cannot run is named', async () => {
    const source = await HostPod.boot();
    const intercept = changeDetails('Source', ({ live }) => {
      const { hardware } = live as { hardware: object };
      return { live: { ...(live as object), hardware: { ...hardware, cpuModel: 'qemu64' } } };
    });
    const relay = new Relay(source, await startTarget(), { ...LIVE, intercept });
    await relay.expectReport('Target', { state: 'refused', reason: 'CpuMismatch' });
    await relay.expectReport('Source', { state: 'rolledBack' });
    relay.stop();
    for (const cpuModel of ['Unknown', 'Icelake-Server']) {
      source.define({ cpuModel });
      source.restart({ mode: 'Hard' });
      const message = expect.stringMatching(
        cpuModel === 'Unknown' ? /^spec\.cpuModel.*Unknown/ : /^spec\.cpuModel.*features/,
      );
      await source.expectStatus({ state: 'failed', reason: 'CpuModelUnsupported', message });
    }
  });
});

describeWith([...HOST_POD_PREREQUISITES, OVMF], 'a live migration of a UEFI guest', () => {
  test('keeps its variables', async () => {
    const source = new HostPod({ memoryMiB: 256 });
    writeFileSync(join(source.directories.state, 'root.raw'), bootDisk({ efi: 'GPT' }));
    source.request('Running');
    await source.start();
    await expect.poll(() => String(readConsoleLog(source.directories.run))).toContain('BdsDxe');
    const target = await startTarget({ memoryMiB: 256 });
    await new Relay(source, target, LIVE).complete();
    await target.expectStatus({ state: 'running', firmware: 'UEFI', bootCount: 1 });
    const bootEntry = Buffer.from('Boot0001', 'utf16le');
    expect(readFileSync(join(source.directories.run, 'uefi-template')).includes(bootEntry)).toBe(false);
    expect(readFileSync(join(target.directories.state, VARIABLES_FILE)).includes(bootEntry)).toBe(true);
  });
});
