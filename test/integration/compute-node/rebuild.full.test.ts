/** `root.onImageChange: Rebuild`, through Commands of a user who cannot read nodes. The tests depend on their order. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NODE_REPORT_ANNOTATION, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { NodeDisks } from '../../support/node-disks.ts';
import { type ControlPlane, historyText, startControlPlane } from './fixture.ts';
import { createUser, having, readUserData } from './restore-fixture.ts';

const AGENT = { namespace: SYSTEM_NAMESPACE, name: 'agent-node-1' };
const disks = new NodeDisks();
let plane: ControlPlane;
let userFlags: string[];
let first: Awaited<ReturnType<ControlPlane['whenStatus']>>;

const vm = (verb: string) => plane.tryHoldfast('vm', verb, 'web', ...userFlags);
const sourceOf = (n: number) => ({ image: { containerDisk: `guest:${n}` }, userDataSecretRef: { name: `setup-${n}` } });
const createSecret = (n: number) =>
  plane.kubectl('create', 'secret', 'generic', `setup-${n}`, `--from-literal=userdata=data ${n}`);
const listConditions = ({ conditions = [] }: typeof first) => conditions.map(({ type }) => type);

async function report(change: object) {
  const { metadata } = await plane.client.get(pods, AGENT);
  const changed = { ...JSON.parse(metadata.annotations![NODE_REPORT_ANNOTATION]!), ...change };
  const annotations = { [NODE_REPORT_ANNOTATION]: JSON.stringify(changed) };
  await plane.client.patch(pods, AGENT, mergePatch({}, { metadata: { annotations } }));
}

/** Also lets the node report the disk. */
async function whenRunning(n: number) {
  const root = { current: { ...sourceOf(n), wasReady: true } };
  const status = await plane.whenStatus('web', {
    phase: 'Running',
    root,
    ...(first && { uuid: first.uuid, mac: first.mac }),
  });
  const id = status.placement!.instanceId;
  if (!disks.list().some((disk) => disk.id === id)) disks.add(id, { namespace: 'default', name: 'web' });
  await report({ disks: disks.list() });
  expect(await readUserData(plane, 'web')).toBe(`data ${n}`);
  return status;
}

beforeAll(async () => {
  plane = await startControlPlane({ agents: { runCleanup: (pod) => disks.run(pod) === undefined } });
  userFlags = await createUser(plane);
  await createSecret(1);
  await plane.createVm('web', sourceOf(1));
  first = await whenRunning(1);
  await plane.kubectl('delete', 'secret', 'setup-1');
});
afterAll(async () => {
  await plane?.stop();
  disks.remove();
});

test('a new image waits for a restart that can work, and a lost pod does not get it', async () => {
  await expect(plane.patchVm('web', sourceOf(2))).rejects.toThrow('root.onImageChange');
  await plane.patchVm('web', { ...sourceOf(2), root: { onImageChange: 'Rebuild' } });
  await plane.whenStatus('web', having('RestartRequired', 'replaces the root disk'));
  const [lost] = await plane.vmPods('web');
  expect((await vm('restart')).stderr).toMatch(/spec.userDataSecretRef.*setup-2/);
  expect(await plane.vmPods('web')).toMatchObject([{ metadata: { uid: lost!.metadata.uid } }]);

  await plane.kubectl('delete', 'pod', lost!.metadata.name);
  await plane.whenStatus('web', { phase: 'Running', bootCount: 2, placement: first.placement });
  expect(JSON.stringify(await plane.vmPods('web'))).not.toContain('guest:2');
});

test('a restart rebuilds, and an abort returns to the first disk and its user data', async () => {
  await createSecret(2);
  expect(await vm('restart')).toMatchObject({ code: 0, stdout: expect.stringContaining('a new one from guest:2') });
  const rebuilt = await whenRunning(2);
  expect(listConditions(rebuilt)).not.toContain('RestartRequired');
  const [pod] = await plane.vmPods('web');
  expect(pod!.spec.initContainers!.map(({ image }) => image)).toContain('guest:2');

  expect(await vm('abort')).toMatchObject({ code: 0, stdout: expect.stringContaining('is on its earlier image') });
  const aborted = await whenRunning(1);
  expect(aborted).toMatchObject({ placement: { instanceId: first.placement!.instanceId }, bootCount: 4 });
  expect(listConditions(aborted)).toContain('RebuildAborted');
  expect(listConditions(aborted)).not.toContain('RestartRequired');
  expect(await vm('abort')).toMatchObject({ code: 0 });
  expect((await plane.findVm('web'))!.status!.recovery!.sequence).toBe(aborted.recovery!.sequence);
  expect(historyText(await plane.workflow('web').fetchHistory())).toContain('Root disk replaced');
});

test('a retry rebuilds again and erases the aborted disk, and undo-restore is an abort', async () => {
  expect(await vm('retry')).toMatchObject({ code: 0, stdout: expect.stringContaining('at its next start or restart') });
  expect(await vm('restart')).toMatchObject({ code: 0 });
  const { placement } = await whenRunning(2);
  const kept = [first.placement!.instanceId, placement!.instanceId].sort();
  await expect
    .poll(() =>
      disks
        .list()
        .map(({ id }) => id)
        .sort(),
    )
    .toEqual(kept);

  expect(await vm('undo-restore')).toMatchObject({ code: 0 });
  expect((await whenRunning(1)).placement!.instanceId).toBe(first.placement!.instanceId);
});

test('an abort waits while the node is short of space, and then goes on by itself', async () => {
  await vm('retry');
  await vm('restart');
  const { placement } = await whenRunning(2);
  // Without the kept disk, the return needs room for an import.
  rmSync(join(disks.root, first.placement!.instanceId), { recursive: true });
  await report({ disks: disks.list(), isShortOfSpace: true });
  await expect
    .poll(() => plane.kubectl('get', 'computedisks', '-o', 'name'))
    .not.toContain(first.placement!.instanceId);
  expect(await plane.tryHoldfast('vm', 'abort', 'web', '--no-wait', ...userFlags)).toMatchObject({ code: 0 });
  await plane.whenStatus('web', { phase: 'Running', placement, stepError: { reason: 'ReturnBlocked' } });
  await plane.whenStatus('web', having('RebuildAborted', 'short of space'));

  await report({ isShortOfSpace: undefined });
  await whenRunning(1);
  await plane.whenStatus('web', { root: { previous: { instanceId: placement!.instanceId } } });
});

test('the policy Delete also erases the kept root disk', async () => {
  await plane.patchVm('web', { deletionPolicy: 'Delete' });
  await plane.kubectl('delete', 'computenode', 'web');
  await expect.poll(() => disks.list()).toEqual([]);
});
