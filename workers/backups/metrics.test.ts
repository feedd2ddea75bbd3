import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { backupAt, backupOfCluster, bootedVm, nightly, offsite } from '../../test/support/fixtures/backup-schedules.ts';
import type { MetricsMode } from '../metrics/mode.ts';
import { exposeBackupGauges } from './metrics.ts';

const storeOf = (...items: object[]) => ({
  isSynced: true,
  size: items.length,
  list: () => items,
  byIndex: () => items,
  get: () => items[0],
  in() {
    return this;
  },
});

async function scrape(mode: MetricsMode, stores: object = {}) {
  const registry = new Registry();
  exposeBackupGauges(registry, mode, {
    nowMs: () => Date.parse('2026-03-09T05:00:00Z'),
    local: { uid: 'east' },
    vms: { computeNodes: storeOf(bootedVm()) },
    backups: storeOf(backupAt('2026-03-08T04:00:00Z'), backupAt('2026-03-09T04:00:00Z')),
    schedules: storeOf(nightly()),
    repositories: storeOf(offsite({}, { snapshots: 2, verifiedAt: '2026-03-01T05:00:00Z' })),
    ...stores,
  } as never);
  return (await registry.metrics()).split('\n').filter((line) => /^holdfast(?!_computenode_backups)/.test(line));
}

test('a VM with a recent backup has only its age', async () => {
  expect(await scrape('full')).toEqual(['holdfast_computenode_backup_age_seconds{namespace="default",name="db"} 3600']);
});

test('objects in trouble are named, also in the small mode', async () => {
  const stores = {
    vms: { computeNodes: storeOf(bootedVm(), bootedVm('web')) },
    schedules: storeOf(nightly({}, { conditions: [{ type: 'Stalled', status: 'True', reason: 'BackupNotCreated' }] })),
    repositories: storeOf(
      offsite({}, { phase: 'Failed', snapshots: 2 }),
      offsite({ readOnly: true }, { snapshots: 2 }),
    ),
  };
  expect(await scrape('small', stores)).toEqual([
    'holdfast_computenode_backup_age_seconds 3600',
    'holdfast_computenode_backup_overdue{namespace="default",name="web",schedule="nightly"} 1',
    'holdfast_backup_schedule_stalled{namespace="default",name="nightly",reason="BackupNotCreated"} 1',
    'holdfast_backup_repository_failed{namespace="default",name="offsite"} 1',
    'holdfast_backup_repository_verification_overdue{namespace="default",name="offsite"} 1',
  ]);
});

test('no VM is overdue or has an age while the backups are still being listed', async () => {
  expect(await scrape('small', { backups: { ...storeOf(), isSynced: false } })).toEqual([]);
});

test("another cluster's backup does not make a VM's own look newer", async () => {
  const backups = storeOf(
    backupOfCluster('east', '2026-03-09T03:00:00Z'),
    backupOfCluster('west', '2026-03-09T04:00:00Z'),
  );
  expect(await scrape('small', { backups })).toEqual(['holdfast_computenode_backup_age_seconds 7200']);
});
