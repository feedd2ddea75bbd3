/**
 * The metrics of migrations between nodes. Only the process that writes the end of a migration counts it, so it is
 * counted once.
 */
import { Counter, Histogram, type Registry } from 'prom-client';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { activeMigration, hasEnded, MIGRATION_IN_DOUBT } from '../../core/compute-node/migration/record.ts';
import { findCondition } from '../../core/util/conditions.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { MigrationMode } from '../../crds/compute/migration.ts';
import { type Sample, sampledGauges } from '../metrics/sampled-gauge.ts';

const MODES: readonly MigrationMode[] = ['Live', 'Restart', 'Stopped'];

export function exposeMigrationGauges(registry: Registry, listVms: () => readonly ComputeNode[]): void {
  const gauge = sampledGauges(registry);
  const vmsWhere = (isListed: (vm: ComputeNode) => boolean): Sample[] =>
    listVms()
      .filter(isListed)
      .map(({ metadata: { namespace = '', name } }) => [{ namespace, name }, 1]);
  gauge('holdfast_computenode_migrations', 'Number of migrations that have not ended.', ['phase'], () =>
    listVms()
      .flatMap((vm) => activeMigration(vm) ?? [])
      .map(({ phase }) => [{ phase }, 1]),
  );
  gauge(
    'holdfast_computenode_migration_in_doubt',
    '1 while the source of a migration has yielded the disk and the target does not answer; otherwise absent.',
    ['namespace', 'name'],
    () => vmsWhere((vm) => activeMigration(vm)?.reason === MIGRATION_IN_DOUBT),
  );
  gauge(
    'holdfast_computenode_drain_blocked',
    '1 while a VM has the condition DrainBlocked; otherwise absent.',
    ['namespace', 'name'],
    () => vmsWhere((vm) => findCondition(vm.status?.conditions, 'DrainBlocked')?.status === 'True'),
  );
}

export function countEndedMigrations(registry: Registry): VmPorts['onStatusWritten'] {
  const registers = [registry];
  const results = new Counter({
    name: 'holdfast_computenode_migration_results_total',
    help: 'Migrations that have ended. result is Completed or Failed; mode is empty if the migration never had a target.',
    labelNames: ['mode', 'result'],
    registers,
  });
  const duration = new Histogram({
    name: 'holdfast_computenode_migration_duration_seconds',
    help: 'Duration of a completed migration, without the phase Pending.',
    labelNames: ['mode'],
    buckets: [10, 30, 60, 120, 300, 600, 1800, 3600, 14_400],
    registers,
  });
  const pause = new Histogram({
    name: 'holdfast_computenode_migration_pause_seconds',
    help: 'How long the guest was paused in a completed live migration.',
    buckets: [0.05, 0.1, 0.2, 0.3, 0.5, 1, 2, 5, 30],
    registers,
  });
  // Migrations are rare, and `increase` misses the one that creates a series.
  results.inc({ mode: '', result: 'Failed' }, 0);
  for (const mode of MODES) {
    duration.zero({ mode });
    for (const result of ['Completed', 'Failed']) results.inc({ mode, result }, 0);
  }
  return ({ migration: before } = {}, { migration }) => {
    if (migration === undefined || !hasEnded(migration)) return;
    if (before?.sequence === migration.sequence && hasEnded(before)) return;
    const { mode = '', phase, transitions, progress } = migration;
    results.inc({ mode, result: phase });
    if (phase !== 'Completed') return;
    const times = transitions.filter((each) => each.phase !== 'Pending').map(({ at }) => Date.parse(at));
    if (times.length > 0) duration.observe({ mode }, (Math.max(...times) - Math.min(...times)) / 1000);
    if (progress?.pauseMs !== undefined) pause.observe(progress.pauseMs / 1000);
  };
}
