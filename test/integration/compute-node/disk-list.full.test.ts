/** `holdfast get disks`, for a user who is limited to one namespace. The tests depend on their order. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { keyOf } from '../../../core/compute-node/disks/compute-disks.ts';
import { DISK_ROOT, NODE_REPORT_ANNOTATION, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import type { LocalDisk } from '../../../core/compute-node/protocol.ts';
import { vmControllerObjects } from '../../../deploy/manifests/vm-rbac.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeDisks, pods } from '../../../kubernetes/resource-types.ts';
import { writeControllerKubeconfig } from '../../../tools/devstack/operator.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';

const AGENT = { namespace: SYSTEM_NAMESPACE, name: 'agent-node-1' };
const OLD = '11111111-0000-4000-8000-000000000000';
const ON_CLAIM = { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 } };

let plane: ControlPlane;
let user: Commands;
let db: LocalDisk;
let claimName: string;

const listAll = async () => (await plane.client.list(computeDisks)).items;
const whenListed = (expected: Record<string, string>) =>
  expect
    .poll(async () =>
      Object.fromEntries((await listAll()).map((each) => [keyOf(each), each.spec.reason ?? each.spec.state])),
    )
    .toEqual(expected);

async function reportDisks(...disks: LocalDisk[]) {
  const { metadata } = await plane.client.get(pods, AGENT);
  const report = { ...JSON.parse(metadata.annotations?.[NODE_REPORT_ANNOTATION] ?? ''), disks };
  const annotations = { [NODE_REPORT_ANNOTATION]: JSON.stringify(report) };
  await plane.client.patch(pods, AGENT, mergePatch({}, { metadata: { annotations } }));
}

async function createUser(): Promise<Commands> {
  await plane.kubectl('create', 'serviceaccount', 'ana', '-n', 'team');
  await plane.kubectl('create', 'rolebinding', 'ana', '-n', 'team', '--clusterrole=admin', '--serviceaccount=team:ana');
  const token = (await plane.kubectl('create', 'token', 'ana', '-n', 'team')).trim();
  const kubeconfig = join(plane.stack.dir, 'ana.kubeconfig');
  copyFileSync(plane.stack.kubeconfig, kubeconfig);
  await plane.kubectl('--kubeconfig', kubeconfig, 'config', 'set-credentials', 'devstack', `--token=${token}`);
  await plane.kubectl('--kubeconfig', kubeconfig, 'config', 'set-context', '--current', '--namespace=team');
  return commandsFor({ ...plane.stack.env, KUBECONFIG: kubeconfig });
}

beforeAll(async () => {
  plane = await startControlPlane();
  await plane.kubectl('create', 'namespace', 'team');
  user = await createUser();
  const spec = { capacity: { storage: '2Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/unused' } };
  await plane.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'shared' }, spec });
  // Restart the controller as its ServiceAccount.
  await plane.controllers[0]?.kill();
  await plane.apply({ apiVersion: 'v1', kind: 'List', items: vmControllerObjects() });
  await plane.startController({ KUBECONFIG: await writeControllerKubeconfig(plane.stack) });
  await plane.createVm('team/db');
  await plane.createVm('team/web', ON_CLAIM);
  const { placement } = await plane.whenStatus('team/db', { phase: 'Running' });
  db = { id: placement?.instanceId ?? '', owner: { namespace: 'team', name: 'db' } };
  claimName = (await plane.whenStatus('team/web', { phase: 'Running' })).podName ?? '';
});
afterAll(() => plane?.stop());

test('the disks of VMs are not listed, and one without an owner is only for administrators', async () => {
  await reportDisks(db, { id: OLD });
  await whenListed({ [`${SYSTEM_NAMESPACE}/${OLD}`]: 'NoOwner' });
  expect(await user.holdfast('get', 'disks')).toBe('None found in namespace team.\n');
  await expect(user.holdfast('get', 'disks', '-A')).rejects.toThrow('forbidden');
});

test('the user sees retained disks, and cannot write them', async () => {
  await plane.deleteVms('team/db', 'team/web');
  const retained = { [`team/${db.id}`]: 'Retained', [`team/${claimName}`]: 'Retained' };
  await whenListed({ ...retained, [`${SYSTEM_NAMESPACE}/${OLD}`]: 'NoOwner' });
  const table = await user.holdfast('get', 'disks');
  expect(table).toMatch(new RegExp(`^${db.id} +Retained +team/db +NodeLocal +local +node-1 `, 'm'));
  expect(table).toMatch(new RegExp(`^${claimName} +Retained +team/web +PersistentVolumeClaim +2.0 GiB +local `, 'm'));
  expect(await user.holdfast('get', 'disks', db.id)).toContain(`${DISK_ROOT}/${db.id}`);
  expect(JSON.parse(await user.holdfast('get', `disk/${claimName}`, '-o', 'json')).spec).toMatchObject({ claimName });
  expect(await user.holdfast('__complete', 'get', 'disks', 'vm-')).toBe(`${claimName}\n`);
  expect(await user.kubectl('get', 'computedisks', claimName)).toMatch(/Retained +web +PersistentVolumeClaim +local/);
  await expect(user.kubectl('delete', 'computedisk', claimName)).rejects.toThrow('forbidden');
});

test('an edited object, or one that was deleted without its finalizer, is restored, and the others are not written', async () => {
  const versionOfOld = async () => (await listAll()).find(({ metadata }) => metadata.name === OLD)?.metadata;
  const before = await versionOfOld();
  const ref = { namespace: 'team', name: claimName };
  const { metadata } = await plane.client.patch(computeDisks, ref, mergePatch({}, { metadata: { finalizers: null } }));
  await plane.client.delete(computeDisks, ref, { resourceVersion: metadata.resourceVersion });
  await plane.client.patch(computeDisks, { namespace: 'team', name: db.id }, mergePatch({}, { spec: { reason: 'x' } }));
  const retained = { [`team/${db.id}`]: 'Retained', [`team/${claimName}`]: 'Retained' };
  await whenListed({ ...retained, [`${SYSTEM_NAMESPACE}/${OLD}`]: 'NoOwner' });
  expect(await versionOfOld()).toEqual(before);
});

test('a disk leaves the list when a VM takes it, and is orphaned if that VM is abandoned', async () => {
  await reportDisks(db);
  await plane.createVm('team/db2', { image: undefined, root: { disk: db.id } });
  await plane.whenStatus('team/db2', { phase: 'Running' });
  await whenListed({ [`team/${claimName}`]: 'Retained' });
  await plane.kubectl('annotate', 'computenode', 'db2', '-n', 'team', 'compute.holdfast.dev/abandon=true');
  await plane.deleteVms('team/db2');
  await whenListed({ [`team/${claimName}`]: 'Retained', [`team/${db.id}`]: 'UsedByPod' });
});

test('a disk whose namespace is gone is listed for administrators, until the namespace is back', async () => {
  await plane.kubectl('delete', 'namespace', 'team');
  const bothIn = (namespace: string, state: string) =>
    whenListed({ [`${namespace}/${db.id}`]: state, [`${namespace}/${claimName}`]: state });
  await bothIn(SYSTEM_NAMESPACE, 'NamespaceGone');
  await plane.kubectl('create', 'namespace', 'team');
  await bothIn('team', 'Retained');
});
