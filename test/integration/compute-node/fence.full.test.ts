/** VMs leave a fenced node of a member cluster by themselves. The tests depend on their order. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { OUT_OF_SERVICE_TAINT } from '../../../core/compute-node/names.ts';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { readNotes } from '../../support/notes.ts';
import { type ControlPlane, startControlPlane, startVmCluster, type VmCluster } from './fixture.ts';
import { createVolume } from './restore-fixture.ts';

let plane: ControlPlane;
let member: VmCluster;

const RUNNING = { phase: 'Running' };
const SHARED = { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'shared' } };
const MANUAL = { ...SHARED, recoveryPolicy: 'Manual' };
const VMS = { db: SHARED, web: SHARED, stopped: SHARED, manual: MANUAL, commanded: MANUAL, local: {} };
const LEAVING = ['db', 'web', 'stopped'];

const fence = (suffix: string) => member.kubectl('taint', 'node', 'node-1', OUT_OF_SERVICE_TAINT + suffix);
const whenAll = (names: string[], expected: object) =>
  Promise.all(names.map((name) => plane.whenStatus(name, expected)));
const saying = (text: string) => ({ message: expect.stringContaining(text) });

beforeAll(async () => {
  [plane, member] = await Promise.all([startControlPlane(), startVmCluster(2)]);
  const metadata = { name: 'member' };
  const stringData = { kubeconfig: JSON.stringify(await member.memberKubeconfig()) };
  await plane.apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData });
  const spec = {
    availabilityZone: 'az1',
    kubeconfigSecretRef: { namespace: 'default', ...metadata, key: 'kubeconfig' },
  };
  await plane.apply({ apiVersion: COMPUTE_API_VERSION, kind: 'ComputeCluster', metadata, spec });
  await member.kubectl('cordon', 'node-2');
  for (const [name, vm] of Object.entries(VMS)) {
    if ('root' in vm) await createVolume(member, 'shared');
    await plane.createVm(name, { ...vm, availabilityZone: 'az1' });
  }
  await whenAll(Object.keys(VMS), { ...RUNNING, placement: { cluster: 'member', node: 'node-1' } });
  await plane.workflow('stopped').signal('stop');
  await plane.whenStatus('stopped', { phase: 'Stopped' });
});
afterAll(() => Promise.all([plane?.stop(), member?.stop()]));

test('a taint that came while the controller was down begins the recoveries, which wait for room', async () => {
  await member.kubectl('annotate', '--overwrite', 'node', 'node-1', 'holdfast.dev/kwok-node-ready=false');
  await plane.whenStatus('db', { phase: 'Unknown', ...saying('then leaves it by itself') });
  await plane.controllers[0]!.kill();
  await fence('=nodeshutdown:NoExecute');
  await plane.startController();
  await whenAll(LEAVING, { reason: 'NoCapacity', recovery: { isAutomatic: true }, placement: { node: 'node-1' } });
  await plane.whenStatus('manual', saying('because spec.recoveryPolicy is Manual'));
  await plane.whenStatus('local', saying('data of spec.root. See holdfast vm recover local'));
  expect(await plane.whenEvent('db', 'NodeFenced')).toMatchObject({ type: 'Warning' });
});

test('they end with the taint, begin again with the next, and outlast the Node', async () => {
  await fence('-');
  await whenAll(LEAVING, { phase: 'Unknown', recovery: { sequence: 1, phase: 'Cancelled' } });
  await fence('=nodeshutdown:NoSchedule');
  await whenAll(LEAVING, { reason: 'NoCapacity', recovery: { sequence: 2, phase: 'Pending' } });
  await member.kubectl('delete', 'node', 'node-1');
  await plane.whenStatus('manual', saying('does not exist'));
  await member.kubectl('uncordon', 'node-2');
  await whenAll(['db', 'web'], { ...RUNNING, placement: { node: 'node-2' } });
  await plane.whenStatus('stopped', { phase: 'Stopped', placement: { node: 'node-2' } });
  await expect
    .poll(() => readNotes(plane.workflow('db')))
    .toEqual(
      expect.arrayContaining([
        'recover by Holdfast: node `node-1` is out of service, and no disk is lost',
        'Recovery from dead node `node-1` cancelled: it is no longer out of service',
        'Recovered from dead node `node-1` to `node-2`',
      ]),
    );
});

test('the deleted Node still counts as fenced after a restart, and the command serves a VM that has stayed', async () => {
  await plane.controllers.at(-1)!.kill();
  await plane.startController();
  await plane.patchVm('manual', { recoveryPolicy: 'Reattach' });
  await plane.whenStatus('manual', { ...RUNNING, placement: { node: 'node-2' }, recovery: { isAutomatic: true } });
  const output = await plane.holdfast('vm', 'recover', 'db', 'commanded', '--node=node-1');
  expect(output).toContain('already recovered');
  expect(output).toContain('computenode/commanded recovered with its own disks, and is Running on node node-2');
});
