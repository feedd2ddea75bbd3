/** The size of the screen, and the live moves of guests whose video memory differs between releases. */

import { expect, test } from 'vitest';
import { Launcher } from '../../../apps/vm-agent/qemu/launcher.ts';
import { readHardware } from '../../../apps/vm-agent/transfer/hardware.ts';
import { buildGraphicalGuestDisk } from '../../../tools/devstack/vm/guest.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { acknowledged, expectWritesOn, waitForWrites } from './console-writer.ts';
import { runCommand, typeCommand, waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, HostPod, OVMF } from './host-pod.ts';
import { bootOldWriter, startOldPod } from './old-pod.ts';
import { Relay, startTarget } from './relay.ts';

const LIVE = { mode: 'Live', state: 'Running' } as const;

describeWith([...HOST_POD_PREREQUISITES, OVMF], 'the screen', () => {
  test.each(['BIOS', 'UEFI'] as const)('starts at 1280x800 and offers 1920x1080 with %s', async (firmware) => {
    const pod = new HostPod({ firmware, memoryMiB: 256 });
    await pod.receiveGuestImage(buildGraphicalGuestDisk());
    await pod.start();
    pod.request('Running');
    await waitForShell(pod, 1);
    const modes = (await runCommand(pod, 'cat /sys/class/drm/*/modes')).split(/\s+/);
    expect(modes[0]).toBe('1280x800');
    expect(modes).toContain('1920x1080');
  });

  test('of a guest that 0.7.0 has booted keeps its memory through a new agent and live moves, until the next boot', async () => {
    const first = await bootOldWriter('0.7.0');
    const second = await startTarget();
    await first.stop('agent');
    first.agentScript = second.agentScript;
    await first.start();
    const pods = [first, second, await startOldPod(), await startTarget()];
    for (const [index, target] of pods.slice(1).entries()) {
      await new Relay(pods[index]!, target, LIVE).complete();
      await waitForWrites(target);
    }
    const last = pods.at(-1)!;
    await expectWritesOn(last, pods.flatMap(acknowledged));
    await last.expectStatus({ state: 'running', bootCount: 1 });
    const videoMemoryOf = (bootId: number) =>
      readHardware(new Launcher(last.directories.run).readArguments(bootId)).videoMemoryMiB;
    expect(videoMemoryOf(1)).toBe(4);
    await typeCommand(last, 'reboot -f');
    await last.expectStatus({ state: 'running', bootCount: 2 });
    expect(videoMemoryOf(2)).toBe(16);
  });
});
