/** The policies that refuse a deletion or warn of it, on a real API server without a controller. The tests depend on their order. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  DELETE_PROTECTION_LABEL,
  RECLAIM_POLICY_ANNOTATION,
  SYSTEM_NAMESPACE,
  USED_BY_LABEL,
  VOLUME_RECORD_ANNOTATION,
} from '../../../core/compute-node/names.ts';
import { vmControllerObjects } from '../../../deploy/manifests/vm-rbac.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { IMAGE_FLAGS } from './settings.ts';

let stack: Devstack;
let cluster: Commands;
beforeAll(async () => {
  stack = await startDevstack({ components: ['kube-controller-manager'] });
  cluster = commandsFor(stack.env);
});
afterAll(() => stack?.stop());

const ON_CLAIM = { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 } };
const RETAIN = { deletionPolicy: 'Retain' };
const DELETE = { deletionPolicy: 'Delete' };
const PLACEMENT = {
  cluster: 'local',
  clusterUid: 'c',
  node: 'node-1',
  cpuMillis: 250,
  memoryMiB: 386,
  instanceId: 'i',
  state: 'Bound',
  placedAt: '2026-01-01T00:00:00Z',
};

const vmsOf = (namespace: string) => `/apis/compute.holdfast.dev/v1alpha1/namespaces/${namespace}/computenodes`;
/** All that kubectl prints, whether or not it succeeds. */
const tryDelete = (args: string) => cluster.exec('sh', ['-c', `kubectl delete ${args} --wait=false 2>&1 || true`]);
const dryRun = (args: string) => tryDelete(`${args} --dry-run=server`);
const mark = (namespace: string, name: string, suffix: string) =>
  cluster.kubectl('label', '--overwrite', 'computenode', name, '-n', namespace, DELETE_PROTECTION_LABEL + suffix);

async function createVm(namespace: string, name: string, spec: object = {}, bootCount = 1): Promise<void> {
  await stack.api('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  const vm = { ...computeNode(name, spec), metadata: { namespace, name } };
  expect((await stack.api('POST', vmsOf(namespace), vm)).status).toBe(201);
  const status = { placement: { ...PLACEMENT, owner: `${namespace}/${name}` }, bootCount };
  const path = `${vmsOf(namespace)}/${name}/status`;
  expect((await stack.api('PATCH', path, { status }, 'application/merge-patch+json')).status).toBe(200);
}

/** The VMs that the warnings name. */
const warnedOf = async (args: string): Promise<string[]> =>
  [...(await dryRun(args)).matchAll(/^Warning: .*?(?:ComputeNode (\S+)|$)/gm)]
    .map(([line, name]) => name ?? line)
    .sort();

test('without the ComputeNode CRD, a namespace can be deleted', async () => {
  const metadata = { name: 'probe', labels: { [USED_BY_LABEL]: 'i' } };
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec };
  await cluster.apply({ apiVersion: 'v1', kind: 'List', items: [...vmControllerObjects(), claim] });
  // The policy for claims is applied last, so the others are in force once it is.
  await expect.poll(() => dryRun('pvc probe')).toContain('the disk of a VM');
  await cluster.kubectl('create', 'namespace', 'early');
  expect(await tryDelete('namespace early')).toBe('namespace "early" deleted\n');
});

test('a marked VM and its namespace cannot be deleted, but others can', async () => {
  await cluster.holdfast('install', '--no-temporal', '--vms', ...IMAGE_FLAGS);
  await createVm('team', 'db');
  await createVm('team', 'kept', { ...ON_CLAIM, ...RETAIN });
  await createVm('other', 'db', RETAIN);
  await mark('team', 'db', '=true');
  const refusal = `ComputeNode db is protected against deletion, and so is its namespace. To allow it, run: kubectl label computenode db --namespace team ${DELETE_PROTECTION_LABEL}-`;
  await expect.poll(() => dryRun('namespace team')).toContain(refusal);
  expect(await tryDelete('namespace team')).toContain(refusal);
  expect(await tryDelete('computenode db -n team')).toContain(refusal);
  expect(await warnedOf('computenode db -n team')).toEqual([]);
  expect(await tryDelete('computenode kept -n team')).toContain('deleted');
  expect((await stack.api('DELETE', vmsOf('team'))).status).toBe(403);
  expect((await cluster.get('computenodes', '-n', 'team')).items).toMatchObject([{ metadata: { name: 'db' } }]);

  expect(await tryDelete('namespace other')).toBe('namespace "other" deleted\n');
  await expect.poll(async () => (await stack.api('GET', `${vmsOf('other')}/db`)).status).toBe(404);
});

test('every value but false protects, and the command in the refusal ends the protection', async () => {
  await mark('team', 'db', '=yes');
  expect(await dryRun('computenode db -n team')).toContain('is protected');
  await mark('team', 'db', '=false');
  expect(await dryRun('computenode db -n team')).not.toContain('is protected');
  await mark('team', 'db', '=true');
  const [, command = ''] = (await dryRun('computenode db -n team')).split('run: kubectl ');
  await cluster.kubectl(...command.trim().split(' '));
  await expect.poll(() => dryRun('namespace team')).toContain('namespace "team" deleted');
  expect((await stack.api('DELETE', vmsOf('team'))).status).toBe(200);
});

test('only the deletion of a namespace warns, of exactly the claims that it erases', async () => {
  await createVm('disks', 'claim', { ...ON_CLAIM, ...DELETE });
  await createVm('disks', 'claim-retained', { ...ON_CLAIM, ...RETAIN });
  await createVm('disks', 'claim-unbooted', ON_CLAIM, 0);
  await createVm('disks', 'local', DELETE);
  await createVm('disks', 'local-retained', RETAIN);
  await createVm('disks', 'reused', { root: { disk: '1906ddae-537c-489d-b68a-126968f4787b' } });
  await createVm('disks', 'own-claim', { root: { claimName: 'own' } });
  await createVm('disks', 'data', { ...RETAIN, dataDisks: [{ name: 'data', claimName: 'data' }] });
  await cluster.apply({ ...computeNode('unplaced', ON_CLAIM), metadata: { namespace: 'disks', name: 'unplaced' } });
  expect(await warnedOf('computenodes --all -n disks')).toEqual([]);
  await expect.poll(() => warnedOf('namespace disks')).toEqual(['data', 'own-claim']);
  expect(await dryRun('namespace disks')).toContain('namespace "disks" deleted');
});

test("the controller can only retain the volume of a VM's disk, and claim it again for its owner", async () => {
  const create = (name: string, persistentVolumeReclaimPolicy: string) =>
    cluster.apply({
      ...{ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name } },
      spec: {
        ...{ capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/unused' } },
        ...{ persistentVolumeReclaimPolicy, claimRef: { namespace: 'team', name } },
      },
    });
  await Promise.all([create('vm-db', 'Delete'), create('vm-kept', 'Retain'), create('world', 'Delete')]);
  const patch = (name: string, spec: object, annotations: object = {}) =>
    cluster
      .kubectl(
        ...['patch', 'pv', name, '--as=system:serviceaccount:holdfast-system:holdfast', '--type=merge'],
        `--patch=${JSON.stringify({ metadata: { annotations }, spec })}`,
      )
      .then(
        () => 'allowed',
        (error: Error) => (error.message.includes('may only retain') ? 'refused' : error.message),
      );
  const [RETAINS, DELETES] = [{ persistentVolumeReclaimPolicy: 'Retain' }, { persistentVolumeReclaimPolicy: 'Delete' }];
  const marks = { [VOLUME_RECORD_ANNOTATION]: '{"owner":{"namespace":"team"}}', [RECLAIM_POLICY_ANNOTATION]: 'Delete' };
  expect(await patch('world', RETAINS, marks)).toBe('refused');
  expect(await patch('vm-kept', DELETES)).toBe('refused');
  expect(await patch('vm-kept', {}, marks)).toBe('refused');
  expect(await patch('vm-db', { claimRef: { namespace: SYSTEM_NAMESPACE } })).toBe('refused');
  expect(await patch('vm-db', RETAINS, marks)).toBe('allowed');
  expect(await patch('vm-db', { mountOptions: ['ro'] })).toBe('refused');
  expect(await patch('vm-db', {}, { other: 'x' })).toBe('refused');
  expect(await patch('vm-db', { claimRef: { namespace: 'other' } })).toBe('refused');
  for (const namespace of [SYSTEM_NAMESPACE, 'team'])
    expect(await patch('vm-db', { claimRef: { namespace } })).toBe('allowed');
  expect(await patch('vm-db', DELETES, { [VOLUME_RECORD_ANNOTATION]: null, [RECLAIM_POLICY_ANNOTATION]: null })).toBe(
    'allowed',
  );
});

test('the policies pass the type check', async () => {
  const read = async () =>
    (await cluster.get('validatingadmissionpolicies')).items
      .filter(({ metadata }: { metadata: { name: string } }) => metadata.name.startsWith('holdfast-vm-'))
      .map(({ status }: { status: object }) => status);
  const count = vmControllerObjects().filter(({ kind }) => kind === 'ValidatingAdmissionPolicy').length;
  await expect.poll(read).toEqual(Array(count).fill({ observedGeneration: 1, typeChecking: {} }));
});

test('the policies that an uninstall leaves block nothing once the CRD is gone', async () => {
  await mark('disks', 'local', '=true');
  await expect.poll(() => dryRun('namespace disks')).toContain('is protected');
  await cluster.kubectl('delete', 'crd', 'computenodes.compute.holdfast.dev');
  await expect.poll(() => tryDelete('namespace disks')).toBe('namespace "disks" deleted\n');
});
