/** The controller's side of migrations, with simulated agents. test/e2e/vm moves real guests. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import * as names from '../../../core/compute-node/names.ts';
import { computeNodes } from '../../../kubernetes/resource-types.ts';
import { type ControlPlane, historyText, startControlPlane } from './fixture.ts';
import { BEHAVIOR_LABEL } from './simulated-transfer.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2 });
});
afterAll(() => plane?.stop());

const listVms = async () => (await plane.client.list(computeNodes)).items;
const poll = <T>(read: () => Promise<T>) => expect.poll(read);

afterEach(async () => {
  await plane.deleteVms(...(await listVms()).map(({ metadata }) => metadata.name));
  await plane.kubectl('uncordon', 'node-1', 'node-2');
  const leftovers = ['get', 'pods,secrets,pdb,pvc', `--selector=${names.NAME_LABEL}`, '--output=name'];
  await poll(() => plane.kubectl(...leftovers)).toBe('');
  expect(await plane.kubectl('get', 'pods', '-n', names.SYSTEM_NAMESPACE, '--output=name')).not.toContain('cleanup');
});

const having = (type: string, reason: string, text = '') => ({
  conditions: expect.arrayContaining([
    expect.objectContaining({ type, reason, message: expect.stringContaining(text) }),
  ]),
});
const behaving = (behavior: string) => ({ podLabels: { [BEHAVIOR_LABEL]: behavior } });
const command = (name: string, update: string, input: object = {}) =>
  plane.workflow(name).executeUpdate<{ message?: string }, [object]>(update, { args: [input] });
const whenMove = (name: string, migration: object) => plane.whenStatus(name, { migration });
const drain = () =>
  plane.kubectl('drain', 'node-1', '--force', '--delete-emptydir-data', `--pod-selector=${names.NAME_LABEL}`);

/** On node-1, and free to leave it. */
async function createVm(name: string, spec: object = {}) {
  await plane.createVm(name, {
    network: { mode: 'User' },
    deletionPolicy: 'Delete',
    ...spec,
    placement: { nodeName: 'node-1' },
  });
  await plane.whenStatus(name, { phase: 'Running' });
  await plane.patchVm(name, { placement: null });
  return plane.whenStatus(name, { phase: 'Running' });
}

test('a signal moves a VM with its NUMA reservation and user data, and the history has each phase', async () => {
  await plane.kubectl('create', 'secret', 'generic', 'setup', '--from-literal=userdata=hello');
  const numa = { policy: 'SingleNode', pinCPUs: true };
  const before = await createVm('db', { numa, userDataSecretRef: { name: 'setup' } });
  await plane.kubectl('delete', 'secret', 'setup');
  await plane.workflow('db').signal('migrate', { by: 'ops' });
  const { placement, migration, podName = '' } = await whenMove('db', { phase: 'Completed', mode: 'Live' });
  expect(placement).toMatchObject({ node: 'node-2', state: 'Bound', pinnedCPUs: [expect.any(Number)] });
  expect(placement?.instanceId).not.toBe(before.placement?.instanceId);
  expect(migration?.peer).toBeUndefined();
  expect((await plane.vmPods('db')).map(({ metadata }) => metadata.name)).toEqual([podName]);
  expect(atob((await plane.get('secret', podName)).data[names.USER_DATA_KEY])).toBe('hello');
  await poll(async () => historyText(await plane.workflow('db').fetchHistory())).toContain(
    '["Pending","Preparing","Copying","Switching","Yielded","Accepted","Completed"]',
  );
});

test('a drain moves two VMs at a time, and also a stopped one', async () => {
  const vms = ['a', 'b', 'c', 'd'];
  await Promise.all(vms.map((name) => createVm(name, { migration: { onCordon: 'Live' }, ...behaving('slow') })));
  await plane.patchVm('d', { powerState: 'Stopped' });
  await plane.whenStatus('d', { phase: 'Stopped' });
  const drained = drain();
  const states = async () =>
    (await listVms()).map(({ status }) => status?.migration?.reason ?? status?.migration?.phase);
  await poll(async () => (await states()).sort()).toEqual([
    'Copying',
    'Copying',
    'TooManyMigrations',
    'TooManyMigrations',
  ]);
  await Promise.all(vms.map((name) => plane.patchVm(name, { podLabels: null })));
  await drained;
  for (const name of vms) {
    const migration = { phase: 'Completed', cause: 'Cordon', mode: name === 'd' ? 'Stopped' : 'Live' };
    await plane.whenStatus(name, { placement: { node: 'node-2' }, migration });
  }
});

test('after three failures a drain is reported as blocked, or the guest is rebooted if it allows that', async () => {
  await createVm('live', { migration: { onCordon: 'Live' }, ...behaving('fail-live') });
  await createVm('either', { migration: { onCordon: 'LiveOrRestart' }, ...behaving('fail-live') });
  await createVm('bridge', { migration: { onCordon: 'Live' }, network: { mode: 'Bridge' } });
  await plane.kubectl('cordon', 'node-1');
  await plane.whenStatus('bridge', having('DrainBlocked', 'NetworkMode', 'cannot leave node node-1'));
  expect((await command('bridge', 'migrate')).message).toMatch(/cannot move live.*spec.network.mode/);
  await whenMove('live', { sequence: 2 });
  await plane.whenStatus('live', having('DrainBlocked', 'TooManyFailures', 'The guest writes too fast'));
  await whenMove('either', { sequence: 4, phase: 'Completed', mode: 'Restart' });
  await whenMove('live', { sequence: 3, phase: 'Failed', reason: 'NotConverging' });
});

test('an uncordon, a stop, an abort and a deletion each end a migration', async () => {
  await createVm('db', { migration: { onCordon: 'Live' }, ...behaving('slow') });
  await plane.kubectl('cordon', 'node-1');
  await whenMove('db', { phase: 'Copying' });
  await plane.kubectl('uncordon', 'node-1');
  await whenMove('db', { phase: 'Failed', reason: 'Uncordoned' });
  await command('db', 'migrate');
  await whenMove('db', { phase: 'Copying' });
  await command('db', 'stop');
  await plane.whenStatus('db', { phase: 'Stopped', migration: { phase: 'Failed', reason: 'PowerChanged' } });
  await plane.kubectl('cordon', 'node-1');
  await whenMove('db', { phase: 'Copying', mode: 'Stopped' });
  await command('db', 'abortMigration');
  await plane.whenStatus('db', having('DrainBlocked', 'Aborted'));
  expect(await plane.vmPods('db')).toHaveLength(1);
  await command('db', 'migrate');
  await whenMove('db', { phase: 'Copying', sequence: 4 });
});

test('a migration that finds no node, or no quota, says why', async () => {
  await createVm('db');
  await command('db', 'migrate', { node: 'node-9' });
  await whenMove('db', { phase: 'Failed', message: expect.stringContaining('Node node-9 cannot take the VM') });
  await plane.kubectl('create', 'quota', 'pods', '--hard=pods=1');
  await poll(async () => (await plane.get('quota', 'pods')).status?.used?.pods).toBe('1');
  await command('db', 'migrate');
  await whenMove('db', { phase: 'Failed', reason: 'PodRefused', message: expect.stringContaining('exceeded quota') });
  await plane.kubectl('delete', 'quota', 'pods');
  await plane.patchVm('db', { migration: { onCordon: 'Live' } });
  await plane.kubectl('cordon', 'node-2', 'node-1');
  await poll(() => plane.kubectl('get', 'events', '--field-selector=reason=DrainBlocked')).toContain(
    'No node can take',
  );
  await plane.whenStatus('db', having('DrainBlocked', 'NoCapacity'));
  await plane.kubectl('uncordon', 'node-2');
  await whenMove('db', { phase: 'Completed' });
});

test('a stopped VM whose pod was evicted still leaves the cordoned node', async () => {
  await createVm('db', { migration: { onCordon: 'Stay' } });
  await command('db', 'stop');
  await plane.whenStatus('db', { phase: 'Stopped' });
  await drain();
  await plane.whenStatus('db', { reason: 'NodeCordoned' });
  await command('db', 'migrate');
  await plane.whenStatus('db', { phase: 'Stopped', placement: { node: 'node-2' }, migration: { phase: 'Completed' } });
});

test('the claims of a VM are never in two pods, and its root claim is replaced', async () => {
  for (const name of ['root-1', 'root-2', 'data']) {
    const storageClassName = name.split('-')[0];
    const spec = { storageClassName, capacity: { storage: '2Gi' }, accessModes: ['ReadWriteOnce'] };
    const volume = { ...spec, nfs: { server: 'unused.invalid', path: '/unused' } };
    await plane.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec: volume });
  }
  const spec = {
    storageClassName: 'data',
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '2Gi' } },
  };
  await plane.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec });
  const root = { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'root' };
  await createVm('db', { root, dataDisks: [{ name: 'data', claimName: 'data' }], recoveryPolicy: 'Manual' });
  await plane.whenStatus('db', having('LiveMigratable', 'DataDisks'));
  await command('db', 'migrate', { restart: true });
  await poll(async () => {
    const users = (await plane.vmPods('db')).filter((pod) => JSON.stringify(pod.spec).includes('"claimName":"data"'));
    expect.soft(users.length).toBeLessThan(2);
    return users.map((pod) => pod.spec.nodeName);
  }).toEqual(['node-2']);
  const { podName, placement } = await plane.whenStatus('db', { phase: 'Running', migration: { phase: 'Completed' } });
  await poll(() =>
    plane.kubectl('get', 'pvc', `--selector=${names.USED_BY_LABEL}=${placement?.instanceId}`, '-o=name'),
  ).toBe(`persistentvolumeclaim/data\npersistentvolumeclaim/${podName}\n`);
});

test('a target that has lost its storage gets no VM', async () => {
  await createVm('db', behaving('wiped'));
  await command('db', 'migrate');
  const migration = { phase: 'Failed', reason: 'TargetDiskLost', targetKey: 'first' };
  await plane.whenStatus('db', { phase: 'Running', placement: { node: 'node-1' }, migration });
});

test('a migration in doubt ends only by force, once the target is fenced and its pod is gone', async () => {
  await createVm('db', behaving('silent'));
  await command('db', 'migrate');
  await plane.whenStatus('db', { phase: 'Unknown', reason: 'MigrationInDoubt' });
  await command('db', 'abortMigration');
  await whenMove('db', { phase: 'Aborting', reason: 'MigrationInDoubt' });
  expect((await command('db', 'abortMigration', { force: true })).message).toContain(names.OUT_OF_SERVICE_TAINT);
  await plane.kubectl('annotate', 'node', 'node-2', 'holdfast.dev/kwok-node-ready=false');
  await plane.kubectl('taint', 'node', 'node-2', `${names.OUT_OF_SERVICE_TAINT}=nodeshutdown:NoSchedule`);
  await poll(() => command('db', 'abortMigration', { force: true })).toMatchObject({ accepted: true });
  const migration = { phase: 'Failed', reason: 'Aborted' };
  await plane.whenStatus('db', { phase: 'Running', placement: { node: 'node-1' }, migration });
  expect(await plane.vmPods('db')).toHaveLength(1);
  expect(await plane.whenEvent('db', 'DiskLeftBehind')).toMatchObject({ message: expect.stringContaining('node-2') });
});
