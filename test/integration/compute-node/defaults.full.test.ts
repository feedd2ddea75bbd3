/** A VM without settings, and the first VM of a namespace, with simulated agents. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DEFINITION_ANNOTATION, NEW_DISK_ONCE, ROOT_DISK_ANNOTATION } from '../../../core/compute-node/names.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { DEFAULT_CLASS_ANNOTATION } from '../../../tools/devstack/real-nodes/volumes.ts';
import { MINIMAL } from '../../support/fixtures/compute-nodes.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';
import { addBackup, createRepository } from './restore-fixture.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane();
});
afterAll(() => plane?.stop());

const RUNNING = { phase: 'Running' };
const CLAIM = 'PersistentVolumeClaim';
const saying = (text: string | RegExp) => ({ message: expect.stringMatching(text) });

const manifestOf = (namespace: string, name: string, spec: object = {}) => ({
  apiVersion: COMPUTE_API_VERSION,
  kind: 'ComputeNode',
  metadata: { namespace, name },
  spec: { ...MINIMAL, ...spec },
});
const applyVm = (...args: Parameters<typeof manifestOf>) => plane.apply(manifestOf(...args));

/** With a manifest that has no settings. */
async function replaceVm(name: string) {
  const file = join(plane.stack.dir, `${name}.json`);
  writeFileSync(file, JSON.stringify(manifestOf('default', name)));
  await plane.kubectl('replace', '-f', file);
}

test('a default StorageClass gives new VMs a claim, and a replaced manifest changes no existing VM', async () => {
  await applyVm('default', 'early');
  await applyVm('default', 'old', { root: { storage: 'NodeLocal' }, network: { mode: 'Nat' } });
  const early = await plane.whenStatus('early', { ...RUNNING, rootStorage: 'NodeLocal' });
  const old = await plane.whenStatus('old', RUNNING);
  await plane.controllers[0]!.kill();
  // 0.9 stored its defaults in the spec, and nothing in the status.
  const status = JSON.stringify({ status: { rootStorage: null } });
  await plane.kubectl('patch', 'computenode/old', '--subresource=status', '--type=merge', `--patch=${status}`);
  await plane.apply({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'standard', annotations: { [DEFAULT_CLASS_ANNOTATION]: 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const volume = { storageClassName: 'standard', capacity: { storage: '10Gi' }, accessModes: ['ReadWriteOnce'] };
  const spec = { ...volume, hostPath: { path: '/unused' } };
  await plane.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'only' }, spec });
  await Promise.all(['early', 'old'].map(replaceVm));
  await plane.startController();

  await applyVm('default', 'new');
  await plane.whenStatus('new', { ...RUNNING, rootStorage: CLAIM, placement: { machine: { networkMode: 'Nat' } } });
  const conditions = expect.not.arrayContaining([expect.objectContaining({ type: 'RestartRequired', status: 'True' })]);
  for (const [name, { placement, podName }] of Object.entries({ early, old }))
    await plane.whenStatus(name, { ...RUNNING, placement, podName, bootCount: 1, conditions });
  expect(await plane.holdfast('get', 'vm/old')).toMatch(/Disk: +NodeLocal.*Network: +Nat/s);
  expect(await plane.kubectl('get', 'pvc', '-o=name')).toMatch(/^\S+\/vm-new-\w+\n?$/);
});

test('the claim that a controller of 0.9 gave a VM without a storage is found, and its directory lets the disk grow', async () => {
  const { podName = '' } = await plane.whenStatus('new', RUNNING);
  const status = JSON.stringify({ status: { rootStorage: null } });
  await plane.kubectl('patch', 'computenode/new', '--subresource=status', '--type=merge', `--patch=${status}`);
  await plane.patchVm('new', { root: { sizeGiB: 40 } });
  await plane.whenStatus('new', { ...RUNNING, rootStorage: CLAIM, podName });
  const readDefinition = async () =>
    JSON.parse((await plane.get('pod', podName)).metadata.annotations[DEFINITION_ANNOTATION]);
  await expect.poll(readDefinition).toMatchObject({ growToGiB: 40 });
});

test('a VM that is created again keeps its mode, and asks before it ignores another storage', async () => {
  await plane.patchVm('new', { network: { mode: 'Bridge' }, restart: { id: 'a' } });
  const { podName: claimName } = await plane.whenStatus('new', {
    ...RUNNING,
    placement: { machine: { networkMode: 'Bridge' } },
  });
  await expect.poll(() => plane.kubectl('get', 'pvc', '-o=yaml')).not.toContain('Nat');
  await plane.deleteVms('new');
  await applyVm('default', 'new', { root: { storage: 'NodeLocal' } });
  await plane.whenStatus('new', { reason: 'DiskChoiceNeeded', ...saying('unlike spec.root') });
  await replaceVm('new');
  await plane.whenStatus('new', { ...RUNNING, placement: { claimName, machine: { networkMode: 'Bridge' } } });
});

test('a VM from a backup asks before it passes over a kept disk, and restores nothing onto that', async () => {
  const { claimName } = (await plane.whenStatus('new', RUNNING)).placement!;
  const choose = (choice: string | undefined) => ({
    namespace: 'default',
    name: 'new',
    annotations: { [ROOT_DISK_ANNOTATION]: choice },
  });
  const manifest = manifestOf('default', 'new', { image: { backup: 'db-1' } });
  await Promise.all([plane.deleteVms('new'), createRepository(plane)]);
  await addBackup(plane, 1, []);
  await plane.apply({ ...manifest, metadata: choose(NEW_DISK_ONCE) });
  await plane.whenStatus('new', { placement: { state: 'Reserved' }, restore: { backup: 'db-1' } });
  const { annotations } = (await plane.get('computenode', 'new')).metadata;
  await plane.deleteVms('new');
  await plane.apply({ ...manifest, metadata: choose(annotations[ROOT_DISK_ANNOTATION]) });
  await plane.whenStatus('new', { reason: 'DiskChoiceNeeded', restore: { backup: 'db-1' } });
  await plane.apply({ ...manifest, metadata: choose(claimName) });
  expect(await plane.whenStatus('new', { placement: { claimName, state: 'Bound' } })).not.toHaveProperty('restore');
});

test('a VM whose claim gets no volume, or is refused, names the way out and takes it', async () => {
  await plane.kubectl('create', 'namespace', 'tight');
  await plane.kubectl('create', 'quota', 'claims', '-n=tight', '--hard=persistentvolumeclaims=0');
  await Promise.all([applyVm('default', 'unbound'), applyVm('tight', 'refused')]);
  await plane.whenStatus('unbound', saying(/has no volume yet.*spec.root.storage: NodeLocal/));
  await plane.whenStatus('tight/refused', saying(/spec.root.storage: NodeLocal.*quota/));
  for (const name of ['unbound', 'tight/refused']) {
    await plane.patchVm(name, { root: { storage: 'NodeLocal' } });
    await plane.whenStatus(name, { ...RUNNING, rootStorage: 'NodeLocal' });
  }
  await expect.poll(() => plane.kubectl('get', 'pvc', '-o=name')).not.toContain('unbound');
});

test("a namespace's first VM waits, and names the workloads that could not start again", async () => {
  const namespace = 'team';
  const plain = { name: 'main', image: 'example/app:1' };
  const privileged = { ...plain, securityContext: { capabilities: { add: ['NET_ADMIN'] } } };
  const workload = (kind: string, name: string, replicas: number, container: object, fields: object = {}) => ({
    apiVersion: 'apps/v1',
    kind,
    metadata: { namespace, name },
    spec: {
      replicas,
      selector: { matchLabels: { name } },
      template: { metadata: { labels: { name } }, spec: { containers: [container] } },
      ...fields,
    },
  });
  const pod = (name: string) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace, name },
    spec: { containers: [privileged] },
  });
  await plane.kubectl('create', 'namespace', namespace);
  await expect.poll(() => plane.kubectl('get', 'serviceaccounts', '-n', namespace)).toContain('default');
  const claim = {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  };
  const mounting = { ...privileged, volumeMounts: [{ name: 'data', mountPath: '/data' }] };
  const jobTemplate = { spec: { template: { spec: { restartPolicy: 'Never', containers: [privileged] } } } };
  const items = [
    workload('Deployment', 'vpn', 1, privileged),
    workload('Deployment', 'web', 1, plain),
    workload('StatefulSet', 'idle', 0, mounting, { serviceName: 'idle', volumeClaimTemplates: [claim] }),
    {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      metadata: { namespace, name: 'nightly' },
      spec: { schedule: '@yearly', jobTemplate },
    },
    pod('bare'),
  ];
  await plane.apply({ apiVersion: 'v1', kind: 'List', items });
  await applyVm(namespace, 'trial', { root: { storage: 'NodeLocal' } });
  await plane.whenStatus('team/trial', {
    reason: 'WouldBlockPods',
    ...saying(
      /pods of CronJob nightly, Deployment vpn, Pod bare, StatefulSet idle could not.*allow-privileged-pods=true/,
    ),
    conditions: expect.arrayContaining([expect.objectContaining({ type: 'NeedsAttention', status: 'True' })]),
  });
  await plane.apply(pod('still-admitted'));

  await plane.kubectl('label', 'namespace', namespace, 'holdfast.dev/allow-privileged-pods=true');
  await plane.whenStatus('team/trial', RUNNING);
  await plane.kubectl('label', 'namespace', namespace, 'holdfast.dev/allow-privileged-pods-');
  const tryPod = () => plane.stack.api('POST', `/api/v1/namespaces/${namespace}/pods?dryRun=All`, pod('denied'));
  await expect.poll(tryPod).toMatchObject({ body: saying(/has had a VM.*allow-privileged-pods=true/) });
});
