/** The chart's node agent on a real kubelet and runc. A busybox pod uses the devices as a VM's pod would. */
import { statSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readSharedTopology } from '../../../apps/vm-agent/node/topology.ts';
import {
  DEVICES_RESOURCE,
  NODE_AGENT_LABEL,
  NODE_REPORT_ANNOTATION,
  SYSTEM_NAMESPACE,
} from '../../../core/compute-node/names.ts';
import { DEVICE_DIRECTORY } from '../../../core/compute-node/node-agent-settings.ts';
import { BUSYBOX_IMAGE } from '../../../tools/devstack/real-nodes/node-config.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { publishVmImages } from '../../../tools/devstack/vm/images.ts';
import { VM_PREREQUISITES } from '../../../tools/devstack/vm/operator.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { VM_VALUES } from '../images.ts';

const NAMESPACE = `--namespace=${SYSTEM_NAMESPACE}`;
const DAEMON_SET = 'daemonset/holdfast-node-agent';

let stack: Devstack;
let cluster: Commands;

const waitForRollout = () => cluster.kubectl('rollout', 'status', DAEMON_SET, NAMESPACE, '--timeout=10m');
const agentPod = async () => (await cluster.get('pods', NAMESPACE, `--selector=${NODE_AGENT_LABEL}`)).items[0];
const shell = (pod: string, script: string) => cluster.kubectl('exec', pod, '--', 'sh', '-ec', script);
const openTun = (pod: string) => shell(pod, 'exec 3<>/dev/net/tun; stat -c %a /dev/net/tun');

const waitForDevices = (count: string) =>
  eventually(
    `the node has ${count} devices`,
    async () => (await cluster.get('node/real-1')).status.allocatable[DEVICES_RESOURCE] === count,
  );

async function startPod(name: string, limits: object = { [DEVICES_RESOURCE]: 1 }): Promise<void> {
  const container = {
    name: 'vm',
    image: BUSYBOX_IMAGE,
    command: ['sh', '-c', 'trap exit TERM; sleep 3600 & wait'],
    resources: { limits },
    securityContext: { runAsUser: 1000, capabilities: { drop: ['ALL'] } },
  };
  await cluster.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: { containers: [container] } });
  await cluster.waitFor(`pod/${name}`, 'Ready');
}

async function expectUndisturbed(name: string): Promise<void> {
  const { status } = await cluster.get('pod', name);
  expect(status).toMatchObject({ phase: 'Running', containerStatuses: [{ restartCount: 0 }] });
  expect(await openTun(name)).toContain('666');
}

describeWith(VM_PREREQUISITES, 'the node agent', () => {
  let hostMode: number;

  beforeAll(async () => {
    hostMode = statSync('/dev/net/tun').mode;
    stack = await startDevstack({ realNodes: 1, components: [] });
    cluster = commandsFor(stack.env);
    await publishVmImages(stack);
    await cluster.helm(['install', 'holdfast', 'deploy/chart'], {
      vm: { member: true, ...VM_VALUES },
    });
    await waitForRollout();
  });
  afterAll(() => stack?.stop());

  test('reports the topology and advertises the devices', async () => {
    const report = JSON.parse((await agentPod()).metadata.annotations[NODE_REPORT_ANNOTATION]);
    expect(report).toEqual({
      accelerator: 'tcg',
      numaNodes: readSharedTopology(),
      disks: [],
      protocol: 2,
      isShortOfSpace: expect.any(Boolean),
      sharesKubeletFileSystem: expect.any(Boolean),
      cpuSupport: expect.objectContaining({ models: expect.objectContaining({ qemu64: '0' }) }),
    });
    await waitForDevices('1k');
  });

  test('lets a non-root container open /dev/net/tun, but no other user of the node', async () => {
    await startPod('first');
    expect(await openTun('first')).toContain('666');
    expect(await shell('first', 'ls /dev')).not.toContain('kvm');
    expect(statSync('/dev/net/tun').mode).toBe(hostMode);
    expect(await cluster.exec('on-real-1', ['stat', '--format=%a %U', DEVICE_DIRECTORY])).toContain('700 root');
  });

  test('registers again after a kubelet restart', async () => {
    await stack.process('real-1-kubelet').restart('SIGKILL');
    const metrics = () => cluster.kubectl('get', '--raw', '/api/v1/nodes/real-1/proxy/metrics');
    const registered = `kubelet_device_plugin_registration_total{resource_name="${DEVICES_RESOURCE}"}`;
    await eventually('the new kubelet has a registration', async () => (await metrics()).includes(registered));
    await startPod('second');
    await expectUndisturbed('first');
    expect((await agentPod()).status.containerStatuses).toMatchObject([{ restartCount: 0 }]);
  });

  test('can be replaced while its devices are in use', async () => {
    await cluster.kubectl('rollout', 'restart', DAEMON_SET, NAMESPACE);
    await waitForRollout();
    await startPod('third');
    await expectUndisturbed('first');
  });

  test('once uninstalled, leaves pods their devices through kubelet and container restarts', async () => {
    await cluster.helm(['uninstall', 'holdfast']);
    await waitForDevices('0');
    await stack.process('real-1-kubelet').restart('SIGKILL');
    // The kubelet admits the existing pods before this one.
    await startPod('without-devices', {});
    await expectUndisturbed('first');
    // The container's exit can also kill this command.
    await shell('first', 'kill 1').catch(() => {});
    const hasRestarted = async () => (await cluster.get('pod/first')).status.containerStatuses[0].restartCount === 1;
    await eventually('the container has restarted', hasRestarted);
    expect(await openTun('first')).toContain('666');
  });
});
