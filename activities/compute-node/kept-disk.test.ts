import { expect, test, vi } from 'vitest';
import type { Migration } from '../../crds/compute/migration.ts';
import { migrationRecord } from '../../test/support/fixtures/migration-record.ts';
import { scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { reportAbandonedDisks, reportKeptDisk } from './kept-disk.ts';
import { releasePeer } from './migration.ts';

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
  const cache = { describeNode: () => ({ node }), storage: { isKnown: true, findVolumeClaim: () => claim } };
  const ports = {
    recorder: { record },
    log: { info() {} },
    client: { replaceStatus: async () => vm },
    onStatusWritten() {},
    clusters: { find: () => ({ kind: 'connected', connection: { cache } }) },
  } as never;
  const leftBehind = () =>
    record.mock.calls.map((call) => JSON.stringify(call)).filter((text) => text.includes('DiskLeftBehind'));
  return { vm, instance, ports, record, leftBehind };
}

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
