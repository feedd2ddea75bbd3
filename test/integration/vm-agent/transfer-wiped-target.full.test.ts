/** A yield is for one target. A node that returns with empty storage is another. */
import { globSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { describeWith } from '../../support/prerequisites.ts';
import { acknowledged, bootWriter, expectWritesOn, waitForWrites } from './console-writer.ts';
import { waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, HostPod } from './host-pod.ts';
import { Link } from './link.ts';
import { bootOldWriter, startOldPod } from './old-pod.ts';
import { changeDetails, diskFiles, Relay, type RelayOptions, startTarget } from './relay.ts';

const LIVE = { mode: 'Live', state: 'Running' } as const;
const RESTART = { mode: 'Restart', state: 'Running' } as const;
const STOPPED = { mode: 'Stopped', state: 'Stopped' } as const;
const COPY = { mode: 'Copy', state: 'Running', targetState: 'Stopped' } as const;

/** After the offer, the target hears nothing until it has lost its storage, and listens with a new disk. */
async function expectRefusalAfterWipe(source: HostPod, options: RelayOptions) {
  const target = await startTarget();
  const intercept: RelayOptions['intercept'] = (report, role) => (role === 'Source' ? undefined : report);
  const relay = await Relay.untilInDoubt(source, target, { ...options, intercept });
  const first = relay.report('Target')!;
  await Promise.all([target.stop('agent'), target.stop('vm')]);
  rmSync(target.directories.state, { recursive: true, maxRetries: 5 });
  mkdirSync(target.directories.state);
  await target.reboot();
  await relay.expectReport('Target', { state: 'copying', details: expect.not.stringContaining(first.details!) });
  relay.options.intercept = undefined;
  await expect.poll(() => relay.report('Source')?.state).not.toBe('yielded');
  expect(relay.report('Source')?.state).toBe('rolledBack');
  await relay.expectReport('Target', { state: 'refused', reason: 'TargetDiskLost' });
  relay.stop();
  expect(diskFiles(source)).toContain('root.qcow2');
  expect(diskFiles(target)).toEqual(['root.ID.refused', 'transfer.ID.target']);
}

async function stop(pod: HostPod): Promise<void> {
  pod.request('Stopped');
  await pod.expectStatus({ state: 'stopped' });
}

/** Only the relayed yield reaches the target, because the source's direct call carries a proof of its own. */
async function moveWithoutCall(source: HostPod, target: HostPod, options: RelayOptions): Promise<void> {
  const link = await Link.open();
  link.cut();
  const intercept = changeDetails('Target', ({ agentPort }) => ({ agentPort: link.leadTo(agentPort) }));
  await new Relay(source, target, { ...options, intercept }).complete();
}

describeWith(HOST_POD_PREREQUISITES, 'a target that has lost its storage', () => {
  test('refuses its empty disk in every mode, and the source keeps every write', async () => {
    const source = await bootWriter();
    await expectRefusalAfterWipe(source, LIVE);
    await expectRefusalAfterWipe(source, COPY);
    await waitForWrites(source);
    await source.expectStatus({ state: 'running', bootCount: 1 });
    await expectRefusalAfterWipe(source, RESTART);
    await waitForShell(source, 2);
    await stop(source);
    await expectRefusalAfterWipe(source, STOPPED);
    source.request('Running');
    await waitForShell(source, 3);
    await expectWritesOn(source, acknowledged(source));
  });

  test('reports no commit if only the received file is gone, and ends a guest whose disk is gone', async () => {
    const source = await bootWriter();
    const removeDisk = ({ directories }: HostPod) => rmSync(globSync(join(directories.state, 'root.*'))[0]!);
    const early = await Relay.untilInDoubt(source, await startTarget(), LIVE);
    removeDisk(early.pods.Target);
    early.pods.Target.signalAgent('SIGCONT');
    await early.expectReport('Target', { state: 'refused', reason: 'TargetDiskLost' });
    await early.expectReport('Source', { state: 'rolledBack' });
    early.stop();
    await waitForWrites(source);

    const target = await startTarget();
    const late = new Relay(source, target, LIVE);
    await late.expectReport('Source', { state: 'accepted' });
    await waitForWrites(target);
    const pid = target.qemuPid()!;
    removeDisk(target);
    await late.expectReport('Target', { state: 'refused', reason: 'TargetDiskLost' });
    expect(() => process.kill(pid, 0)).toThrow('ESRCH');
    late.orders.Source = 'TakeBack';
    await late.expectReport('Source', { state: 'rolledBack' });
    await waitForShell(source, 2);
    await expectWritesOn(source, acknowledged(source));
  });

  test('keeps its key if it has lost only its pod', async () => {
    const source = await HostPod.boot();
    const relay = await Relay.untilInDoubt(source, await startTarget(), LIVE);
    const { targetKey } = await relay.expectReport('Source', { targetKey: expect.any(String) });
    await relay.pods.Target.reboot();
    await relay.expectReport('Target', { state: 'refused', reason: 'TargetRestarted', targetKey });
  });
});

describeWith(HOST_POD_PREREQUISITES, 'an agent of the latest release', () => {
  test('takes and gives a guest in every mode, and keeps it if its new target is wiped', async () => {
    const pods = [await bootOldWriter()];
    const moveOn = async (options: RelayOptions): Promise<HostPod> => {
      const target = await (pods.length % 2 === 0 ? startOldPod() : startTarget());
      await moveWithoutCall(pods.at(-1)!, target, options);
      pods.push(target);
      return target;
    };
    await waitForWrites(await moveOn(LIVE));
    await waitForWrites(await moveOn(LIVE));
    await waitForWrites(await moveOn(LIVE));
    await waitForShell(await moveOn(RESTART), 1);
    await waitForShell(await moveOn(RESTART), 1);
    await stop(pods.at(-1)!);
    await expectRefusalAfterWipe(await moveOn(STOPPED), STOPPED);
    const last = await moveOn(STOPPED);
    last.request('Running');
    await waitForShell(last, 1);
    await expectWritesOn(last, pods.flatMap(acknowledged));
  });
});
