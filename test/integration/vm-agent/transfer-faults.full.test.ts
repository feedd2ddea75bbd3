/** Transfers of a writing guest in which a process is killed or the network is cut. */
import { expect, test } from 'vitest';
import { describeWith } from '../../support/prerequisites.ts';
import { acknowledged, bootWriter, expectWritesOn, waitForWrites } from './console-writer.ts';
import { runCommand, typeCommand, waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, type HostPod } from './host-pod.ts';
import { Link } from './link.ts';
import { changeDetails, diskFiles, Relay, type RelayOptions, startTarget } from './relay.ts';

const LIVE = { mode: 'Live', state: 'Running' } as const;
const RESTART = { mode: 'Restart', state: 'Running' } as const;
const COPY = { mode: 'Copy', state: 'Running', targetState: 'Stopped' } as const;

const killQemu = (pod: HostPod): void => void process.kill(pod.qemuPid()!, 'SIGKILL');

async function restartAgent(pod: HostPod): Promise<void> {
  await pod.stop('agent');
  await pod.start();
}

const through = (disk: Link, memory: Link): RelayOptions['intercept'] =>
  changeDetails('Target', ({ nbdPort, migrationPort }) => ({
    nbdPort: disk.leadTo(nbdPort),
    migrationPort: memory.leadTo(migrationPort),
  }));

/** Returns once the network is cut in the middle of the disk. */
async function startCutTransfer(source: HostPod, options: RelayOptions): Promise<Relay> {
  const link = await Link.open(2 ** 20);
  const intercept = changeDetails('Target', ({ nbdPort }) => ({ nbdPort: link.leadTo(nbdPort) }));
  const relay = new Relay(source, await startTarget(), { ...options, intercept });
  await expect.poll(() => link.isCut).toBe(true);
  await relay.expectReport('Source', { state: 'copying' });
  return relay;
}

async function expectRollBack(relay: Relay, reason?: unknown): Promise<void> {
  expect((await relay.expectReport('Source', { state: 'rolledBack' })).reason).toEqual(reason);
  await relay.expectReport('Target', { state: 'refused' });
  relay.stop();
  expect(diskFiles(relay.pods.Source)).toEqual(['root.qcow2']);
  expect(acknowledged(relay.pods.Target)).toEqual([]);
}

describeWith(HOST_POD_PREREQUISITES, 'a migration in doubt', () => {
  test("the source continues with its memory if the target's qemu dies, and the target if the source's does", async () => {
    const source = await bootWriter();
    const failed = await Relay.untilInDoubt(source, await startTarget(), LIVE);
    expect(await source.isReady()).toBe(false);
    await restartAgent(source);
    await failed.pods.Target.stop('vm');
    failed.pods.Target.signalAgent('SIGCONT');
    await expectRollBack(failed);
    await waitForWrites(source);

    const target = await startTarget();
    const relay = await Relay.untilInDoubt(source, target, LIVE);
    killQemu(source);
    await restartAgent(target);
    await relay.complete();
    await waitForWrites(target);
    await expectWritesOn(target, [source, target].flatMap(acknowledged));
    await target.expectStatus({ state: 'running', bootCount: 1 });
    killQemu(target);
    await waitForShell(target, 1);
    await expectWritesOn(target, [source, target].flatMap(acknowledged));
  });

  test('a guest that was shut down for the migration boots on the source again, although its policy is to stay off', async () => {
    const source = await bootWriter();
    const relay = await Relay.untilInDoubt(source, await startTarget(), RESTART);
    await relay.pods.Target.reboot();
    await expectRollBack(relay);
    await source.expectStatus({ state: 'running', bootCount: 2, crashCount: 0 });
    await waitForShell(source, 2);
    await expectWritesOn(source, acknowledged(source));
  });

  test('the pods of both sides end at SIGTERM, although no guest can shut down', async () => {
    const source = await bootWriter();
    const waiting = await startCutTransfer(source, LIVE);
    await waiting.pods.Target.stop('vm', 'SIGTERM');
    await waiting.expectReport('Target', { state: 'refused', reason: 'TargetStopped' });
    waiting.stop();
    const relay = await Relay.untilInDoubt(source, await startTarget(), LIVE);
    await source.stop('vm', 'SIGTERM');
    expect(relay.report('Source')?.state).toBe('yielded');
  });
});

describeWith(HOST_POD_PREREQUISITES, 'a migration that has not yielded', () => {
  test('completes although both agents are killed again and again', async () => {
    const source = await bootWriter();
    const target = await startTarget();
    const relay = new Relay(source, target, LIVE);
    for (const [pod, role, state] of [
      [source, 'Source', 'preparing'],
      [target, 'Target', 'copying'],
      [source, 'Source', 'copying'],
    ] as const) {
      const hasReached = (): boolean => pod.statuses.some(({ transfer }) => transfer?.state === state);
      await expect.poll(hasReached, { interval: 5, message: role }).toBe(true);
      await restartAgent(pod);
    }
    await relay.complete();
    await waitForWrites(target);
    await expectWritesOn(target, [source, target].flatMap(acknowledged));
  });

  test('rolls back after an abort, a killed target, and a network that is cut before the switch', async () => {
    const source = await bootWriter();
    const aborted = await startCutTransfer(source, LIVE);
    Object.assign(aborted.orders, { Source: 'Abort', Target: 'Abort' });
    await expectRollBack(aborted);

    const killed = await startCutTransfer(source, RESTART);
    killQemu(killed.pods.Target);
    await killed.expectReport('Target', { state: 'refused', reason: 'TargetFailed' });
    await killed.expectReport('Source', { state: 'rolledBack' });
    killed.stop();

    // The memory arrives, but the last writes do not.
    const [disk, memory] = [await Link.open(), await Link.open()];
    memory.onData = (): void => disk.cut();
    const cut = new Relay(source, await startTarget(), { ...LIVE, intercept: through(disk, memory) });
    await expectRollBack(cut, expect.stringMatching(/^(TargetUnreachable|PauseTooLong)$/));
    await waitForWrites(source);

    const target = await startTarget();
    await new Relay(source, target, LIVE).complete();
    await target.expectStatus({ state: 'running', bootCount: 1 });
    await expectWritesOn(target, [source, target].flatMap(acknowledged));
  });

  test("boots from the source's disk if the source's qemu dies", async () => {
    const source = await bootWriter();
    const relay = await startCutTransfer(source, LIVE);
    killQemu(source);
    await expectRollBack(relay, 'SourceFailed');
    await waitForShell(source, 2);
    await expectWritesOn(source, acknowledged(source));
  });

  test('lets a guest that was asked to shut down keep running, and later power off as usual', async () => {
    const source = await bootWriter();
    await runCommand(source, 'touch /run/ignore-acpi');
    const relay = new Relay(source, await startTarget(), RESTART);
    await relay.expectReport('Source', { state: 'switching' });
    relay.orders.Source = 'Abort';
    await expectRollBack(relay);
    await source.expectStatus({ state: 'running', bootCount: 1 });
    await runCommand(source, 'rm /run/ignore-acpi');
    source.request('Stopped');
    await source.expectStatus({ state: 'stopped', reason: 'Requested' });
  });
});

describeWith(HOST_POD_PREREQUISITES, 'a copy to a receiver that hangs', () => {
  test('does not stall the guest, and ends by itself', async () => {
    const source = await bootWriter();
    const relay = await startCutTransfer(source, COPY);
    await waitForWrites(source);
    expect(relay.report('Source')?.state).toBe('copying');
    await expectRollBack(relay, 'CopyStalled');
  });

  test('ends at a reboot of the guest, at a stop, and at a start', async () => {
    const source = await bootWriter();
    const rebooted = await startCutTransfer(source, COPY);
    await typeCommand(source, 'reboot -f');
    // qemu already waits for the mirror when Linux shuts its disk down.
    await expectRollBack(rebooted, expect.stringMatching(/^(TargetUnreachable|GuestRebooted)$/));
    await waitForShell(source, 2);

    for (const [state, expected] of [
      ['Stopped', 'stopped'],
      ['Running', 'running'],
    ] as const) {
      const relay = await startCutTransfer(source, { ...COPY, state: state === 'Stopped' ? 'Running' : 'Stopped' });
      source.sequence++;
      relay.options.state = state;
      await source.expectStatus({ state: expected, crashCount: 0 });
      await expectRollBack(relay, 'PowerRequested');
    }
  });
});

describeWith(HOST_POD_PREREQUISITES, 'a live migration whose mirror fails while the memory is sent', () => {
  test('does not complete, although qemu would', async () => {
    const source = await bootWriter();
    const [disk, memory] = [await Link.open(), await Link.open()];
    memory.onData = (): void => disk.disconnect();
    const relay = new Relay(source, await startTarget(), { ...LIVE, intercept: through(disk, memory) });
    await expectRollBack(relay, 'CopyFailed');
    await waitForWrites(source);
    await expectWritesOn(source, acknowledged(source));
  });
});
