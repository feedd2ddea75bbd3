/** What a drain does with a stopped VM, with real evictions and simulated agents. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { NAME_LABEL } from '../../../core/compute-node/names.ts';
import { computeNodes } from '../../../kubernetes/resource-types.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';
import { BEHAVIOR_LABEL } from './simulated-transfer.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2 });
});
afterAll(() => plane?.stop());

afterEach(async () => {
  await plane.deleteVms(...(await plane.client.list(computeNodes)).items.map(({ metadata }) => metadata.name));
  await plane.kubectl('uncordon', 'node-1', 'node-2');
});

const REFUSED = 429;
const MOVED = {
  phase: 'Stopped',
  bootCount: 1,
  placement: { node: 'node-2' },
  migration: { phase: 'Completed', cause: 'Cordon', mode: 'Stopped' },
};

const drain = () =>
  plane.kubectl('drain', 'node-1', '--force', '--delete-emptydir-data', `--pod-selector=${NAME_LABEL}`);

async function tryEviction(name = ''): Promise<number> {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
  return (await plane.stack.api('POST', `/api/v1/namespaces/default/pods/${name}/eviction`, eviction)).status;
}

/** Boots it on node-1, and leaves it free to move. */
async function createVm(name: string, powerState: string, spec: object = {}) {
  await plane.createVm(name, { ...spec, placement: { nodeName: 'node-1' } });
  await plane.whenStatus(name, { phase: 'Running' });
  await plane.patchVm(name, { placement: null, powerState });
  return plane.whenStatus(name, { phase: powerState });
}

function createVolume(name: string, storageClassName: string, values: string[]) {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values }];
  const spec = {
    storageClassName,
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    capacity: { storage: '2Gi' },
    accessModes: ['ReadWriteOnce'],
    hostPath: { path: '/unused' },
  };
  return plane.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec });
}

test('a drain moves a stopped VM with default settings, and cannot evict it while the controller is down', async () => {
  const { podName } = await createVm('db', 'Stopped');
  plane.controllers[0]?.freeze();
  expect(await tryEviction(podName).finally(() => plane.controllers[0]?.thaw())).toBe(REFUSED);
  await drain();
  expect((await plane.findVm('db'))?.status?.placement?.node).toBe('node-2');
  await plane.whenStatus('db', MOVED);
});

test('without another node the drain waits until the owner lets the disk stay, which can still move later', async () => {
  const { podName, placement } = await createVm('only', 'Stopped');
  const disk = `node node-1 has the only copy of root disk ${placement?.instanceId}`;
  await plane.kubectl('cordon', 'node-2');
  const drained = drain();
  expect(await plane.whenEvent('only', 'DrainBlocked')).toMatchObject({
    type: 'Warning',
    message: expect.stringMatching(`No node can take.*${disk}.*onCordon: Stay`),
  });
  expect(await tryEviction(podName)).toBe(REFUSED);

  await plane.patchVm('only', { migration: { onCordon: 'Stay' } });
  await drained;
  expect(await plane.whenEvent('only', 'DiskAtRisk')).toMatchObject({
    type: 'Warning',
    message: expect.stringContaining(disk),
  });
  await plane.whenStatus('only', { phase: 'Stopped', reason: 'NodeCordoned' });

  // 0.4.0 left a drained VM like this: without a policy, and with a pod that cannot be scheduled.
  await plane.kubectl('uncordon', 'node-2');
  await plane.patchVm('only', { migration: null });
  await plane.whenStatus('only', MOVED);
});

test('a stop during the cordon begins the move, and a start or an uncordon ends it', async () => {
  const { podName } = await createVm('busy', 'Running', { podLabels: { [BEHAVIOR_LABEL]: 'slow' } });
  await plane.kubectl('cordon', 'node-1');
  await plane.patchVm('busy', { powerState: 'Stopped' });
  await plane.whenStatus('busy', { migration: { sequence: 1, phase: 'Copying', mode: 'Stopped' } });
  await plane.patchVm('busy', { powerState: 'Running' });
  await plane.whenStatus('busy', { phase: 'Running', podName, migration: { sequence: 1, phase: 'Failed' } });
  await plane.patchVm('busy', { powerState: 'Stopped' });
  await plane.whenStatus('busy', { migration: { sequence: 2, phase: 'Copying' } });
  await plane.kubectl('uncordon', 'node-1');
  await plane.whenStatus('busy', { phase: 'Stopped', podName, migration: { phase: 'Failed', reason: 'Uncordoned' } });
  expect(await tryEviction(podName)).toBe(REFUSED);
});

test('a drain moves a claim on a local volume, and passes one that other nodes reach', async () => {
  await createVolume('shared', 'shared', ['node-1', 'node-2']);
  await createVolume('local-1', 'local', ['node-1']);
  await Promise.all(
    ['shared', 'local'].map((storageClassName) =>
      createVm(storageClassName, 'Stopped', {
        root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName },
      }),
    ),
  );
  await createVolume('local-2', 'local', ['node-2']);
  await drain();
  await plane.whenStatus('local', MOVED);
  const { migration, conditions } = await plane.whenStatus('shared', { phase: 'Stopped', reason: 'NodeCordoned' });
  expect(migration).toBeUndefined();
  expect(conditions?.map(({ type }) => type)).not.toContain('DiskAtRisk');
});
