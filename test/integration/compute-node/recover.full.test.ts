import { afterAll, beforeAll, expect, test } from 'vitest';
import { INSTANCE_LABEL, OUT_OF_SERVICE_TAINT } from '../../../core/compute-node/names.ts';
import { snapshotId } from '../../support/fixtures/repository-listings.ts';
import { readNotes } from '../../support/notes.ts';
import { whenBackup } from './backup-fixture.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';
import {
  addBackup,
  createClaim,
  createRepository,
  createUser,
  createVolume,
  having,
  readUserData,
  whenTask,
} from './restore-fixture.ts';
import { BEHAVIOR_LABEL } from './simulated-transfer.ts';

let plane: ControlPlane;
let userFlags: string[];
let before: Awaited<ReturnType<ControlPlane['whenStatus']>>;
const RUNNING = { phase: 'Running' };
const recover = (line: string) => plane.tryHoldfast('vm', 'recover', ...line.split(' '), ...userFlags);
const setReady = (node: string, isReady: boolean) =>
  plane.kubectl('annotate', '--overwrite', 'node', node, `holdfast.dev/kwok-node-ready=${isReady}`);
// With this effect, only the controller deletes the pods.
const fence = (node: string) => plane.kubectl('taint', 'node', node, `${OUT_OF_SERVICE_TAINT}=nodeshutdown:NoSchedule`);
const listClaims = () => plane.kubectl('get', 'pvc', '--output=name');
const dataClaimOf = async () => (await plane.whenStatus('db', {})).placement!.machine!.dataDisks![0]!.claimName;

beforeAll(async () => {
  plane = await startControlPlane({ nodes: 3 });
  userFlags = await createUser(plane);
  await plane.kubectl('create', 'secret', 'generic', 'setup', '--from-literal=userdata=hello');
  await Promise.all([
    createRepository(plane),
    createClaim(plane, 'local', { node: 'node-1' }),
    createClaim(plane, 'shared'),
    createVolume(plane, 'network'),
  ]);
  const placement = { nodeName: 'node-1' };
  const dataDisks = ['local', 'shared'].map((name) => ({ name, claimName: name }));
  await plane.createVm('db', { placement, dataDisks, recoveryPolicy: 'Manual', userDataSecretRef: { name: 'setup' } });
  await plane.createVm('unsaved', { placement });
  await plane.createVm('stopped', {
    placement,
    root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'network' },
  });
  await plane.createVm('moving', { placement, network: { mode: 'User' }, podLabels: { [BEHAVIOR_LABEL]: 'slow' } });
  before = await plane.whenStatus('db', RUNNING);
  await plane.kubectl('delete', 'secret', 'setup');
  for (const day of [1, 2]) await addBackup(plane, day, ['local', 'shared'], { uuid: before.uuid, hasUserData: true });
  await addBackup(plane, 3, [], { uuid: 'of-an-earlier-db' });
  await addBackup(plane, 4, [], { name: 'moving', uuid: (await plane.whenStatus('moving', RUNNING)).uuid });
  await Promise.all(['unsaved', 'stopped'].map((name) => plane.whenStatus(name, RUNNING)));
  await plane.workflow('stopped').signal('stop');
  await plane.patchVm('moving', { placement: null });
  await plane.workflow('moving').signal('migrate');
  await plane.whenStatus('stopped', { phase: 'Stopped' });
  await plane.whenStatus('moving', { migration: { phase: 'Copying' } });
});
afterAll(() => plane?.stop());

test('a node that is only down is refused, and a dry run shows the backups', async () => {
  await setReady('node-1', false);
  await plane.whenStatus('db', {
    phase: 'Unknown',
    message: expect.stringContaining('vm recover db -n default --node node-1'),
  });
  expect(await recover('db --node node-1')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`kubectl taint node node-1 ${OUT_OF_SERVICE_TAINT}`),
  });
  await fence('node-1');
  const { code, stdout } = await recover('--node node-1 --dry-run');
  expect(stdout).toMatch(/^db +db-2 +\d+\w+ +restore.*^stopped +reattach.*^unsaved +none/ms);
  expect(code).toBe(1);
  expect((await recover('db --node node-1 --backup db-3')).stderr).toContain('--backup: db-3 is not a usable backup');
  expect((await recover('--node node-1 --backup db-1')).code).toBe(2);
  expect((await recover('--node node-9')).stderr).toContain('Node node-9 has no VM');
  expect((await plane.findVm('db'))?.status?.recovery).toBeUndefined();
});

test('a VM without room says so, and keeps its placement', async () => {
  await plane.kubectl('cordon', 'node-2', 'node-3');
  expect(await recover('db --node node-1')).toMatchObject({ code: 1, stderr: expect.stringContaining('NoCapacity') });
  await plane.whenStatus('db', { placement: before.placement, recovery: { phase: 'Pending' } });
  await createVolume(plane, 'local');
  await plane.kubectl('uncordon', 'node-2');
  await plane.whenStatus('db', { placement: { node: 'node-2' } });
});

test('after damage, the next run takes the older backup and new volumes', async () => {
  const damaged = await whenTask(plane, 'db');
  const unused = await dataClaimOf();
  expect(damaged.task).toMatchObject({ snapshot: snapshotId(2), root: true, dataDisks: [{ name: 'local' }] });
  await damaged.report({ state: 'failed', reason: 'Damaged', message: 'A checksum is wrong' });
  await whenBackup(plane, 'db-2', { snapshot: { problem: 'Damaged' } });
  await plane.whenStatus('db', { reason: 'Damaged', bootCount: 1 });
  await createVolume(plane, 'local');
  expect(await recover('db --node node-1 --no-wait')).toMatchObject({ code: 0 });
  expect((await whenTask(plane, 'db')).task).toMatchObject({ snapshot: snapshotId(1) });
  await expect.poll(listClaims).not.toContain(unused);
});

test('the new node dies too, and one run then brings back all that can be', async () => {
  await Promise.all([
    setReady('node-2', false),
    fence('node-2'),
    createVolume(plane, 'local'),
    plane.kubectl('uncordon', 'node-3'),
  ]);
  await plane.whenStatus('db', { phase: 'Unknown' });
  const result = recover('--node node-1');
  for (const name of ['db', 'moving']) {
    await plane.whenStatus(name, { placement: { node: 'node-3' } });
    await (await whenTask(plane, name)).report({ state: 'succeeded' });
  }
  const { code, stdout, stderr } = await result;
  expect(stdout, stderr).toContain('computenode/db recovered from db-1, and is Running on node node-3');
  expect(stdout).toContain('computenode/stopped recovered with its own disks, and is Stopped on node node-3');
  expect(stderr).toMatch(/may be newer.*in shared.*Not recovered: computenode\/unsaved$/ms);
  expect(code).toBe(1);
  await plane.whenStatus('moving', { ...RUNNING, migration: { phase: 'Failed' } });
  await plane.whenStatus('db', {
    uuid: before.uuid,
    mac: before.mac,
    bootCount: 2,
    ...having('ClaimReplaced', 'instead of local'),
  });
  expect(await readUserData(plane, 'db')).toBe('hello');
  await expect
    .poll(() => readNotes(plane.workflow('db')))
    .toEqual(
      expect.arrayContaining([
        "The VM's state is unknown: node `node-1` is unreachable",
        expect.stringMatching(/^recover from dead node `node-1` with backup `db-1` by /),
        'Recovered from dead node `node-1` to `node-3`, with backup `db-1`',
        'Restarted after the recovery (boot 2 on node `node-3`)',
      ]),
    );
  expect(
    await plane.kubectl(
      'get',
      'pods,secrets,pdb',
      `--selector=${INSTANCE_LABEL}=${before.placement?.instanceId}`,
      '--output=name',
    ),
  ).toBe('');
  expect(await recover('db stopped --node node-1')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('already recovered'),
  });
});

test('the old node pulls nothing back, and a new pod gets the new claim', async () => {
  const claimName = await dataClaimOf();
  await setReady('node-1', true);
  await plane.kubectl('taint', 'node', 'node-1', `${OUT_OF_SERVICE_TAINT}-`);
  await plane.whenStatus('unsaved', { ...RUNNING, placement: { node: 'node-1' } });
  await plane.workflow('stopped').signal('start');
  await plane.whenStatus('stopped', { ...RUNNING, placement: { node: 'node-3' } });
  expect(
    await plane.workflow('db').executeUpdate('recover', { args: [{ node: 'node-1', backup: 'db-1' }] }),
  ).toMatchObject({ accepted: false });
  await plane.patchVm('db', { resources: { memoryMiB: 256 }, restart: { id: 'resize' } });
  await plane.whenStatus('db', {
    ...RUNNING,
    bootCount: 3,
    placement: { node: 'node-3', machine: { memoryMiB: 256, dataDisks: [{ claimName }, { claimName: 'shared' }] } },
  });
  await plane.deleteVms('db');
  expect(await listClaims()).toMatch(new RegExp(`/local\n.*/shared\n.*/${claimName}\n`, 's'));
});

test('a VM that is created again gets its replaced claim only once the user says so', async () => {
  await plane.createVm('db', { deletionPolicy: 'Delete', dataDisks: [{ name: 'local', claimName: 'local' }] });
  const { message } = await plane.whenStatus('db', { reason: 'DiskAmbiguous' });
  const [, annotation, claims] = /remove the annotation (\S+) from (.*)/.exec(message!)!;
  await plane.kubectl('annotate', 'pvc', ...claims!.split(' and '), `${annotation}-`);
  await plane.whenStatus('db', { ...RUNNING, placement: { node: 'node-1' } });
  await plane.deleteVms('db');
});

test('a deleted Node needs --force, an unused backup is reported, and a lost claim can make room in a quota', async () => {
  await Promise.all([createClaim(plane, 'tight', { node: 'node-1' }), createVolume(plane, 'network')]);
  const placement = { nodeName: 'node-1' };
  await plane.createVm('tight', { placement, dataDisks: [{ name: 'data', claimName: 'tight' }] });
  await plane.createVm('intact', {
    placement,
    root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'network' },
  });
  for (const [index, name] of ['tight', 'intact'].entries())
    await addBackup(plane, 5 + index, ['data'], { name, uuid: (await plane.whenStatus(name, RUNNING)).uuid });
  const key = 'tight.storageclass.storage.k8s.io/persistentvolumeclaims';
  await plane.kubectl('create', 'quota', 'claims', `--hard=${key}=1`);
  const full = JSON.stringify({ status: { hard: { [key]: '1' }, used: { [key]: '1' } } });
  await plane.kubectl('patch', 'quota', 'claims', '--subresource=status', '--type=merge', `--patch=${full}`);
  await plane.kubectl('delete', 'node', 'node-1');
  await plane.whenStatus('intact', { phase: expect.stringMatching(/Lost|Unknown/) });
  // The pod garbage collector would wait for 40 s.
  await plane.kubectl('delete', 'pods', '--field-selector=spec.nodeName=node-1', '--force');
  expect((await recover('intact --node node-1')).stderr).toContain('Make sure that the machine is off');
  const { stderr } = await recover('intact tight --node node-1 --force');
  expect(stderr).toMatch(/intact: .* was not used.*vm restore \S+ --name/);
  expect(stderr).toContain('kubectl delete -n default pvc tight');
  await plane.kubectl('delete', 'pvc', 'tight', '--wait=false');
  await expect.poll(listClaims).toMatch(/vm-tight-\w+-data/);
});
