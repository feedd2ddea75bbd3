import { expect, test, vi } from 'vitest';
import type { Migration } from '../../crds/compute/migration.ts';
import { migrationRecord } from '../../test/support/fixtures/migration-record.ts';
import { scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { reportAbandonedDisks } from './kept-disk.ts';
import { releasePeer } from './migration.ts';

function migrating(migration: Partial<Migration>, state: 'Bound' | 'Reserved' = 'Bound') {
  const { vm, instance } = scenario({});
  vm.status.migration = migrationRecord({
    ...migration,
    peer: { ...vm.status.placement, node: 'other', instanceId: 'copy', state },
  });
  const record = vi.fn();
  const ports = {
    recorder: { record },
    log: { info() {} },
    client: { replaceStatus: async () => vm },
    onStatusWritten() {},
  } as never;
  const leftBehind = () =>
    record.mock.calls.map((call) => JSON.stringify(call)).filter((text) => text.includes('DiskLeftBehind'));
  return { vm, instance, ports, leftBehind };
}

const MAY_BE_NEWER = [expect.stringMatching(/copy on node other.*have the newest data/)];

test.for([
  ['Accepted', 'Ready', []],
  ['Accepted', 'Missing', []],
  ['Accepted', 'NotReady', [expect.stringMatching(/copy on node other.*can be deleted/)]],
  ['Refused', 'Missing', MAY_BE_NEWER],
] as const)('DiskLeftBehind after a migration that was %s, with the other node %s', async ([phase, node, expected]) => {
  const { vm, instance, ports, leftBehind } = migrating({ phase, isForced: phase === 'Refused' });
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
