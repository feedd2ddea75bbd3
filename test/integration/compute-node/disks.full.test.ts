/** Changes that cannot be applied, and what protects disks, with simulated agents. test/e2e/vm runs real guests. */

import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import * as names from '../../../core/compute-node/names.ts';
import { eventually } from '../../support/eventually.ts';
import { UNTIL_HUNG } from '../../support/hang-limit.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2 });
});
afterAll(() => plane?.stop());

const RUNNING = { phase: 'Running' };

const whenEqual = (read: () => Promise<unknown>, expected: unknown) =>
  vi.waitFor(async () => expect(await read()).toEqual(expected), UNTIL_HUNG);

const having = (type: string, reason: string, text = '') => ({
  conditions: expect.arrayContaining([
    expect.objectContaining({ type, reason, message: expect.stringContaining(text) }),
  ]),
});
const lacking = (type: string) => ({ conditions: expect.not.arrayContaining([expect.objectContaining({ type })]) });
const failed = (reason: string, text: string) => ({ phase: 'Failed', reason, message: expect.stringContaining(text) });
const podUid = async (name: string) => (await plane.vmPods(name))[0]?.metadata.uid;
const createNamespace = (name: string) => plane.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });

function createVolume(storageClassName: string, fields: object = {}) {
  const spec = { storageClassName, capacity: { storage: '2Gi' }, accessModes: ['ReadWriteOnce'], ...fields };
  const metadata = { name: storageClassName };
  return plane.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata,
    spec: { ...spec, hostPath: { path: '/unused' } },
  });
}

async function createClaim(name: string, { node = '', namespace = 'default', volumeMode = 'Filesystem' } = {}) {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
  const nodeAffinity = node ? { required: { nodeSelectorTerms: [{ matchExpressions }] } } : undefined;
  await createVolume(name, { nodeAffinity, volumeMode });
  const resources = { requests: { storage: '2Gi' } };
  const spec = { storageClassName: name, volumeMode, accessModes: ['ReadWriteOnce'], resources };
  await plane.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { namespace, name }, spec });
  await plane.kubectl('wait', `pvc/${name}`, '-n', namespace, '--for=jsonpath={.status.phase}=Bound', '--timeout=10m');
}

/** The VM has a claim of 2Gi that Holdfast created. */
async function createVmOnClaim(name: string, spec: object = {}) {
  const storageClassName = name.replace('/', '-');
  await createVolume(storageClassName);
  await plane.createVm(name, { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName }, ...spec });
  return plane.whenStatus(name, RUNNING);
}

describe.concurrent('resizing', () => {
  test('a size that does not fit leaves the VM as it is, also at a restart', async () => {
    await plane.createVm('huge');
    const { placement } = await plane.whenStatus('huge', RUNNING);
    const uid = await podUid('huge');
    await plane.patchVm('huge', { resources: { vcpus: 200 } });
    await plane.whenStatus('huge', having('ChangeBlocked', 'NoCapacity', 'spec.resources.vcpus'));
    await plane.whenEvent('huge', 'ChangeBlocked');
    await plane.workflow('huge').signal('restart');
    await plane.whenStatus('huge', { ...RUNNING, bootCount: 2, placement });
    expect(await podUid('huge')).toBe(uid);
    await plane.patchVm('huge', { resources: { vcpus: 1 } });
    await plane.whenStatus('huge', lacking('ChangeBlocked'));
  });

  test.for(['Reattach', 'Manual'])('with recoveryPolicy %s, a change and a start apply together', async (policy) => {
    const name = policy.toLowerCase();
    await plane.createVm(name, { recoveryPolicy: policy });
    await plane.whenStatus(name, RUNNING);
    await plane.patchVm(name, { powerState: 'Stopped', resources: { memoryMiB: 200 } });
    await plane.whenStatus(name, { phase: 'Stopped' });
    await plane.patchVm(name, { powerState: 'Running', resources: { memoryMiB: 300 } });
    const placement = { machine: { memoryMiB: 300 } };
    await plane.whenStatus(name, { ...RUNNING, bootCount: 2, placement, ...lacking('RestartRequired') });
  });

  test('a size that a LimitRange refuses is taken back, and the VM starts as it was', async () => {
    await createNamespace('limited');
    const spec = { limits: [{ type: 'Container', max: { memory: '1Gi' } }] };
    await plane.apply({ apiVersion: 'v1', kind: 'LimitRange', metadata: { namespace: 'limited', name: 'max' }, spec });
    await plane.createVm('limited/refused');
    const { placement } = await plane.whenStatus('limited/refused', RUNNING);
    await plane.patchVm('limited/refused', { resources: { memoryMiB: 2048 }, restart: { id: 'a' } });
    const blocked = having('ChangeBlocked', 'PodRefused', 'spec.resources');
    await plane.whenStatus('limited/refused', { ...RUNNING, bootCount: 2, placement, ...blocked });
  });

  test('a disk grows only after its claim has', async () => {
    const { podName = '' } = await createVmOnClaim('growing');
    const growToGiB = async () =>
      JSON.parse((await plane.get('pod', podName)).metadata.annotations[names.DEFINITION_ANNOTATION]).growToGiB;
    await plane.patchVm('growing', { root: { sizeGiB: 10 } });
    await plane.whenStatus('growing', {
      ...RUNNING,
      ...having('DiskResizePending', 'ClaimNotExpanded', 'spec.root.sizeGiB'),
    });
    const storageClass = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 'growing' } };
    await plane.apply({ ...storageClass, provisioner: 'example.com/none', allowVolumeExpansion: true });
    const request = async () => (await plane.get('pvc', podName)).spec.resources.requests.storage;
    await whenEqual(request, '11Gi');
    expect(await growToGiB()).toBeUndefined();
    await plane.kubectl(
      'patch',
      'pvc',
      podName,
      '--subresource=status',
      '-p',
      '{"status":{"capacity":{"storage":"11Gi"}}}',
    );
    await whenEqual(growToGiB, 10);
  });
});

describe.concurrent('existing disks', () => {
  test('of five VMs that name one claim, one gets it, on the node of its volume', async () => {
    await createClaim('contested', { node: 'node-2' });
    const vms = ['a', 'b', 'c', 'd', 'e'].map((suffix) => `contested-${suffix}`);
    const dataDisks = [{ name: 'data', claimName: 'contested' }];
    await Promise.all(
      vms.map((name, index) => plane.createVm(name, index % 2 ? { dataDisks } : { root: { claimName: 'contested' } })),
    );
    const outcomes = async () =>
      (await Promise.all(vms.map(plane.findVm)))
        .map((vm) => vm?.status?.reason ?? `${vm?.status?.phase} ${vm?.status?.placement?.node}`)
        .sort();
    await whenEqual(outcomes, [...Array(4).fill('DiskInUse'), 'Running node-2']);
  });

  test('a claim of another namespace, a missing one and a block volume are refused, and nothing is created', async () => {
    await createNamespace('other');
    await Promise.all([createClaim('foreign', { namespace: 'other' }), createClaim('block', { volumeMode: 'Block' })]);
    for (const [name, spec, expected] of [
      ['foreign', { root: { disk: 'foreign' } }, failed('DiskNotFound', 'spec.root.disk')],
      ['missing', { root: { claimName: 'missing' } }, failed('DiskNotFound', 'spec.root.claimName')],
      ['block', { root: { claimName: 'block' } }, failed('InvalidClaim', 'spec.root.claimName')],
    ] as const) {
      await plane.createVm(name, spec);
      expect((await plane.whenStatus(name, expected)).placement).toBeUndefined();
      expect(await plane.vmPods(name)).toEqual([]);
    }
  });

  test('a VM that was given a new disk says that its name has a kept one, until that is deleted', async () => {
    const { podName = '' } = await createVmOnClaim('retained', { deletionPolicy: 'Retain' });
    await plane.deleteVms('retained');
    await plane.createVm('retained', { image: { containerDisk: 'example/other:1' } });
    await plane.whenStatus('retained', failed('DiskChoiceNeeded', podName));
    await plane.kubectl('annotate', 'computenode', 'retained', 'compute.holdfast.dev/root-disk=new');
    await plane.whenStatus('retained', { ...RUNNING, ...having('RetainedDiskExists', 'DiskNotUsed', podName) });
    await plane.kubectl('delete', 'pvc', podName);
    await plane.whenStatus('retained', lacking('RetainedDiskExists'));
  });

  test('a VM names the pod of an abandoned one, and does not get its disk', async () => {
    const { podName = '' } = await createVmOnClaim('abandoned');
    await plane.kubectl('annotate', 'computenode/abandoned', `${names.ABANDON_ANNOTATION}=true`);
    await plane.deleteVms('abandoned');
    await plane.createVm('abandoned', { deletionPolicy: 'Delete' });
    await plane.createVm('heir', { root: { disk: podName } });
    await plane.whenStatus('abandoned', having('DuplicatePod', 'OrphanedPod', podName));
    expect(await plane.whenEvent('abandoned', 'DuplicatePod')).toMatchObject({ type: 'Warning' });
    await plane.whenStatus('heir', failed('DiskInUse', `pod ${podName}`));
    await plane.kubectl('delete', 'pod', podName);
    await plane.whenStatus('abandoned', lacking('DuplicatePod'));
    await plane.whenStatus('heir', RUNNING);
  });
});

describe.concurrent('data disks', () => {
  const onClaim = (claimName: string) => ({ dataDisks: [{ name: 'data', claimName }] });

  test('a claim without a volume is named, and a VM that is given it starts without it', async () => {
    const spec = { storageClassName: '', accessModes: ['ReadWriteMany'], resources: { requests: { storage: '2Gi' } } };
    await plane.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'unbound' }, spec });
    await plane.createVm('given');
    await plane.whenStatus('given', RUNNING);
    await plane.patchVm('given', { ...onClaim('unbound'), restart: { id: 'a' } });
    const text = 'PersistentVolumeClaim unbound has no volume';
    await plane.whenStatus('given', { reason: 'Unschedulable', message: expect.stringContaining(text) });
    await plane.whenStatus('given', { ...RUNNING, bootCount: 2, ...having('ChangeBlocked', 'PodRefused', text) });
  });

  test('a VM whose claim is gone says so, and runs again once the spec leaves the disk out', async () => {
    await createClaim('vanishing');
    await plane.createVm('bereft', onClaim('vanishing'));
    const { podName = '' } = await plane.whenStatus('bereft', RUNNING);
    await plane.controllers[0]!.freeze();
    try {
      await plane.kubectl('label', 'pvc', 'vanishing', `${names.USED_BY_LABEL}-`);
      await plane.kubectl('delete', `pod/${podName}`, 'pvc/vanishing');
    } finally {
      await plane.controllers[0]!.thaw();
    }
    const message = expect.stringMatching(/^spec.dataDisks\[data\]: .*vanishing is gone.* remove the disk/);
    await plane.whenStatus('bereft', { phase: 'Lost', reason: 'DiskMissing', message });
    await plane.patchVm('bereft', { dataDisks: null });
    await plane.whenStatus('bereft', RUNNING);
  });
});

describe.concurrent('protection', () => {
  test('a claim cannot be deleted, except with its VM or its namespace', async () => {
    await createNamespace('doomed');
    await Promise.all([
      createVmOnClaim('doomed/first', { deletionPolicy: 'Delete' }),
      createVmOnClaim('doomed/second', { deletionPolicy: 'Retain' }),
    ]);
    await expect(plane.kubectl('delete', 'pvc', '--all', '-n', 'doomed', '--wait=false')).rejects.toThrow(
      'disk of a VM',
    );
    const claims = async () => (await plane.get('pvc', '-n', 'doomed')).items.length;
    await plane.deleteVms('doomed/first');
    await whenEqual(claims, 1);
    // An abandoned VM leaves its claim marked.
    await plane.kubectl('annotate', 'computenode/second', '-n', 'doomed', `${names.ABANDON_ANNOTATION}=true`);
    await plane.kubectl('delete', 'namespace', 'doomed', '--wait=false');
    await whenEqual(claims, 0);
  });

  test('a claim that is being deleted all the same is reported, and its pod is not replaced', async () => {
    const { podName = '' } = await createVmOnClaim('risky');
    const uid = await podUid('risky');
    const forceDeletion = async () => {
      await plane.kubectl('label', 'pvc', podName, `${names.USED_BY_LABEL}-`);
      return plane.kubectl('delete', 'pvc', podName, '--wait=false');
    };
    await plane.controllers[0]!.freeze();
    await forceDeletion().finally(() => plane.controllers[0]!.thaw());
    await plane.whenEvent('risky', 'DiskAtRisk');
    await plane.patchVm('risky', { powerState: 'Stopped', resources: { memoryMiB: 256 } });
    await plane.whenStatus('risky', { phase: 'Stopped', ...having('DiskAtRisk', 'ClaimTerminating', podName) });
    expect((await plane.vmPods('risky'))[0]?.metadata).toMatchObject({
      uid,
      labels: { [names.PROTECTED_LABEL]: 'true' },
    });
  });

  test('a deleted or edited budget is restored', async () => {
    await plane.createVm('budget');
    const { podName: name = '' } = await plane.whenStatus('budget', RUNNING);
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    const path = `/api/v1/namespaces/default/pods/${name}/eviction?dryRun=All`;
    const edit = '{"spec":{"minAvailable":null,"maxUnavailable":1}}';
    for (const damage of [['delete'], ['patch', '--type=merge', '-p', edit]]) {
      await plane.kubectl(...damage, `pdb/${name}`);
      await eventually('the budget is back', async () => (await plane.get('pdb', name)).spec.minAvailable === 1);
      expect((await plane.stack.api('POST', path, eviction)).status).toBe(429);
    }
  });
});
