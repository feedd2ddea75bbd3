/** The agent with a guest that panics, floods its console or fills its storage. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../../devstack/run.ts';
import { buildGuestDisk } from '../../../devstack/vm/guest.ts';
import { attachConsole, readConsoleLog } from '../../../vm-agent/console.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { runCommand, typeCommand, waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, HostPod } from './host-pod.ts';

const ROOT = { name: 'root', neededFor: 'mounting a small file system', isMet: () => process.getuid?.() === 0 };

describeWith(HOST_POD_PREREQUISITES, 'guest faults', () => {
  test('SIGTERM shuts a booting guest down cleanly, a reboot is no crash, and a panic follows onCrash', async () => {
    const pod = await HostPod.boot({ onCrash: 'Stop' });
    await pod.stop('vm', 'SIGTERM');
    await pod.expectStatus({ state: 'starting', reason: 'ContainerStopped' });
    rmSync(join(pod.directories.run, 'console.log'));
    await pod.start();
    await waitForShell(pod, 1);
    expect(await runCommand(pod, 'wc -l </data/clean-shutdowns')).toBe('1');
    await typeCommand(pod, 'reboot -f');
    await pod.expectStatus({ state: 'running', bootCount: 3, crashCount: 0 });
    await waitForShell(pod, 2);
    await typeCommand(pod, 'echo c >/proc/sysrq-trigger');
    await pod.expectStatus({ state: 'stopped', reason: 'GuestPanicked', crashCount: 1 });
  });

  test('a guest on a raw disk floods its console: the log is bounded, and a stuck reader blocks nothing', async () => {
    const pod = new HostPod();
    await run('qemu-img', ['convert', await buildGuestDisk(), join(pod.directories.state, 'import.received')]);
    pod.request('Running');
    await pod.start();
    await waitForShell(pod, 1);
    const [input, unread] = [new PassThrough(), new PassThrough()];
    const stuck = attachConsole(pod.directories.run, input, unread);
    expect((await runCommand(pod, 'seq 100000')).split('\r\n')).toHaveLength(100_000);
    const log = String(readConsoleLog(pod.directories.run));
    expect(log).toContain('99999\r\n100000');
    expect(log.length).toBeLessThanOrEqual(512 * 1024);
    input.end();
    unread.resume();
    await stuck;
  });
});

describeWith([...HOST_POD_PREREQUISITES, ROOT], 'full storage', () => {
  test('the guest pauses and resumes without losing its write, and can be stopped while paused', async () => {
    const storage = mkdtempSync(join(tmpdir(), 'holdfast-storage-'));
    await run('mount', ['-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', storage]);
    onTestFinished(async () => {
      await run('umount', ['--lazy', storage]);
      rmSync(storage, { recursive: true });
    });
    const pod = await HostPod.boot({}, storage);
    await waitForShell(pod, 1);
    const writeWhileFull = async (name: string): Promise<void> => {
      expect(() => writeFileSync(join(storage, 'filler'), Buffer.alloc(64 * 2 ** 20))).toThrow('ENOSPC');
      await typeCommand(pod, `cp /bin/busybox /data/${name}; sync`);
      await pod.expectStatus({ state: 'paused', reason: 'NoSpace' });
    };
    await writeWhileFull('first');
    rmSync(join(storage, 'filler'));
    await pod.expectStatus({ state: 'running', bootCount: 1 });
    const compare = 'echo 1 >/proc/sys/vm/drop_caches; cmp /bin/busybox /data/first && echo equal';
    expect(await runCommand(pod, compare)).toMatch(/equal$/);

    await writeWhileFull('second');
    await pod.stop('agent');
    await pod.start();
    pod.request('Stopped', { mode: 'Hard' });
    await pod.expectStatus({ state: 'stopped', reason: 'Requested', bootCount: 1 });
  });
});
