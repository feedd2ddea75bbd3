/** The agent, the launcher and real qemu. Most cases do not wait for Linux to boot, which is slow with TCG. */
import { globSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readSharedTopology, readTopology } from '../../../apps/vm-agent/node/topology.ts';
import { REQUEST_FILE } from '../../../core/compute-node/pod/layout.ts';
import { DISK_MISSING } from '../../../core/compute-node/protocol.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { runCommand, typeCommand, waitForShell } from './guest-shell.ts';
import { HOST_POD_PREREQUISITES, HostPod } from './host-pod.ts';

describeWith(HOST_POD_PREREQUISITES, 'the VM agent with qemu', () => {
  test('a guest keeps its data through a restart, and what it does while no agent runs is classified', async () => {
    const pod = await HostPod.boot({ sizeGiB: 1 });
    expect(await pod.isReady()).toBe(true);
    expect(readFileSync(`/proc/${pod.qemuPid()}/status`, 'utf8')).toMatch(/^Seccomp:\s+2$/m);
    await waitForShell(pod, 1);
    const facts = 'cat /sys/class/dmi/id/product_uuid /sys/block/vda/size; ls /config';
    const output = await runCommand(pod, `echo kept >/data/file; sync; touch /run/ignore-acpi; ${facts} | cat`);
    expect(output.split(/\s+/)).toEqual([pod.definition.uuid, String(2 ** 21), 'openstack']);

    pod.restart({ gracePeriodSeconds: 1, fallback: 'None' });
    await pod.expectStatus({ state: 'running', bootCount: 1, restart: { sequence: 2, result: 'GuestIgnored' } });

    pod.restart({});
    await pod.expectStatus({ state: 'restarting' });
    await pod.stop('agent');
    await runCommand(pod, 'rm /run/ignore-acpi');
    await pod.start();
    await pod.expectStatus({ state: 'running', bootCount: 2, restart: { sequence: 3, result: 'Completed' } });
    await waitForShell(pod, 2);
    expect(await runCommand(pod, 'cat /data/file; wc -l </data/clean-shutdowns')).toBe('kept\r\n1');

    await pod.stop('agent');
    await typeCommand(pod, 'poweroff -f');
    await eventually('qemu has exited', () => pod.qemuPid() === undefined);
    await pod.start();
    await pod.expectStatus({ state: 'stopped', reason: 'GuestShutdown', bootCount: 2, crashCount: 0 });
    expect(await pod.isReady()).toBe(false);
  });

  test('a new agent and a damaged request leave qemu and the status unchanged', async () => {
    const pod = await HostPod.boot();
    const before = [pod.qemuPid(), pod.statuses.at(-1)];
    await pod.stop('agent', 'SIGTERM');
    await pod.start();
    expect([pod.qemuPid(), pod.statuses.at(-1)]).toEqual(before);
    writeFileSync(join(pod.directories.podInfo, REQUEST_FILE), '{"state":"Stopped","mode":"Hard"}');
    await pod.stop('agent', 'SIGTERM');
    expect([pod.qemuPid(), pod.statuses.at(-1)]).toEqual(before);
  });

  test('a kill of qemu or of its container is a crash, and a hard stop needs neither the API nor a responsive qemu', async () => {
    const pod = await HostPod.boot();
    await pod.stop('vm');
    await pod.start();
    await pod.expectStatus({ state: 'running', bootCount: 2, crashCount: 1 });
    process.kill(pod.qemuPid()!, 'SIGKILL');
    await pod.expectStatus({ state: 'running', bootCount: 3, crashCount: 2 });

    const qemu = pod.qemuPid()!;
    process.kill(qemu, 'SIGSTOP');
    pod.request('Stopped');
    await pod.expectStatus({ state: 'stopping' });
    writeFileSync(join(pod.root, 'api-down'), '');
    pod.request('Stopped', { mode: 'Hard' });
    await eventually('qemu is gone', () => globSync(`/proc/${qemu}`).length === 0);
    rmSync(join(pod.root, 'api-down'));
    await pod.expectStatus({ state: 'stopped', reason: 'Requested', crashCount: 2 });
  });

  test('a second pod waits for the lock, then for a request, and never replaces a disk that has booted', async () => {
    const first = await HostPod.boot();
    const second = new HostPod({}, first.directories.state);
    await second.start();
    await second.expectStatus({ state: 'failed', reason: 'DiskLocked' });
    await Promise.all([first.stop('agent'), first.stop('vm')]);
    await second.expectStatus({ state: 'provisioning', reason: 'WaitingForRequest', bootCount: 1 });
    second.request('Running');
    await second.expectStatus({ state: 'running', bootCount: 2, crashCount: 0 });
    second.request('Stopped', { gracePeriodSeconds: 0 });
    await second.expectStatus({ state: 'stopped', reason: 'ForcedAfterGrace' });
    rmSync(join(second.directories.state, 'root.qcow2'));
    await second.receiveGuestImage();
    second.request('Running');
    await second.expectStatus({ state: 'failed', reason: DISK_MISSING });
  });

  test('a request from a restored status is answered with the stored sequence', async () => {
    const pod = await HostPod.boot();
    pod.request('Running');
    await pod.expectStatus({ sequence: 2 });
    const restored = { state: 'Stopped', sequence: 1, mode: 'Hard', gracePeriodSeconds: 0 };
    writeFileSync(join(pod.directories.podInfo, REQUEST_FILE), JSON.stringify(restored));
    await pod.expectStatus({ state: 'stopped', sequence: 2 });
  });

  test('memory is bound and each vCPU is pinned, and a topology that does not fit is reported', async () => {
    const { id: node, cpus } = readTopology()[0]!;
    const pinnedCPUs = cpus.slice(0, 2).reverse();
    const pod = await HostPod.boot({ vcpus: pinnedCPUs.length, numa: { node, pinnedCPUs } });
    expect(readFileSync(`/proc/${pod.qemuPid()}/numa_maps`, 'utf8')).toContain(`bind:${node}`);
    const threads = globSync(`/proc/${pod.qemuPid()}/task/*/status`).map((path) => readFileSync(path, 'utf8'));
    for (const [vcpu, cpu] of pinnedCPUs.entries())
      expect(threads.find((thread) => thread.includes(`CPU ${vcpu}/TCG`))).toContain(`Cpus_allowed_list:\t${cpu}\n`);

    for (const numa of [{ node: 999 }, { node, pinnedCPUs: [9999] }]) {
      pod.define({ numa });
      pod.restart({ mode: 'Hard' });
      const { message } = await pod.expectStatus({ state: 'failed', reason: 'NumaNoFit', bootCount: 1 });
      expect(message).toMatch(/^spec\.numa.*999/);
    }
  });

  test('a preferred NUMA node gives qemu its CPUs and no memory policy, and one that is gone is ignored', async () => {
    const { id, cpus } = readSharedTopology()[0]!;
    const pod = await HostPod.boot({ preferredNumaNode: id });
    const requestedCpus = (): string => readFileSync(globSync(join(pod.directories.run, '*.cpus'))[0]!, 'utf8');
    expect(requestedCpus()).toBe(cpus.join(','));
    expect(readFileSync(`/proc/${pod.qemuPid()}/numa_maps`, 'utf8')).not.toContain('bind');

    pod.define({ preferredNumaNode: 999 });
    pod.restart({ mode: 'Hard' });
    await pod.expectStatus({ state: 'running', bootCount: 2 });
    expect(requestedCpus()).toBe('');
  });

  test('shell syntax in the definition reaches qemu as one argument', async () => {
    const pod = new HostPod({ uuid: '$(touch expanded) -version; touch expanded' });
    await pod.receiveGuestImage();
    pod.request('Running');
    await pod.start();
    const { message } = await pod.expectStatus({ state: 'failed', reason: 'StartFailed', bootCount: 0 });
    expect(message).toContain(pod.definition.uuid);
    expect(readdirSync(pod.directories.run)).not.toContain('expanded');
  });

  test('a refused image leaves no disk, and a new agent still reports the cause', async () => {
    const pod = new HostPod({ image: { containerDisk: 'guest', sha256: '0'.repeat(64) } });
    await pod.receiveGuestImage();
    pod.request('Running');
    await pod.start();
    await pod.expectStatus({ state: 'failed', reason: 'ChecksumMismatch' });
    await pod.stop('agent');
    pod.request('Running');
    await pod.start();
    await pod.expectStatus({ state: 'failed', reason: 'ChecksumMismatch' });
    expect(globSync('{root,import}.*', { cwd: pod.directories.state })).toEqual([]);
  });

  test.each([
    ['{"version":3}', 'newer agent'],
    ['{"vers', 'damaged'],
  ])('the state file %s is reported and kept', async (content, problem) => {
    const pod = new HostPod();
    const path = join(pod.directories.state, 'agent.json');
    writeFileSync(path, content);
    await pod.start();
    expect((await pod.expectStatus({ state: 'failed', reason: 'StateUnreadable' })).message).toContain(problem);
    expect(readFileSync(path, 'utf8')).toBe(content);
  });
});
