/** The commands for backups, with the documented Role and without Temporal. The tests play the controller, and depend on their order. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { USED_BY_LABEL } from '../../../core/compute-node/names.ts';
import { FORGET_ANNOTATION, RESTORE_OF_ANNOTATION, RESTORED_ANNOTATION } from '../../../core/restic/listed.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { backupAt, nightly, offsite, snapshotOf, UUID } from '../../support/fixtures/backup-schedules.ts';
import { computeNode } from '../../support/fixtures/compute-nodes.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';

let stack: Devstack;
let admin: Commands;
let author: Commands;

const snapshot = snapshotOf({ dataDisks: [{ name: 'logs', claimName: 'logs' }] }, [{ dataDisk: 'logs' }]);
snapshot.vm!.namespace = NAMESPACE;

const holdfast = (line: string) => author.holdfast(...line.split(' '));
const listCreated = async () => (await admin.kubectl('get', 'pvc,computenodes', '-o', 'name')).trim();
const setStatus = (object: string, status: object) =>
  admin.kubectl('patch', object, '--subresource=status', '--type=merge', '-p', JSON.stringify({ status }));

async function createBackup(name: string, status: object, spec: object = {}) {
  await author.apply({ ...backupAt('', {}, spec), metadata: { name } });
  await setStatus(`computenodebackup/${name}`, { reason: null, message: null, ...status });
}

beforeAll(async () => {
  stack = await startTestCluster();
  admin = commandsFor(stack.env, NAMESPACE);
  const page = readFileSync(join(ROOT, 'docs/security.md'), 'utf8');
  await admin.apply(parse(/## A Role for VM authors.*?```yaml\n(.*?)```/s.exec(page)?.[1] ?? ''));
  await admin.kubectl('create', 'serviceaccount', 'ada');
  await admin.kubectl('create', 'rolebinding', 'ada', '--role=vm-author', `--serviceaccount=${NAMESPACE}:ada`);
  const config = parse(readFileSync(stack.kubeconfig, 'utf8'));
  config.users[0].user = { token: (await admin.kubectl('create', 'token', 'ada')).trim() };
  const path = join(stack.dir, `${NAMESPACE}-ada.kubeconfig`);
  writeFileSync(path, JSON.stringify(config));
  author = commandsFor({ ...stack.env, KUBECONFIG: path }, NAMESPACE);
  await eventually('the Role applies', () => author.apply(offsite({ readOnly: true })));
  await createBackup('monday', { phase: 'Completed', snapshot });
  await createBackup('damaged', { phase: 'Lost', reason: 'Damaged', snapshot: { ...snapshot, problem: 'Damaged' } });
  await createBackup('failed', { phase: 'Failed' });
  await createBackup('in-claim', { phase: 'Completed' }, { repository: undefined });
});
afterAll(() => stack?.stop());

test.each([
  ['vm restore typo', 'There is no computenodebackup/typo'],
  ['vm restore damaged', 'is not Ready: it is Lost (Damaged)'],
  ['vm restore in-claim', 'spec.image.backup: in-claim'],
  ['vm restore monday --name DB', '--name is "DB"'],
  [`vm restore monday --name ${'a'.repeat(51)}`, 'Nothing was created'],
  ['vm forget monday', 'spec.readOnly'],
  ['vm forget failed', 'has no snapshot'],
  ['vm forget in-claim', 'kubectl delete'],
  ['vm forget vm/db', 'is not a backup'],
])('%s is refused', async (line, message) => {
  await expect(holdfast(line)).rejects.toThrow(message);
  expect(await listCreated()).toBe('');
});

test('another VM with the UUID blocks the restore', async () => {
  await author.apply({ ...computeNode('twin', { uuid: UUID }), metadata: { name: 'twin' } });
  await expect(holdfast('vm restore monday')).rejects.toThrow('computenode/twin already has the UUID');
  await author.kubectl('delete', 'computenode/twin');
});

test('--dry-run prints only YAML, and only an unused claim of the same restore is taken over', async () => {
  const [claim, vm] = parseAllDocuments(await holdfast('vm restore monday --dry-run')).map((each) => each.toJS());
  expect(vm).toMatchObject({ kind: 'ComputeNode', spec: { uuid: UUID, image: { backup: 'monday' } } });
  expect(await listCreated()).toBe('');
  const reapplied = { annotations: { ...claim.metadata.annotations, [RESTORED_ANNOTATION]: 'true' } };
  for (const fields of [
    reapplied,
    { annotations: { [RESTORE_OF_ANNOTATION]: 'b' } },
    { labels: { [USED_BY_LABEL]: UUID } },
  ]) {
    await admin.apply({ ...claim, metadata: { ...claim.metadata, ...fields } });
    await expect(holdfast('vm restore monday')).rejects.toThrow('persistentvolumeclaim/logs already exists');
  }
  await admin.apply(claim);
  await expect(holdfast('vm restore monday --storage-class fast')).rejects.toThrow('another StorageClass');
});

test('restore says whose data it is, and waits until the VM runs', async () => {
  const result = holdfast('vm restore backup/monday');
  await eventually('the VM exists', () => setStatus('computenode/db', { phase: 'Running' }));
  expect(await result).toContain(`VM ${NAMESPACE}/db (UUID ${UUID}) as of 2020-03-01T04:00:10Z`);
  expect(await result).toContain('computenode/db restored');
  expect(await admin.kubectl('get', 'computenode/db', '-o=yaml')).toContain('root-disk: new-once');
  await expect(holdfast('vm restore monday')).rejects.toThrow(/computenode\/db already exists.*--name/);
});

test('a copy gets claims of its own, and stays after a timeout', async () => {
  await expect(holdfast('vm restore monday --name copy --storage-class fast --timeout 0')).rejects.toThrow(
    'computenode/copy was created, but did not start within 0 s',
  );
  expect((await admin.get('pvc/copy-data-logs')).spec.storageClassName).toBe('fast');
});

test('get and status know backups, repositories and schedules', async () => {
  await author.apply(nightly());
  expect(await holdfast('get backups')).toMatch(/^monday +db +Completed +offsite +2020-03-01T04:00:10Z/m);
  expect(await holdfast('get repositories')).toMatch(/^offsite +Pending +ReadOnly/m);
  expect(await holdfast('get schedules')).toMatch(/^nightly +Pending +offsite +0 4 \* \* \* UTC/m);
  expect(await author.tryHoldfast('status', 'repository/offsite', '--timeout=1ms')).toMatchObject({ code: 5 });
});

test('forget waits until the backup is gone', async () => {
  await author.apply(offsite());
  await expect(holdfast('vm forget damaged --timeout 0')).rejects.toThrow('the request stays in effect');
  const result = holdfast('vm forget monday');
  const annotations = async () => (await admin.get('computenodebackup/monday')).metadata.annotations;
  await expect.poll(annotations).toMatchObject({ [FORGET_ANNOTATION]: snapshot.id });
  await expect(holdfast('vm restore monday --name late')).rejects.toThrow('is being deleted');
  await admin.kubectl('delete', 'computenodebackup/monday');
  expect(await result).toContain('computenodebackup/monday forgotten');
});
