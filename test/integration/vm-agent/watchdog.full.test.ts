/** The chipset's watchdog, with a guest that has its driver. */
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { WATCHDOG } from '../../../apps/vm-agent/qemu/arguments.ts';
import { Launcher } from '../../../apps/vm-agent/qemu/launcher.ts';
import type { Offer } from '../../../apps/vm-agent/transfer/details.ts';
import { WATCHDOG_EXPIRED } from '../../../core/compute-node/interruption-causes.ts';
import { buildGenericGuestDisk } from '../../../tools/devstack/vm/guest.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { runCommand, typeCommand, waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, HostPod } from './host-pod.ts';
import { changeDetails, Relay, startTarget } from './relay.ts';
import { mountSmallStorage, ROOT } from './small-storage.ts';

const LIVE = { mode: 'Live', state: 'Running' } as const;
const SIZE = { memoryMiB: 256 };
const TIMEOUT_SECONDS = 10;
const START_WATCHDOG = `watchdog -T ${TIMEOUT_SECONDS} -t 2 /dev/watchdog; echo kept >/data/file; sync`;
/** A panic of which the host is not told. */
const HANG = 'rmmod pvpanic_mmio; echo c >/proc/sysrq-trigger';
const EXPIRED = { lastInterruption: expect.objectContaining(WATCHDOG_EXPIRED), crashCount: 1 };

async function bootWithWatchdog(state?: string): Promise<HostPod> {
  const pod = new HostPod(SIZE, state);
  copyFileSync(await buildGenericGuestDisk(), join(pod.directories.state, 'import.received'));
  pod.request('Running');
  await pod.start();
  await waitForShell(pod, 1);
  await runCommand(pod, START_WATCHDOG);
  return pod;
}

describeWith(HOST_POD_PREREQUISITES, "a guest's watchdog", () => {
  test('counts as a crash when it expires, and is still armed after a live move', async () => {
    const first = await bootWithWatchdog();
    await typeCommand(first, HANG);
    await first.expectStatus({ state: 'running', bootCount: 2, ...EXPIRED });
    await waitForShell(first, 2);
    expect(await runCommand(first, 'cat /data/file')).toBe('kept');

    await runCommand(first, START_WATCHDOG);
    const second = await startTarget({ ...SIZE, onCrash: 'Stop' });
    await new Relay(first, second, LIVE).complete();
    expect(await runCommand(second, 'cat /data/file')).toBe('kept');
    await typeCommand(second, HANG);
    await second.expectStatus({ state: 'stopped', ...WATCHDOG_EXPIRED, bootCount: 2, crashCount: 2 });
  });

  test('is armed only at the next boot if the guest arrives without one', async () => {
    const first = await HostPod.boot();
    await waitForShell(first, 1);
    const second = await startTarget();
    const intercept = changeDetails('Source', (offer) => {
      const { live } = offer as unknown as Offer;
      return { live: { ...live, hardware: { ...live?.hardware, hasWatchdog: false } } };
    });
    await new Relay(first, second, { ...LIVE, intercept }).complete();
    const launcher = new Launcher(second.directories.run);
    expect(launcher.readArguments(1)).toContain('-incoming');
    expect(launcher.readArguments(1)).not.toContain(WATCHDOG);
    await typeCommand(second, 'reboot -f');
    await second.expectStatus({ state: 'running', bootCount: 2, crashCount: 0 });
    expect(launcher.readArguments(2)).toContain(WATCHDOG);
  });
});

describeWith([...HOST_POD_PREREQUISITES, ROOT], 'a pause for full storage', () => {
  test('does not expire the watchdog', async () => {
    const storage = await mountSmallStorage(96);
    const pod = await bootWithWatchdog(storage);
    const filler = join(storage, 'filler');
    expect(() => writeFileSync(filler, Buffer.alloc(96 * 2 ** 20))).toThrow('ENOSPC');
    await typeCommand(pod, 'cp /bin/busybox /data/copy; sync');
    const { since } = await pod.expectStatus({ state: 'paused', reason: 'NoSpace' });
    // The timer resets a running guest after twice its timeout.
    await expect.poll(() => Date.now() - Date.parse(since)).toBeGreaterThan(3 * TIMEOUT_SECONDS * 1000);
    rmSync(filler);
    await pod.expectStatus({ state: 'running' });
    expect(await runCommand(pod, 'cmp /bin/busybox /data/copy && echo equal')).toMatch(/equal$/);
    await pod.expectStatus({ bootCount: 1, crashCount: 0 });
    await typeCommand(pod, HANG);
    await pod.expectStatus({ bootCount: 2, ...EXPIRED });
  });
});
