/** Whether VMs and worlds could be restored. The gauges for alerts exist only during trouble, and keep their labels in the small mode. */
import { Gauge, type Registry } from 'prom-client';
import { observeCachedSchedules, type ScheduleStores } from '../../activities/backups/schedule/observe.ts';
import { listBackupsOf } from '../../activities/compute-node/backup/indexes.ts';
import { createdAtMs } from '../../core/backups/schedule/observation.ts';
import { listOverdue, newestGoodInstantMs } from '../../core/backups/schedule/overdue.ts';
import { foreignClusterOf } from '../../core/restic/owner.ts';
import { findCondition } from '../../core/util/conditions.ts';
import type { ComputeBackupRepository } from '../../crds/compute/compute-backup-repository.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { defineMetric, type Labels, type MetricsMode, selectLabels } from '../metrics/mode.ts';
import { type Sample, sampledGauges } from '../metrics/sampled-gauge.ts';

/** A week, and two days to wait for a turn and to read all data. */
const VERIFICATION_OVERDUE_MS = 9 * 86_400_000;

const labelsOf = ({ metadata: { namespace = '', name } }: KubernetesObject): Labels => ({ namespace, name });
const flag = (object: KubernetesObject, labels?: Labels): Sample => [{ ...labelsOf(object), ...labels }, 1];

type Sources = ScheduleStores & { nowMs(): number };

export function exposeBackupGauges(registry: Registry, mode: MetricsMode, stores: Sources): void {
  exposeAges(registry, mode, stores);
  const gauge = sampledGauges(registry);
  gauge('holdfast_computenode_backups', 'Number of ComputeNodeBackups.', ['phase'], () =>
    stores.backups.list().map(({ status }) => [{ phase: status?.phase ?? 'Pending' }, 1]),
  );
  gauge(
    'holdfast_computenode_backup_overdue',
    '1 while a VM or a claim has no good backup as new as its schedule calls for.',
    ['namespace', 'name', 'schedule'],
    () =>
      observeCachedSchedules(stores).flatMap((each) =>
        listOverdue(each, stores.nowMs()).map(({ object }) => flag(object, { schedule: each.schedule.metadata.name })),
      ),
  );
  gauge(
    'holdfast_backup_schedule_stalled',
    '1 while a ComputeBackupSchedule has the condition Stalled.',
    ['namespace', 'name', 'reason'],
    () =>
      stores.schedules.list().flatMap((schedule) => {
        const stalled = findCondition(schedule.status?.conditions, 'Stalled', 'True');
        return stalled ? [flag(schedule, { reason: stalled.reason ?? '' })] : [];
      }),
  );
  const flagRepositories = (matches: (repository: ComputeBackupRepository) => boolean): Sample[] =>
    stores.repositories.list().flatMap((each) => (matches(each) ? [flag(each)] : []));
  gauge(
    'holdfast_backup_repository_failed',
    '1 while a ComputeBackupRepository is Failed.',
    ['namespace', 'name'],
    () => flagRepositories(({ status }) => status?.phase === 'Failed'),
  );
  gauge(
    'holdfast_backup_repository_verification_overdue',
    '1 while the data of a writable repository has not been read back for 9 days.',
    ['namespace', 'name'],
    () => flagRepositories((each) => isVerificationOverdue(each, stores.nowMs())),
  );
}

function exposeAges(registry: Registry, mode: MetricsMode, stores: Sources): Gauge {
  return new Gauge({
    ...defineMetric(mode, {
      name: 'holdfast_computenode_backup_age_seconds',
      help: "Age of a VM's newest good backup in a repository. Absent if it has none.",
      labelNames: ['namespace', 'name'],
    }),
    registers: [registry],
    collect() {
      this.reset();
      // A gauge without labels starts at 0, which would read as a fresh backup.
      this.remove({});
      for (const [labels, age] of sampleAges(stores, mode)) this.set(selectLabels(mode, labels), age);
    },
  });
}

function sampleAges(stores: Sources, mode: MetricsMode): Sample[] {
  const { uid: localUid } = stores.local;
  if (!stores.backups.isSynced) return [];
  const ages = (stores.vms?.computeNodes.list() ?? []).flatMap((vm): Sample[] => {
    const own = listBackupsOf(stores, vm.metadata).filter((backup) => {
      const repository = stores.repositories.get({
        namespace: vm.metadata.namespace,
        name: backup.spec.repository ?? '',
      });
      return foreignClusterOf(backup, localUid, repository) === undefined;
    });
    const takenAtMs = newestGoodInstantMs({ name: vm.metadata.name, uuid: vm.status?.uuid }, own);
    return takenAtMs === undefined ? [] : [[labelsOf(vm), Math.max(0, stores.nowMs() - takenAtMs) / 1000]];
  });
  // A sum of ages would mean nothing.
  return mode === 'full' ? ages : ages.toSorted(([, a], [, b]) => b - a).slice(0, 1);
}

function isVerificationOverdue(repository: ComputeBackupRepository, nowMs: number): boolean {
  const { spec, status } = repository;
  if (spec.readOnly || !status?.snapshots) return false;
  const sinceMs = status.verifiedAt === undefined ? createdAtMs(repository) : Date.parse(status.verifiedAt);
  return nowMs - sinceMs > VERIFICATION_OVERDUE_MS;
}
