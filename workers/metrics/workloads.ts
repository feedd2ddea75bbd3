/**
 * Per-workload metrics. The `bkbcs_` names match the BCS operators, with a `namespace` label for both kinds. The series
 * of a workload are removed when it is deleted.
 */
import { Gauge, type Registry } from 'prom-client';
import {
  listCachedWorkloads,
  WORKLOAD_KINDS,
  type WorkloadKind,
  type WorkloadStores,
  workloadStoreOf,
} from '../../activities/workload/kinds.ts';
import type { WorkloadKey } from '../../activities/workload/types.ts';
import { READY_REASONS } from '../../core/reasons.ts';
import { findCondition } from '../../core/util/conditions.ts';
import type { GameStatefulSetStatus } from '../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import { DurationSeries } from './duration-series.ts';
import type { MetricsMode } from './mode.ts';
import {
  buildMetricLabels,
  FAMILIES,
  getMetricLabelNames,
  getSeriesOwnerKey,
  getWorkloadMetricLabels,
} from './names.ts';
import { sampledGauges } from './sampled-gauge.ts';

/** Exports the replica counts of each workload, read from the stores at scrape time. */
export function exposeReplicas(registry: Registry, mode: MetricsMode, stores: WorkloadStores): void {
  const gauge = sampledGauges(registry, mode);
  for (const kind of WORKLOAD_KINDS) {
    const { prefix, gauges } = FAMILIES[kind];
    for (const [name, field] of Object.entries(gauges)) {
      const help = `Number of pods reported in status.${field} of each ${kind}.`;
      gauge(prefix + name, help, getMetricLabelNames(kind), () =>
        workloadStoreOf(stores, kind)
          .list()
          .map((workload) => [getWorkloadMetricLabels(workload), getReplicaCount(workload, field)]),
      );
    }
  }
}

const getReplicaCount = ({ status }: GameWorkload, field: keyof GameStatefulSetStatus): number =>
  Number((status as GameStatefulSetStatus | undefined)?.[field] ?? 0);

/**
 * Exports how long each workload has not been Ready. Unknown reasons, such as those left by another operator, are
 * reported as `Other`. Alerts name the workload from this gauge and the next, so both keep their labels in the small mode.
 */
export function exposeWaits(registry: Registry, stores: WorkloadStores, nowMs: () => number): void {
  new Gauge({
    name: 'holdfast_workload_waiting_seconds',
    help: 'Time for which a workload has not been Ready; absent while it is Ready. reason is the current reason of the Ready condition, or Other if Holdfast does not define it.',
    registers: [registry],
    labelNames: ['kind', 'namespace', 'name', 'reason'],
    collect() {
      this.reset();
      for (const { kind, metadata, status } of listCachedWorkloads(stores)) {
        const ready = findCondition(status?.conditions, 'Ready');
        if (ready === undefined || ready.status === 'True') continue;
        const reason = Object.hasOwn(READY_REASONS, ready.reason ?? '') ? (ready.reason ?? '') : 'Other';
        const { namespace = '', name } = metadata;
        this.set({ kind, namespace, name, reason }, secondsSince(ready, nowMs()));
      }
    },
  });
}

export function exposeDeadlines(registry: Registry, stores: WorkloadStores, nowMs: () => number): void {
  new Gauge({
    name: 'holdfast_workload_progress_deadline_exceeded_seconds',
    help: 'Time since a workload exceeded its progressDeadlineSeconds; absent while the deadline is not exceeded.',
    registers: [registry],
    labelNames: ['kind', 'namespace', 'name'],
    collect() {
      this.reset();
      for (const { kind, metadata, status } of listCachedWorkloads(stores)) {
        const progressing = findCondition(status?.conditions, 'Progressing');
        if (progressing?.status !== 'False' || progressing.reason !== 'ProgressDeadlineExceeded') continue;
        const { namespace = '', name } = metadata;
        this.set({ kind, namespace, name }, secondsSince(progressing, nowMs()));
      }
    },
  });
}

function secondsSince({ lastTransitionTime }: Condition, nowMs: number): number {
  const sinceMs = Date.parse(lastTransitionTime ?? '') || nowMs;
  return Math.max(0, (nowMs - sinceMs) / 1000);
}

/** Creates `reconcile_duration_seconds`, which measures one planner run for one workload. */
export function createReconcileMetrics(registry: Registry, mode: MetricsMode) {
  const series = Object.fromEntries(
    WORKLOAD_KINDS.map((kind) => [
      kind,
      new DurationSeries(registry, mode, {
        name: `${FAMILIES[kind].prefix}reconcile_duration_seconds`,
        help: 'Duration of one planner run for a workload, excluding the resulting writes. status is success or failure.',
        labelNames: [...getMetricLabelNames(kind), 'status'],
      }),
    ]),
  ) as Record<WorkloadKind, DurationSeries>;
  let watched: WorkloadStores | undefined;
  return {
    planMade: (workload: WorkloadKey, durationMs: number, isDone: boolean) => {
      // A planner run can end after the workload is deleted. A series created then would never be removed.
      if (watched === undefined || workloadStoreOf(watched, workload.kind).get(workload) === undefined) return;
      const labels = { ...buildMetricLabels(workload), status: isDone ? 'success' : 'failure' };
      series[workload.kind].observe(getSeriesOwnerKey({ metadata: workload }), labels, durationMs / 1000);
    },
    watchStores(stores: WorkloadStores) {
      watched = stores;
      for (const kind of WORKLOAD_KINDS)
        workloadStoreOf(stores, kind).onChange(({ kind: change, object }) => {
          if (change === 'deleted') series[kind].forget(getSeriesOwnerKey(object));
        });
    },
  };
}

/** Exports the version under the names that BCS dashboards use. Unknown build details are empty. */
export function exposeVersion(registry: Registry, version: string): void {
  const labels = {
    image_version: version,
    crd_version: 'v1alpha1',
    git_version: version,
    git_commit: '',
    build_date: '',
  };
  for (const family of ['gamedeployment', 'gamestatefulset', 'hook']) {
    const gauge = new Gauge({
      name: `bkbcs_${family}_operator_version`,
      help: 'Always 1. image_version and git_version hold the Holdfast version; git_commit and build_date are empty.',
      registers: [registry],
      labelNames: ['name', ...Object.keys(labels)],
    });
    gauge.set({ name: 'holdfast', ...labels }, 1);
  }
}
