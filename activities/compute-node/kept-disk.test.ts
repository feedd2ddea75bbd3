import { expect, test, vi } from 'vitest';
import type { Migration } from '../../crds/compute/migration.ts';
import { migrationRecord } from '../../test/support/fixtures/migration-record.ts';
import { scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { ClusterCache } from './clusters/cache.ts';
import { reportAbandonedDisks, reportKeptDisk } from './kept-disk.ts';
import { releasePeer } from './migration.ts';
import { writeStatus } from './status.ts';
import { createStepHandlers } from './steps.ts';

function migrating(
  migration: Partial<Migration>,
  state: 'Bound' | 'Reserved' = 'Bound',
  node = 'Ready',
  claim?: object,
) {
  const { vm, instance } = scenario({});
  vm.status.migration = migrationRecord({
    ...migration,
    peer: { ...vm.status.placement, node: 'other', instanceId: 'copy', state },
  });
  const record = vi.fn();
  const client = { get: async () => vm, replaceStatus: vi.fn(async () => vm) };
  const cache = {
    describeNode: () => ({ node }),
    storage: { isKnownIn: () => true, findVolumeClaim: () => claim, findRetainedVolume() {} },
  };
  const ports = {
    recorder: { record },
    log: { info() {} },
    client,
    computeNodes: { list: () => [] },
    onStatusWritten() {},
    clusters: { find: () => ({ kind: 'connected', connection: { cache } }) },
  } as never;
  const leftBehind = () =>
    record.mock.calls.map((call) => JSON.stringify(call)).filter((text) => text.includes('DiskLeftBehind'));
  return { vm, instance, ports, client, record, leftBehind };
}

const connection = { provider: { destroy() {}, storage: new ClusterCache().storage } } as never;
const MAY_BE_NEWER = [expect.stringMatching(/copy on node other.*have the newest data/)];

test.for([
  ['Accepted', 'Ready', []],
  ['Accepted', 'Missing', []],
  ['Accepted', 'NotReady', [expect.stringMatching(/copy on node other.*can be deleted/)]],
  ['Refused', 'NotReady', MAY_BE_NEWER],
  ['Refused', 'Missing', [expect.stringMatching(/Could not keep.*on node other.*the node has been deleted/)]],
] as const)('DiskLeftBehind after a migration that was %s, with the other node %s', async ([phase, node, expected]) => {
  const { vm, instance, ports, leftBehind } = migrating({ phase, isForced: phase === 'Refused' }, 'Bound', node);
  await releasePeer(ports, { destroy() {} } as never, vm, { ...instance, peer: { kind: 'instance', node } });
  expect(leftBehind()).toEqual(expected);
});

test.for([
  ['Bound', MAY_BE_NEWER],
  ['Reserved', []],
] as const)('DiskLeftBehind for a VM that is abandoned with a %s target', ([state, expected]) => {
  const { vm, ports, leftBehind } = migrating({ phase: 'Preparing' }, state);
  reportAbandonedDisks(ports, vm);
  expect(leftBehind()).toEqual(expected);
});

test.for([
  [{}, 'Normal', /^Kept PersistentVolumeClaim root/],
  [{ isTerminating: true }, 'Warning', /^Could not keep PersistentVolumeClaim root.*is being deleted/],
  [undefined, 'Warning', /^Could not keep PersistentVolumeClaim root.*does not exist/],
] as const)('DiskRetained for the claim %j is a %s', ([claim, type, message]) => {
  const { vm, ports, record } = migrating({}, 'Bound', 'Ready', claim);
  vm.status.placement.claimName = 'root';
  expect(reportKeptDisk(ports, vm, 'DiskRetained')).toBe(type === 'Normal');
  expect(record.mock.calls).toMatchObject([[{ type, note: expect.stringMatching(message) }]]);
});

test('Abandoned claims no disk for a VM whose pod never reached its node', () => {
  const { vm, ports, record } = migrating({}, 'Reserved');
  vm.status.bootCount = 0;
  vm.status.placement.state = 'Reserved';
  reportAbandonedDisks(ports, vm);
  expect(record.mock.calls).toMatchObject([[{ reason: 'Abandoned', note: expect.stringContaining('never created') }]]);
});

test.for([
  ['keeps the source', true, [expect.stringMatching(/copy on node other.*may be the only one/)]],
  ['goes on with an erasure that has begun', false, []],
] as const)('a migration whose target has died since it accepted %s', async ([, isIntact, expected]) => {
  const { vm, instance, ports, leftBehind } = migrating({ phase: 'Accepted' });
  const provider = { destroy: vi.fn(), isRootDiskIntact: async () => isIntact };
  const peer = { kind: 'instance', node: 'Ready' } as const;
  await releasePeer(ports, provider as never, vm, { ...instance, node: 'NotReady', peer });
  expect(provider.destroy.mock.calls[0]?.[2]).toEqual({ keepDisk: isIntact });
  expect(leftBehind()).toEqual(expected);
});

test('an erased disk is reported although the controller ends at the status write', async () => {
  const { vm, instance, ports, client, record } = migrating({ phase: 'Completed' });
  vm.spec.deletionPolicy = 'Delete';
  vm.metadata.deletionTimestamp = '2026-01-01T00:00:00Z';
  client.replaceStatus.mockRejectedValue(new Error('the process has ended'));
  const release = createStepHandlers(ports).releaseVm({ vm, step: 'releaseVm', observation: instance, connection });
  await expect(release).rejects.toThrow('the process has ended');
  expect(record.mock.calls).toMatchObject([[{ reason: 'DiskDeleted' }]]);
});

test('a blocked deletion has an event for each node that it waits for', async () => {
  const { vm, ports, record } = migrating({ phase: 'Completed' });
  const blocked = (message: string) => ({ phase: 'Terminating', reason: 'DeletionBlocked', message }) as const;
  await writeStatus(ports, { ...vm, status: blocked('Node a is not ready') }, blocked('Node b does not exist'));
  expect(record.mock.calls).toMatchObject([[{ reason: 'DeletionBlocked', note: 'Node b does not exist' }]]);
});
