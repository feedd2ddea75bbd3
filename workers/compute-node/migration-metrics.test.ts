import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { migrationRecord } from '../../test/support/fixtures/migration-record.ts';
import { countEndedMigrations, exposeMigrationGauges } from './migration-metrics.ts';

/** The series that are not 0, without buckets and the common prefix. */
const scrape = async (registry: Registry): Promise<string[]> =>
  (await registry.metrics()).match(/(?<=^holdfast_computenode_)(?!\w+_bucket).*(?<! 0)$/gm) ?? [];

test('only a VM that needs attention has a series of its own, and only for that time', async () => {
  const blocked = (status: 'True' | 'False') => ({ conditions: [{ type: 'DrainBlocked', status }] });
  const vms = [
    computeNode('a', {}, { migration: migrationRecord({ phase: 'Yielded', reason: 'MigrationInDoubt' }) }),
    computeNode('b', {}, { migration: migrationRecord({ phase: 'Yielded' }), ...blocked('False') }),
    computeNode(
      'c',
      {},
      { migration: migrationRecord({ phase: 'Failed', reason: 'MigrationInDoubt' }), ...blocked('True') },
    ),
    computeNode('d'),
  ];
  const registry = new Registry();
  exposeMigrationGauges(registry, () => vms);
  expect(await scrape(registry)).toEqual([
    'migrations{phase="Yielded"} 2',
    'migration_in_doubt{namespace="default",name="a"} 1',
    'drain_blocked{namespace="default",name="c"} 1',
  ]);
  vms.splice(0, 3);
  expect(await scrape(registry)).toEqual([]);
});

test('a migration is counted by the write that ends it', async () => {
  const registry = new Registry();
  const onStatusWritten = countEndedMigrations(registry);
  const progress = { diskBytes: 1, diskTotalBytes: 1, pauseMs: 250 };
  const accepted = migrationRecord({ progress }, ['Pending', 'Preparing', 'Accepted']);
  const completed = migrationRecord({ progress }, ['Pending', 'Preparing', 'Accepted', 'Completed']);
  const failedAtOnce = migrationRecord({ sequence: 2, mode: undefined, phase: 'Failed' });
  const moves = [undefined, accepted, completed, completed, failedAtOnce, failedAtOnce];
  for (const [index, migration] of moves.entries()) onStatusWritten({ migration: moves[index - 1] }, { migration });
  expect(await scrape(registry)).toEqual([
    'migration_results_total{mode="",result="Failed"} 1',
    'migration_results_total{mode="Live",result="Completed"} 1',
    'migration_duration_seconds_sum{mode="Live"} 4',
    'migration_duration_seconds_count{mode="Live"} 1',
    'migration_pause_seconds_sum 0.25',
    'migration_pause_seconds_count 1',
  ]);
});
