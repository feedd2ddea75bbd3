/** A zone of two real API servers, managed by two controller replicas. The tests depend on their order. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { computeClusters, computeNodes } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { type ControlPlane, historyText, startControlPlane, startVmCluster, type VmCluster } from './fixture.ts';

let east: ControlPlane;
let west: VmCluster;
let kubeconfig: Awaited<ReturnType<VmCluster['memberKubeconfig']>>;

const IN_WEST = { placement: { clusterSelector: { matchLabels: { site: 'west' } } } };

const applyCluster = (name: string, spec: object = {}) =>
  east.apply({
    apiVersion: COMPUTE_API_VERSION,
    kind: 'ComputeCluster',
    metadata: { name, labels: { site: name } },
    spec: { availabilityZone: 'az1', ...spec },
  });
const useKubeconfig = (key: string) =>
  applyCluster('west', { kubeconfigSecretRef: { namespace: 'default', name: 'west', key } });
const whenWestIs = (expected: object) =>
  expect
    .poll(async () => (await east.client.get(computeClusters, { name: 'west' })).status?.conditions?.[0])
    .toMatchObject(expected);
const podUids = async (cluster: VmCluster, name: string) =>
  (await cluster.vmPods(name)).map(({ metadata }) => metadata.uid);

beforeAll(async () => {
  [east, west] = await Promise.all([startControlPlane({ flags: ['--vm-unreachable-seconds=5'] }), startVmCluster(1)]);
  await east.startController();
  kubeconfig = await west.memberKubeconfig();
  const exec = { ...kubeconfig, users: [{ name: 'devstack', user: { exec: { command: 'true' } } }] };
  const stringData = { valid: JSON.stringify(kubeconfig), exec: JSON.stringify(exec) };
  await east.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'west' }, stringData });
  await applyCluster('east');
});
afterAll(() => Promise.all([east?.stop(), west?.stop()]));

test('a ComputeCluster reports what is wrong with its kubeconfig', async () => {
  await useKubeconfig('missing');
  await whenWestIs({
    status: 'False',
    reason: 'SecretNotFound',
    message: 'spec.kubeconfigSecretRef: Secret default/west has no key missing',
  });
  await useKubeconfig('exec');
  await whenWestIs({
    reason: 'InvalidKubeconfig',
    message: expect.stringContaining('users[0].user.exec is not allowed'),
  });
  await useKubeconfig('valid');
  await whenWestIs({ status: 'True' });
});

test('concurrent creations fill both clusters without overbooking, and freed capacity is used', async () => {
  // Each cluster has 8 CPUs, so 8 of these fit.
  const spec = {
    availabilityZone: 'az1',
    resources: { vcpus: 2, memoryMiB: 128 },
    numa: { policy: 'SingleNode', pinCPUs: true },
  };
  const names = Array.from({ length: 11 }, (_, index) => `pinned-${index}`);
  await Promise.all(names.map((name) => east.createVm(name, spec)));
  const list = async () => (await east.client.list(computeNodes)).items;
  const whenFull = async (waiting: number) => {
    const states = async () => (await list()).map(({ status }) => status?.reason ?? status?.phase).sort();
    await expect.poll(states).toEqual([...Array(waiting).fill('NoCapacity'), ...Array(8).fill('Running')]);
    const placements = (await list()).flatMap(({ status }) => status?.placement ?? []);
    expect(
      new Set(placements.flatMap(({ cluster, pinnedCPUs = [] }) => pinnedCPUs.map((cpu) => `${cluster}/${cpu}`))).size,
    ).toBe(16);
    expect([(await east.vmPods()).length, (await west.vmPods()).length]).toEqual([4, 4]);
  };
  await whenFull(3);
  await east.deleteVms((await list()).find(({ status }) => status?.phase === 'Running')?.metadata.name ?? '');
  await whenFull(2);
  await east.deleteVms(...(await list()).map(({ metadata }) => metadata.name));
  expect([...(await east.vmPods()), ...(await west.vmPods())]).toEqual([]);
});

test('the status explains the choice, the namespace is created, and the history has no credentials', async () => {
  await east.kubectl('create', 'namespace', 'team');
  await Promise.all([
    east.createVm('team/kept', IN_WEST),
    east.createVm('deleted', IN_WEST),
    east.createVm('nowhere', { availabilityZone: 'az2' }),
  ]);
  const candidates = [
    { cluster: 'west', reason: 'Selected' },
    { cluster: 'east', message: expect.stringContaining('spec.placement.clusterSelector') },
  ];
  await east.whenStatus('team/kept', { phase: 'Running', candidates });
  await east.whenStatus('deleted', { phase: 'Running' });
  await east.whenStatus('nowhere', {
    reason: 'NoMatchingCluster',
    message: expect.stringContaining('spec.availabilityZone'),
  });
  expect(historyText(await east.workflow('team/kept').fetchHistory())).not.toContain(kubeconfig.users[0].user.token);
});

test('an unreachable cluster makes its VMs Unknown, and they are neither duplicated nor deleted', async () => {
  const before = await podUids(west, 'kept');
  await east.patchVm('team/kept', { placement: null });
  west.stack.process('kube-apiserver').freeze();
  await east.whenStatus('team/kept', { phase: 'Unknown', reason: 'ClusterUnreachable', address: expect.any(String) });
  // A new controller has empty caches, in which the pods appear to be missing.
  await Promise.all(east.controllers.map((each) => each.kill()));
  await east.startController();
  await east.workflow('team/kept').executeUpdate('restart');
  await east.kubectl('delete', 'computenode/deleted', '--wait=false');
  await east.whenStatus('deleted', { phase: 'Terminating', reason: 'DeletionBlocked' });
  await east.createVm('meanwhile');
  await east.whenStatus('meanwhile', { phase: 'Running', placement: { cluster: 'east' } });
  await east.whenStatus('team/kept', { phase: 'Unknown' });
  west.stack.process('kube-apiserver').resume();
  await east.whenStatus('team/kept', { phase: 'Running', bootCount: 2, power: { restart: { result: 'Completed' } } });
  await east.whenGone('deleted');
  expect([await podUids(west, 'kept'), await podUids(east, 'kept')]).toEqual([before, []]);
});

test('a ComputeCluster that now refers to another cluster does not get a copy of the VM', async () => {
  await applyCluster('west');
  await east.whenStatus('team/kept', { phase: 'Unknown', reason: 'ClusterNotFound' });
  await useKubeconfig('valid');
  await east.whenStatus('team/kept', { phase: 'Running', bootCount: 2 });
  expect(await podUids(east, 'kept')).toEqual([]);
});

test('the controller exits cleanly while connected to a member', async () => {
  const controller = await eventually('a controller runs', () => east.controllers.find(({ isRunning }) => isRunning));
  expect(await controller.stop()).toEqual({ code: 0, signal: null });
});
