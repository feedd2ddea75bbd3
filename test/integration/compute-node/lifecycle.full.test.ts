/** The life of a VM in the controller's own cluster, with simulated agents. test/e2e/vm runs real guests. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ABANDON_ANNOTATION, DEFINITION_ANNOTATION, FINALIZER } from '../../../core/compute-node/names.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { resumeNode, stopNode } from '../../../tools/devstack/nodes.ts';
import { saveHistory } from '../../replay/save-history.ts';
import { eventually } from '../../support/eventually.ts';
import { createBackup, createVolume, SIZED, whenBackup, whenBackupHas } from './backup-fixture.ts';
import { type ControlPlane, historyText, startControlPlane } from './fixture.ts';
import { setDevices } from './simulated-agents.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2, flags: ['--vm-scheduling-seconds=8'] });
});
afterAll(() => plane?.stop());

const RUNNING = { phase: 'Running' };
const failed = (reason: string, text: string) => ({ phase: 'Failed', reason, message: expect.stringContaining(text) });
const objectsOf = async (name: string) =>
  (await plane.get('pods,secrets,pdb,pvc', `--selector=compute.holdfast.dev/name=${name}`)).items;

test('a minimal VM runs, and deleting it leaves nothing', async () => {
  const { metadata } = await plane.createVm('minimal');
  const mac = expect.stringMatching(/^02(:[0-9a-f]{2}){5}$/);
  await plane.whenStatus('minimal', {
    ...RUNNING,
    openstackStatus: 'ACTIVE',
    uuid: metadata.uid,
    mac,
    bootCount: 1,
    placement: { cluster: 'local', state: 'Bound' },
  });
  expect((await plane.findVm('minimal'))?.metadata.finalizers).toEqual([FINALIZER]);
  expect(await readMetrics(plane.stack, plane.controllers[0]!.url)).toContain(
    'holdfast_computenodes{cluster="local",phase="Running"} 1',
  );
  await plane.deleteVms('minimal');
  expect(await objectsOf('minimal')).toEqual([]);
  expect(await plane.workflow('minimal').result()).toMatchObject({ phase: 'Deleted' });
});

test('a VM starts from the backup of another, and deleting the backup leaves nothing', async () => {
  await Promise.all([plane.createVm('original', SIZED), createVolume(plane, 'monday')]);
  await plane.createVm('restored', { image: { backup: 'monday' } });
  await createBackup(plane, 'monday', 'original');
  await plane.whenStatus('restored', RUNNING);
  await plane.deleteVms('original', 'restored');
  await whenBackup(plane, 'monday', { phase: 'Completed' });
  await whenBackupHas(plane, 'monday', ['PersistentVolumeClaim']);
  await plane.kubectl('delete', 'computenodebackup', 'monday');
  await whenBackupHas(plane, 'monday', []);
});

describe.concurrent('power', () => {
  test('the latest of spec and command wins, and the pod stays', async () => {
    await plane.createVm('power');
    await plane.whenStatus('power', RUNNING);
    const [pod] = await plane.vmPods('power');
    await plane.workflow('power').signal('stop');
    await plane.whenStatus('power', { phase: 'Stopped', power: { source: 'Command' } });
    await plane.patchVm('power', { onCrash: 'Stop' });
    await plane.whenStatus('power', { phase: 'Stopped', power: { sequence: 2 } });
    expect(await plane.workflow('power').executeUpdate('restart')).toMatchObject({ accepted: false });
    expect(await plane.workflow('power').executeUpdate('start')).toEqual({ accepted: true, sequence: 3 });
    await plane.whenStatus('power', { ...RUNNING, bootCount: 2 });
    await plane.patchVm('power', { restart: { id: 'a' } });
    await plane.whenStatus('power', { ...RUNNING, bootCount: 3, power: { restart: { result: 'Completed' } } });
    await plane.patchVm('power', { powerState: 'Stopped' });
    await plane.whenStatus('power', { phase: 'Stopped', bootCount: 3, power: { source: 'Spec' } });
    expect(await plane.vmPods('power')).toMatchObject([{ metadata: { uid: pod?.metadata.uid } }]);
    if (process.env.EXPORT_HISTORIES)
      saveHistory(
        'compute-node',
        await plane.exec('temporal', ['workflow', 'show', '-w', 'computenode/default/power', '-o', 'json']),
      );
  });

  test('a VM created stopped is placed at its first start, and invalid commands change nothing', async () => {
    await plane.createVm('off', { powerState: 'Stopped' });
    expect((await plane.whenStatus('off', { phase: 'Stopped', reason: 'NeverStarted' })).placement).toBeUndefined();
    await plane.workflow('off').signal('Start');
    expect(await plane.whenEvent('off', 'CommandRefused')).toMatchObject({
      message:
        'Unknown signal "Start": use start, stop, restart, migrate, abortMigration, recover, restore, undoRestore',
    });
    await plane.workflow('off').signal('start', 5);
    await expect(plane.workflow('off').executeUpdate('start', { args: [{ mode: 'hard' }] })).rejects.toMatchObject({
      cause: { message: 'mode must be Soft or Hard' },
    });
    await plane.workflow('off').signal('start');
    await plane.whenStatus('off', { ...RUNNING, power: { sequence: 2 } });
  });

  test('only a stopped VM can be evicted', async () => {
    await plane.createVm('evicted', { migration: { onCordon: 'Stay' } });
    const { podName: name } = await plane.whenStatus('evicted', RUNNING);
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    const evict = async () =>
      (await plane.stack.api('POST', `/api/v1/namespaces/default/pods/${name}/eviction`, eviction)).status;
    expect(await evict()).toBe(429);
    await plane.workflow('evicted').signal('stop');
    await eventually('the eviction is allowed', async () => (await evict()) === 201);
  });

  test('a terminated workflow is started again and keeps the last command', async () => {
    await plane.createVm('terminated');
    await plane.whenStatus('terminated', RUNNING);
    await plane.workflow('terminated').signal('stop');
    await plane.whenStatus('terminated', { phase: 'Stopped' });
    await plane.workflow('terminated').terminate();
    const result = await eventually('a new run takes commands', () =>
      plane.workflow('terminated').executeUpdate('restart'),
    );
    expect(result).toEqual({ accepted: false, message: 'The VM is stopped: use start' });
  });

  test('with recoveryPolicy Manual, a deleted pod returns after start, and requires the old disk', async () => {
    await plane.createVm('manual', { recoveryPolicy: 'Manual' });
    const { podName = '', placement } = await plane.whenStatus('manual', RUNNING);
    await plane.kubectl('delete', 'pod', podName);
    await plane.whenStatus('manual', { phase: 'Lost', reason: 'PodLost' });
    await plane.workflow('manual').signal('start');
    await plane.whenStatus('manual', { ...RUNNING, bootCount: 2, placement });
    expect((await plane.vmPods('manual'))[0]?.metadata.annotations?.[DEFINITION_ANNOTATION]).toContain(
      '"requireDisk":true',
    );
  });
});

describe.concurrent('bad input', () => {
  const createSecret = (name: string, userdata: string) =>
    plane.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData: { userdata } });
  beforeAll(async () => {
    await createSecret('large', 'x'.repeat(49_150));
  });

  test.for([
    ['huge', { resources: { vcpus: 200, memoryMiB: 128 } }, failed('NoCapacity', 'spec.resources.vcpus')],
    ['port', { network: { ports: [{ port: 29_800 }] } }, failed('PortReserved', 'spec.network.ports[0]')],
    ['large', { userDataSecretRef: { name: 'large' } }, failed('UserDataTooLarge', 'spec.userDataSecretRef')],
    [
      'key',
      { userDataSecretRef: { name: 'large', key: 'constructor' } },
      failed('SecretNotFound', 'has no key constructor'),
    ],
    [
      'annotated',
      { network: { podAnnotations: { other: 'x' } } },
      failed('AnnotationNotAllowed', 'spec.network.podAnnotations'),
    ],
  ] as const)('%s names the field, and creates and reserves nothing', async ([name, spec, expected]) => {
    await plane.createVm(name, spec);
    const { placement, conditions } = await plane.whenStatus(name, expected);
    expect(conditions?.[0]).toMatchObject({ type: 'Ready', status: 'False', message: expected.message });
    expect([placement, await objectsOf(name)]).toEqual([undefined, []]);
    await plane.deleteVms(name);
  });

  test('a VM waits for its Secret, which is needed only once and never enters the history', async () => {
    const userData = 'confidential'.padEnd(49_149, '.');
    await plane.createVm('secret', { userDataSecretRef: { name: 'late' } });
    await plane.whenStatus(
      'secret',
      failed('SecretNotFound', 'spec.userDataSecretRef: Secret default/late does not exist'),
    );
    await createSecret('late', userData);
    const { podName = '' } = await plane.whenStatus('secret', RUNNING);
    await plane.kubectl('delete', 'secret/late', `pod/${podName}`, '--wait=false');
    await plane.whenStatus('secret', { ...RUNNING, bootCount: 2 });
    expect((await plane.get('secret', podName)).data['user-data']).toBe(btoa(userData));
    const history = historyText(await plane.workflow('secret').fetchHistory());
    expect(history).toContain('SecretNotFound');
    expect(history).not.toMatch(new RegExp(`confidential|${btoa('confidential')}`));
  });

  test('a pod that Pod Security refuses is reported', async () => {
    const metadata = { name: 'strict', labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } };
    await plane.apply({ apiVersion: 'v1', kind: 'Namespace', metadata });
    await plane.createVm('strict/refused');
    await plane.whenStatus('strict/refused', failed('RequestRejected', 'PodSecurity'));
    await plane.deleteVms('strict/refused');
  });
});

test('a VM that cannot be scheduled is placed on another node, while a settled VM adds no history', async () => {
  const { historyLength } = await plane.workflow('off').describe();
  await Promise.all(['node-1', 'node-2'].map((node) => setDevices(plane.client, node, 0)));
  await plane.createVm('retried');
  const first = (await plane.whenStatus('retried', { reason: 'Unschedulable' })).placement?.node ?? '';
  const other = first === 'node-1' ? 'node-2' : 'node-1';
  await setDevices(plane.client, other, 100);
  await plane.whenStatus('retried', {
    ...RUNNING,
    bootCount: 1,
    placement: { node: other },
    failedNodes: [`local/${first}`],
  });
  expect(await objectsOf('retried')).toHaveLength(3);
  expect(await plane.workflow('off').describe()).toMatchObject({ historyLength });
  await setDevices(plane.client, first, 100);
});

test('a VM on a claim moves and is resized once it is stopped, and is Lost without its protected claim', async () => {
  const spec = { capacity: { storage: '2Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/unused' } };
  await plane.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'shared' }, spec });
  await plane.createVm('claim', {
    root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 },
    placement: { nodeName: 'node-1' },
  });
  const { podName: name, placement } = await plane.whenStatus('claim', RUNNING);
  await plane.patchVm('claim', { powerState: 'Stopped', placement: { nodeName: 'node-2' }, resources: { vcpus: 2 } });
  await plane.whenStatus('claim', {
    phase: 'Stopped',
    placement: { node: 'node-2', instanceId: placement?.instanceId, machine: { vcpus: 2 } },
  });
  await expect(plane.kubectl('delete', `pvc/${name}`)).rejects.toThrow('the disk of a VM');
  await plane.kubectl('delete', 'validatingadmissionpolicybinding', 'holdfast-vm-claims');
  // The volume would get a new claim.
  await plane.kubectl('delete', 'pv', (await plane.get(`pvc/${name}`)).spec.volumeName, '--wait=false');
  await eventually('the claim is deleted', () => plane.kubectl('delete', `pvc/${name}`, '--wait=false'));
  await plane.kubectl('delete', `pod/${name}`, '--wait=false');
  await plane.whenStatus('claim', { phase: 'Lost', reason: 'DiskMissing' });
  await plane.deleteVms('claim');
});

test('the VMs of an unreachable node are Unknown, and deletion waits for the node unless abandoned', async () => {
  for (const name of ['waits', 'abandoned']) await plane.createVm(name, { placement: { nodeName: 'node-2' } });
  for (const name of ['waits', 'abandoned']) await plane.whenStatus(name, RUNNING);
  await stopNode(plane.stack.api, 'node-2');
  await plane.whenStatus('waits', { phase: 'Unknown', reason: 'NodeUnreachable' });
  await plane.kubectl('delete', 'computenode', 'waits', 'abandoned', '--wait=false');
  await plane.kubectl('annotate', 'computenode/abandoned', `${ABANDON_ANNOTATION}=true`);
  await plane.whenGone('abandoned');
  await plane.whenStatus('waits', { phase: 'Terminating', reason: 'DeletionBlocked' });
  await resumeNode(plane.stack.api, 'node-2');
  await plane.whenGone('waits');
});
