/** Moves and copies of a running guest between two host pods. */
import { expect, test } from 'vitest';
import { describeWith } from '../../support/prerequisites.ts';
import { runCommand, waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, HostPod } from './host-pod.ts';
import { Relay } from './relay.ts';

async function startTarget(): Promise<HostPod> {
  const pod = new HostPod({ requireDisk: true });
  await pod.start();
  return pod;
}

describeWith(HOST_POD_PREREQUISITES, 'a transfer of a running guest', () => {
  test('keeps the guest in each mode', { timeout: 280_000 }, async () => {
    let source = await HostPod.boot();
    await waitForShell(source, 1);
    await runCommand(source, 'echo a >/run/x; echo b >/data/y; sync');
    for (let i = 0; i < 2; i++) {
      const target = await startTarget();
      const relay = new Relay(source, target, { mode: 'Live', state: 'Running' });
      await relay.complete();
      await target.expectStatus({ state: 'running', bootCount: 1 });
      expect(await runCommand(target, 'cat /run/x')).toBe('a');
      source = target;
    }
    const backup = await startTarget();
    await new Relay(source, backup, { mode: 'Copy', state: 'Running', targetState: 'Stopped' }).complete();
    const other = await startTarget();
    await new Relay(backup, other, { mode: 'Stopped', state: 'Stopped' }).complete();
    const target = await startTarget();
    await new Relay(source, target, { mode: 'Restart', state: 'Running' }).complete();
    await target.expectStatus({ state: 'running', bootCount: 2 });
    await waitForShell(target, 1);
    expect(await runCommand(target, 'cat /data/y')).toBe('b');
  });
});
