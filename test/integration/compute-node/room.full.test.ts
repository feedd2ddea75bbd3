/** Drains that lack room: in the project's quota, or on the other nodes. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { DEFINITION_ANNOTATION, NAME_LABEL } from '../../../core/compute-node/names.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodes, nodes, resourceQuotas } from '../../../kubernetes/resource-types.ts';
import { writeControllerKubeconfig } from '../../../tools/devstack/operator.ts';
import { eventually } from '../../support/eventually.ts';
import { IMAGE } from '../install/render-chart.ts';
import { IMAGE_VALUES } from '../vm-install/settings.ts';
import { type ControlPlane, startControlPlane, type VmCluster } from './fixture.ts';

let plane: ControlPlane;

/** The controller has only the chart's roles, and is held to its policies. */
async function install(cluster: VmCluster) {
  await cluster.kubectl('create', 'namespace', 'holdfast-system');
  const values = { image: IMAGE, vm: { enabled: true, ...IMAGE_VALUES } };
  const text = await cluster.helm(['template', 'holdfast', 'deploy/chart', '--namespace=holdfast-system'], values);
  const objects = parseAllDocuments(text).map((document) => document.toJS());
  const items = objects.filter((each) => /^(Custom|ServiceAccount|ValidatingAdm)|Role/.test(each?.kind));
  await cluster.apply({ apiVersion: 'v1', kind: 'List', items });
  await cluster.kubectl('wait', '--for=condition=Established', 'crd', '--all');
  return { KUBECONFIG: await writeControllerKubeconfig(cluster.stack) };
}

beforeAll(async () => {
  plane = await startControlPlane({ nodes: 3, flags: ['--register-search-attributes'], prepare: install });
});
afterAll(() => plane?.stop());

afterEach(async () => {
  await plane.kubectl('delete', 'quota', '--all');
  await plane.deleteVms(...(await plane.client.list(computeNodes)).items.map(({ metadata }) => metadata.name));
  await plane.kubectl('uncordon', 'node-1', 'node-2', 'node-3');
});

const QUOTA = { namespace: 'default', name: 'project' };
const saying = (text: string) => ({ message: expect.stringContaining(text) });
const readQuota = () => plane.client.get(resourceQuotas, QUOTA);
const drain = (node: string) =>
  plane.kubectl('drain', node, '--force', '--delete-emptydir-data', `--pod-selector=${NAME_LABEL}`);
const setMemory = (name: string, memory: string) =>
  plane.client.patch(nodes, { name }, mergePatch({}, { status: { allocatable: { memory } } }), {
    subresource: 'status',
  });
const guestMemoryOf = async (name: string) =>
  (await plane.vmPods(name)).map(({ metadata }) => JSON.parse(metadata.annotations![DEFINITION_ANNOTATION]!).memoryMiB);

/** Boots it on node-1, and leaves it free to move. */
async function createVm(name: string, powerState: string, spec: object = {}) {
  await plane.createVm(name, { ...spec, placement: { nodeName: 'node-1' } });
  await plane.whenStatus(name, { phase: 'Running' });
  await plane.patchVm(name, { placement: null, powerState });
  await plane.whenStatus(name, { phase: powerState });
}

/** A quota with room for nothing more of these. Returns its spec. */
async function fillQuota(...resources: string[]) {
  const hard = Object.fromEntries(resources.map((name) => [name, '1T']));
  await plane.apply({ apiVersion: 'v1', kind: 'ResourceQuota', metadata: QUOTA, spec: { hard } });
  const { status } = await eventually('the quota is counted', readQuota, {
    until: (quota) => Object.keys(quota.status?.used ?? {}).length === resources.length,
  });
  const { spec } = await plane.client.patch(resourceQuotas, QUOTA, mergePatch({}, { spec: { hard: status?.used } }));
  await eventually('the quota is full', readQuota, { until: (quota) => quota.status?.hard?.pods !== '1T' });
  return spec;
}

test('a full quota stops neither a running nor a stopped VM, is not changed, and lets no VM grow', async () => {
  for (const name of ['a', 'b']) {
    const spec = { storageClassName: 'local', capacity: { storage: '2Gi' }, accessModes: ['ReadWriteOnce'] };
    const volume = { metadata: { name }, spec: { ...spec, hostPath: { path: '/unused' } } };
    await plane.apply({ apiVersion: 'v1', kind: 'PersistentVolume', ...volume });
  }
  const root = { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'local' };
  await Promise.all([
    createVm('on', 'Running', { network: { mode: 'Nat' } }),
    createVm('off', 'Stopped', { root }),
    createVm('grows', 'Running', { network: { mode: 'Bridge' }, migration: { onCordon: 'LiveOrRestart' } }),
  ]);
  const [before] = await guestMemoryOf('grows');
  await plane.patchVm('grows', { resources: { memoryMiB: 4096 } });
  const spec = await fillQuota(
    ...['pods', 'requests.memory', 'limits.memory', 'cpu', 'limits.cpu', 'secrets', 'persistentvolumeclaims'],
    ...['requests.storage', 'local.storageclass.storage.k8s.io/requests.storage', 'count/poddisruptionbudgets.policy'],
    ...['count/serviceaccounts', 'count/rolebindings.rbac.authorization.k8s.io'],
  );
  const drained = drain('node-1');
  expect(await plane.whenEvent('grows', 'DrainBlocked')).toMatchObject(saying('exceeded quota'));
  await drained;
  for (const name of ['on', 'off', 'grows']) await plane.whenStatus(name, { migration: { phase: 'Completed' } });
  expect(await guestMemoryOf('grows')).toEqual([before]);
  expect(await plane.whenEvent('off', 'QuotaLent')).toMatchObject(saying('ResourceQuota project'));
  expect(await readQuota()).toMatchObject({ spec, status: spec });
});

test('the controller can only move a limit, and Kubernetes ends a loan that is left open', async () => {
  await plane.kubectl('run', 'other', '--image=unused');
  const spec = await fillQuota('pods');
  const body = (status: object) => mergePatch({}, { status });
  const controller = createKubernetesClient({ kubeconfigPath: await writeControllerKubeconfig(plane.stack) });
  const patch = (status: object) => controller.patch(resourceQuotas, QUOTA, body(status), { subresource: 'status' });
  await expect(patch({ used: { pods: '0' } })).rejects.toThrow('only its own keys');
  await expect(patch({ hard: null })).rejects.toThrow('only its own keys');
  await patch({ hard: { pods: '9' } }).finally(() => controller.close());
  await plane.kubectl('delete', 'pod', 'other', '--force');
  await eventually('the limit is back', readQuota, { until: ({ status }) => status?.hard?.pods === spec?.hard?.pods });
});

test('the doctor foretells a drain, which then goes that way', async () => {
  const resources = { vcpus: 1, memoryMiB: 2048 };
  await Promise.all([
    createVm('db', 'Running', { resources, network: { mode: 'Nat' } }),
    createVm('legacy', 'Running', { network: { mode: 'Bridge' }, migration: { onCordon: 'LiveOrRestart' } }),
    createVm('old', 'Stopped', { resources }),
  ]);
  await plane.kubectl('cordon', 'node-3');
  await setMemory('node-2', '4Gi');
  await fillQuota('pods');
  const text = await plane.holdfast('doctor', '--node=node-1');
  expect(text).toMatch(/ok +vms +computenode.db -n default migrates live to node node-2/);
  expect(text).toMatch(/warning +vms +computenode.legacy -n default moves to node node-2 with a reboot/);
  expect(text).toMatch(/computenode.old -n default moves to node node-2/);
  await expect(plane.holdfast('doctor', '--node=node-9')).rejects.toThrow('there is no node node-9');

  await plane.kubectl('label', 'namespace', 'default', 'pod-security.kubernetes.io/enforce=restricted');
  const { code, stdout } = await plane.tryHoldfast('doctor', '--node=node-1', '-ojson');
  await plane.kubectl('label', 'namespace', 'default', 'pod-security.kubernetes.io/enforce-');
  expect([code, JSON.parse(stdout).problems]).toEqual([1, 3]);
  expect(stdout).toContain('violates PodSecurity');

  await drain('node-1');
  await plane.whenStatus('db', { placement: { node: 'node-2' }, migration: { mode: 'Live' } });
  await plane.whenStatus('legacy', { placement: { node: 'node-2' }, migration: { mode: 'Restart' } });
  await plane.whenStatus('old', { placement: { node: 'node-2', isDiskOnly: true } });
  await setMemory('node-2', '64Gi');
});

test('a stopped VM leaves without its memory, and starts only with all of it', async () => {
  await createVm('archive', 'Stopped', { resources: { vcpus: 2, memoryMiB: 4096 } });
  await Promise.all(['node-2', 'node-3'].map((name) => setMemory(name, '2Gi')));
  await fillQuota('pods', 'requests.memory');
  await drain('node-1');
  const moved = { phase: 'Stopped', placement: { isDiskOnly: true }, migration: { phase: 'Completed' } };
  await plane.whenStatus('archive', moved);

  await plane.patchVm('archive', { powerState: 'Running' });
  await plane.whenStatus('archive', {
    reason: 'WaitingForRoom',
    message: expect.stringMatching(/insufficient memory.*No node can take/),
    bootCount: 1,
  });
  await plane.kubectl('uncordon', 'node-1');
  const migration = { cause: 'Start', phase: 'Completed' };
  await plane.whenStatus('archive', { phase: 'Running', placement: { node: 'node-1' }, migration });
  expect(await guestMemoryOf('archive')).toEqual([4096]);

  await plane.patchVm('archive', { powerState: 'Stopped' });
  await plane.whenStatus('archive', { phase: 'Stopped' });
  await drain('node-1');
  const { placement } = await plane.whenStatus('archive', moved);
  await setMemory(placement!.node, '64Gi');
  await plane.patchVm('archive', { powerState: 'Running' });
  await plane.whenStatus('archive', { phase: 'Running', placement: { node: placement?.node } });
  expect(await guestMemoryOf('archive')).toEqual([4096]);
  await Promise.all(['node-2', 'node-3'].map((name) => setMemory(name, '64Gi')));
});
