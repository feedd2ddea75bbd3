/** What a node does to qemu: core dumps, a shutdown, an OOM kill and a lost device. No case waits for Linux to boot. */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { GRACE_PERIOD_EXCEEDED, OUT_OF_MEMORY, POWER_LOST } from '../../../core/compute-node/interruption-causes.ts';
import { attachedInterface } from '../../../core/compute-node/pod-network.ts';
import { Namespaces } from '../../../tools/devstack/real-nodes/namespaces.ts';
import { run } from '../../../tools/devstack/run.ts';
import { releaseOf } from '../../replay/releases.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { HOST_POD_PREREQUISITES, HostPod, SCRIPTS } from './host-pod.ts';
import { ROOT } from './small-storage.ts';

const LAUNCHERS = ['current', '0.5.0'];

/** `setup` stands for the container runtime. It runs in the pod's directory, and in a mount namespace of its own. */
async function boot(version: string, setup = ':', pod = new HostPod()): Promise<HostPod> {
  const script = join(version === 'current' ? SCRIPTS : pod.root, 'launcher.sh');
  if (version !== 'current')
    writeFileSync(
      script,
      await run('git', ['-C', SCRIPTS, 'show', `${releaseOf(version).commit}:vm-agent/scripts/launcher.sh`]),
    );
  pod.launcher = ['unshare', '--mount', 'sh', '-ec', `${setup}; exec busybox sh "$@"`, 'sh', script];
  await pod.receiveGuestImage();
  await pod.start();
  pod.request('Running');
  await pod.expectStatus({ state: 'running', bootCount: 1 });
  return pod;
}

const readProcess = (pod: HostPod, file: string): string => readFileSync(`/proc/${pod.qemuPid()}/${file}`, 'utf8');
const listCoreDumps = (pod: HostPod): string[] => globSync('core*', { cwd: pod.directories.run });

describeWith([...HOST_POD_PREREQUISITES, ROOT], 'a crash of qemu', () => {
  test.each(LAUNCHERS)(
    "costs one boot and leaves no copy of the guest's memory, with the %s launcher",
    async (version) => {
      const pod = await boot(version, 'ulimit -c "$(ulimit -Hc)"');
      if (version === 'current') expect(readProcess(pod, 'limits')).toMatch(/core file size +0 +0/);
      const mappings = [...readProcess(pod, 'smaps').matchAll(/^Size: +(\d+).*?^VmFlags:(.*?)$/gms)];
      const undumpedKiB = mappings.filter(([, , flags]) => flags!.includes(' dd')).map(([, size]) => Number(size));
      expect(Math.max(...undumpedKiB)).toBeGreaterThanOrEqual(pod.definition.memoryMiB * 1024);
      process.kill(pod.qemuPid()!, 'SIGABRT');
      await pod.expectStatus({ state: 'running', bootCount: 2, crashCount: 1 });
      expect(listCoreDumps(pod)).toEqual([]);
    },
  );

  test('under an earlier agent has its dump removed by the upgrade, without a reboot', async () => {
    const pod = await boot('0.5.0');
    await pod.stop('agent', 'SIGTERM');
    writeFileSync(join(pod.directories.run, 'core.17'), 'memory');
    await pod.start();
    expect(listCoreDumps(pod)).toEqual([]);
    await pod.expectStatus({ state: 'running', bootCount: 1 });
  });

  test("is for lack of memory only if the cgroup's counter has risen", async () => {
    const pod = new HostPod();
    const counter = join(pod.root, 'cgroup/memory/memory.oom_control');
    mkdirSync(join(counter, '..'), { recursive: true });
    writeFileSync(counter, 'oom_kill_disable 0\noom_kill 1\n');
    await boot('current', 'mount --bind cgroup /sys/fs/cgroup', pod);
    process.kill(pod.qemuPid()!, 'SIGKILL');
    expect((await pod.expectStatus({ state: 'running', bootCount: 2 })).lastInterruption?.reason).toBe('Crashed');
    writeFileSync(counter, 'oom_kill_disable 0\noom_kill 2\n');
    process.kill(pod.qemuPid()!, 'SIGKILL');
    expect((await pod.expectStatus({ state: 'running', bootCount: 3 })).lastInterruption).toMatchObject(OUT_OF_MEMORY);
  });
});

describeWith([...HOST_POD_PREREQUISITES, ROOT], 'a power loss', () => {
  async function expectAfterReboot(pod: HostPod, cause: object): Promise<void> {
    await pod.reboot();
    const { lastInterruption } = await pod.expectStatus({ state: 'running', bootCount: 2, crashCount: 0 });
    expect(lastInterruption).toMatchObject(cause);
  }

  test('by SIGTERM to every process is reported, and the launcher does not hold up the node', async () => {
    const pod = await boot('current');
    await pod.terminateVmProcesses();
    await pod.stop('agent', 'SIGTERM');
    await expectAfterReboot(pod, POWER_LOST);
  });

  test('that no agent saw is reported, also with the 0.5.0 launcher', async () => {
    const pod = await boot('0.5.0');
    await pod.stop('agent', 'SIGTERM');
    await expectAfterReboot(pod, POWER_LOST);
  });

  test('at the end of the grace period is reported', async () => {
    const pod = await boot('current');
    writeFileSync(join(pod.directories.run, 'terminating'), '');
    await pod.stop('vm');
    await pod.stop('agent', 'SIGTERM');
    await expectAfterReboot(pod, GRACE_PERIOD_EXCEEDED);
  });
});

describeWith([...HOST_POD_PREREQUISITES, ROOT], 'a container that has lost vhost-net', () => {
  test.each(LAUNCHERS)('boots its guest without it, with the %s launcher', async (version) => {
    const pod = new HostPod({ network: { mode: 'Attached', addressing: 'DHCP', mac: '02:00:00:00:00:01' } });
    const sandbox = new Namespaces(join(pod.root, 'enter'));
    onTestFinished(() => sandbox.close());
    await sandbox.open();
    await sandbox.shell(`ip link add ${attachedInterface(0)} type veth peer lan`);
    pod.sandbox = { pid: sandbox.pid, address: '127.0.0.1' };
    await boot(version, '[ ! -e /dev/vhost-net ] || mount -o bind,nodev /dev/vhost-net /dev/vhost-net', pod);
    // As if the launcher had been able to open the device when it started.
    writeFileSync(join(pod.directories.run, 'has-vhost-net'), '');
    pod.restart({ mode: 'Hard' });
    await pod.expectStatus({ state: 'running', bootCount: 2, crashCount: 0 });
    expect(readProcess(pod, 'cmdline')).toContain('vhost=off');
    expect(pod.statuses.some(({ reason }) => reason === 'StartFailed')).toBe(version !== 'current');
  });
});
