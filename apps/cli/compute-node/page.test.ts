import { expect, test } from 'vitest';
import type { Migration } from '../../../crds/compute/migration.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { withPlacement } from '../../../test/support/fixtures/placement.ts';
import { computeNodeColumns, renderComputeNode } from './page.ts';

const NOW = Date.parse('2026-01-01T00:05:00Z');
const READY = { type: 'Ready', status: 'False', lastTransitionTime: '2026-01-01T00:00:00Z' } as const;

test('a VM without a status shows its spec', () => {
  expect(renderComputeNode(computeNode('db'), NOW)).toMatchInlineSnapshot(`
    "ComputeNode default/db is Pending

    Image:      example/guest:1
    Size:       1 vCPU, 128 MiB
    Disk:       a claim if the cluster has a default StorageClass
    Network:    Nat
    Power:      Running, requested by the spec"
  `);
});

test('a placed VM shows its power request, placement and conditions', () => {
  const spec = { root: { storage: 'PersistentVolumeClaim', sizeGiB: 20 } };
  const vm = computeNode('db', spec, {
    phase: 'Stopped',
    reason: 'Requested',
    address: '10.0.0.7',
    mac: 'fa:16:3e:00:00:01',
    podName: 'vm-db-1234',
    bootCount: 2,
    power: {
      state: 'Stopped',
      source: 'Command',
      sequence: 2,
      mode: 'Soft',
      gracePeriodSeconds: 60,
      specState: 'Running',
    },
    candidates: [
      { cluster: 'a', score: 544, reason: 'Selected', message: 'node n1' },
      { cluster: 'b', reason: 'Unreachable', message: 'the cluster is unreachable' },
    ],
    conditions: [{ ...READY, reason: 'Requested', message: 'The VM is stopped' }],
  });
  expect(renderComputeNode(withPlacement(vm, { numaNode: 0, pinnedCPUs: [3] }), NOW)).toMatchInlineSnapshot(`
    "ComputeNode default/db is Stopped (Requested)

    Image:      example/guest:1
    Size:       1 vCPU, 128 MiB
    Disk:       PersistentVolumeClaim, 20 GiB
    Network:    Bridge, 10.0.0.7, fa:16:3e:00:00:01
    Power:      Stopped, requested by a command that overrides spec.powerState
    Boots:      2
    Placement:  cluster a, node n1, NUMA node 0, pinned to CPUs 3
    Pod:        vm-db-1234

    CLUSTER   SCORE   REASON        MESSAGE
    a         544     Selected      node n1
    b                 Unreachable   the cluster is unreachable

    CONDITION   STATUS   SINCE   REASON      MESSAGE
    Ready       False    5m      Requested   The VM is stopped"
  `);
});

test('what is in effect is shown beside a different spec', () => {
  const spec = {
    resources: { vcpus: 4, memoryMiB: 4096 },
    root: { disk: 'old-db', sizeGiB: 40 },
    dataDisks: [{ name: 'logs', claimName: 'db-logs' }],
  };
  const machine = { vcpus: 2, memoryMiB: 2048 };
  const vm = withPlacement(computeNode('db', spec, { firmware: 'UEFI', rootSizeGiB: 20 }), { machine });
  expect(renderComputeNode(vm, NOW).split('\n').slice(2, 6)).toEqual([
    'Size:       2 vCPU, 2048 MiB (spec: 4 vCPU, 4096 MiB)',
    'Firmware:   UEFI',
    'Disk:       existing disk old-db, 20 GiB (spec: 40 GiB)',
    'Data disks: none (spec: logs on claim db-logs)',
  ]);
  expect([computeNodeColumns.VCPUS?.(vm, NOW), computeNodeColumns.MEMORY?.(vm, NOW)]).toEqual(['2', '2048Mi']);
});

test('a VM that matches its spec shows each value once', () => {
  const dataDisks = [{ name: 'logs', claimName: 'db-logs', volumeMode: 'Block' as const }];
  const vm = computeNode('db', { image: undefined, root: { claimName: 'db-root' }, dataDisks }, { rootSizeGiB: 20 });
  const page = renderComputeNode(withPlacement(vm, { machine: { ...vm.spec.resources, dataDisks } }), NOW);
  expect(page.split('\n').slice(2, 5)).toEqual([
    'Size:       1 vCPU, 128 MiB',
    'Disk:       existing claim db-root, 20 GiB',
    'Data disks: logs on claim db-logs',
  ]);
});

test('control characters from the pod are not printed', () => {
  const text = { reason: 'Bad\x1b[2J', message: 'one\r\ntwo\x07\x9b\u202e' };
  const vm = computeNode(
    'db',
    {},
    { phase: 'Failed', ...text, stepError: { step: 'pod', ...text }, conditions: [{ ...READY, ...text }] },
  );
  const page = renderComputeNode(vm, NOW);
  expect(page).toContain('is Failed (Bad [2J): one two\n');
  expect(page).toMatch(/^[ -~\n]+$/);
  expect(computeNodeColumns.REASON?.(vm, NOW)).toBe('Bad [2J');
});

test.each<[Partial<Migration>, string]>([
  [
    { phase: 'Pending', targetNode: undefined, mode: undefined, cause: 'Cordon' },
    'Moving:     from node n1, for a cordon; Pending',
  ],
  [
    { phase: 'Copying', progress: { diskBytes: 2 ** 28, diskTotalBytes: 2 ** 29 } },
    'Moving:     from node n1 to node n2, live; Copying: disk 50% of 512 MiB',
  ],
  [
    { progress: { diskBytes: 1, diskTotalBytes: 1, pauseMs: 180 } },
    'Migration:  from node n1 to node n2, live, in 2s, with a pause of 180 ms; Completed 4m ago',
  ],
  [
    { phase: 'Failed', mode: 'Restart', reason: 'Aborted', message: 'by ana' },
    'Migration:  from node n1 to node n2, with a reboot; Failed 4m ago: by ana (Aborted)',
  ],
])('shows the migration %j', (fields, want) => {
  const migration = migrationRecord(fields, ['Pending', fields.phase ?? 'Completed']);
  expect(
    renderComputeNode(computeNode('db', {}, { migration }), NOW)
      .split('\n')
      .at(-1),
  ).toBe(want);
});
