import { expect, test } from 'vitest';
import { backupWith, COMPLETED, MARKED_CLAIM } from '../../../../test/support/fixtures/backups.ts';
import { scenario } from '../../../../test/support/fixtures/vm-scenario.ts';
import type { Backup } from '../../../restic/backup.ts';
import { listBackupEvents } from '../events.ts';
import type { BackupObservation } from '../observation.ts';
import { planBackup } from '../plan.ts';
import { findVolumeNode, listBackupNodes } from './shared-node.ts';

const HOSTNAME = 'kubernetes.io/hostname';

test.each([
  [HOSTNAME, ['short'], 'n.example'],
  [HOSTNAME, ['deleted'], 'deleted'],
  ['topology.topolvm.io/node', ['n.example'], 'n.example'],
  [HOSTNAME, ['short', 'replica'], undefined],
  ['topology.kubernetes.io/zone', ['east'], undefined],
])('a volume with %s in %j is on node %s', (key, values, expected) => {
  const node = { metadata: { name: 'n.example', labels: { [HOSTNAME]: 'short' } } };
  const nodes = { get: () => undefined, list: () => [node] };
  expect(findVolumeNode({ nodeTerms: [{ matchExpressions: [{ key, operator: 'In', values }] }] }, nodes)).toBe(
    expected,
  );
});

test('a backup warns once, and has a condition while it shares its node with the disk', () => {
  let backup: Backup = backupWith(COMPLETED);
  const observe = (cluster: BackupObservation['cluster']) => {
    const { status } = planBackup(backup, { cluster, vms: [] }, { nowMs: 0, timeoutMs: 0, newId: '' });
    const events = listBackupEvents(backup, status).map(({ type }) => type);
    backup = backupWith(status);
    return [status.node, status.conditions?.map(({ type }) => type), events];
  };
  expect(observe(MARKED_CLAIM)).toEqual([undefined, ['Ready'], []]);
  expect(observe({ ...MARKED_CLAIM, claimNode: 'n', diskNode: 'n' })).toEqual([
    'n',
    ['Ready', 'SharesNode'],
    ['Warning'],
  ]);
  expect(observe({ kind: 'stale' })).toEqual(['n', ['Ready', 'SharesNode'], []]);
  expect(observe({ ...MARKED_CLAIM, claimNode: 'n', diskNode: 'm' })).toEqual(['n', ['Ready'], []]);
});

test('a migration does not avoid the backups of an earlier VM of its name', () => {
  const backups = ['u', 'earlier'].map((uuid) =>
    backupWith({ ...COMPLETED, node: `of-${uuid}`, source: { uuid, mac: '' } }),
  );
  expect(listBackupNodes(scenario({}).vm, backups)).toEqual(['of-u']);
});
