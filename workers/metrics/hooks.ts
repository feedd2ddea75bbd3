/**
 * Hook metrics, named as in the BCS operators. Only the process that writes the result of a HookRun counts it, so it is
 * counted once. A series is removed when its workload or HookRun is deleted, or when no HookTemplate defines its
 * metric.
 */

import { Gauge, type Registry } from 'prom-client';
import type { Stores } from '../../activities/ports.ts';
import { getCachedOwner, WORKLOAD_KINDS, workloadStoreOf } from '../../activities/workload/kinds.ts';
import type { HookRunType } from '../../core/hooks/new-hook-run.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { HOOK_RUN_TYPE_LABEL } from '../../core/well-known-keys.ts';
import type { HookRun, MetricResult } from '../../crds/hook-run.ts';
import { hookRuns } from '../../kubernetes/resource-types.ts';
import { DurationSeries } from './duration-series.ts';
import { defineMetric, type Labels, type MetricsMode, selectLabels } from './mode.ts';
import { getSeriesOwnerKey } from './names.ts';
import type { Sample } from './sampled-gauge.ts';
import type { TimedWrite } from './write-timer.ts';

interface HookMetrics {
  recordWrite(write: TimedWrite): void;
  watchStores(stores: Stores): void;
}

/** Values of the `action` label. */
const ACTIONS: Readonly<Record<HookRunType, string>> = {
  'pre-delete-step': 'predelete',
  'pre-inplace-step': 'preinplace',
  'post-inplace-step': 'postinplace',
  'canary-step': 'canary',
  'release-stage': 'release',
  countdown: 'countdown',
  backup: 'backup',
};

/** Values of the `status` label for finished runs. Dashboards filter on `error`. */
const STATUSES: Readonly<Record<string, string>> = { Successful: 'success', Error: 'error' };

const getActionLabel = ({ metadata }: HookRun): string =>
  ACTIONS[metadata.labels?.[HOOK_RUN_TYPE_LABEL] as HookRunType] ?? 'other';

const getStatusLabel = (phase = 'Pending'): string => STATUSES[phase] ?? phase.toLowerCase();

/** Returns undefined if either timestamp is missing or invalid. */
function secondsBetween(start: string | undefined, end: string | undefined): number | undefined {
  const seconds = (Date.parse(end ?? '') - Date.parse(start ?? '')) / 1000;
  return Number.isNaN(seconds) ? undefined : Math.max(0, seconds);
}

export function createHookMetrics(registry: Registry, mode: MetricsMode): HookMetrics {
  const created = new DurationSeries(registry, mode, {
    name: 'bkbcs_gameworkload_hookrun_create_duration_seconds',
    help: 'Latency of API requests that create a HookRun. name and objectKind identify the workload; action is predelete, preinplace, postinplace or canary; status is success or failure.',
    labelNames: ['namespace', 'name', 'status', 'action', 'objectKind'],
  });
  const ended = new DurationSeries(registry, mode, {
    name: 'bkbcs_hook_hookrun_exec_duration_seconds',
    help: 'Time from the start of a HookRun to its result. owner is the workload; action is predelete, preinplace, postinplace or canary; status is success, error, failed, inconclusive or terminated.',
    labelNames: ['namespace', 'owner', 'action', 'status'],
  });
  const metricEnded = new DurationSeries(registry, mode, {
    name: 'bkbcs_hook_metric_exec_duration_seconds',
    help: 'Time from the start of a finished HookRun to the last measurement of each of its metrics. owner is the workload; phase is the final phase of the metric.',
    labelNames: ['namespace', 'owner', 'metric', 'phase'],
  });
  const counted = new Set<string>();
  let stores: Stores | undefined;

  const recordCreated = (run: HookRun, { seconds, isDone }: TimedWrite) => {
    const owner = stores === undefined ? undefined : getCachedOwner(stores, run);
    if (owner === undefined) return;
    const { namespace = '', name } = owner.metadata;
    const status = isDone ? 'success' : 'failure';
    const labels = { namespace, name, status, action: getActionLabel(run), objectKind: owner.kind };
    created.observe(ownerKey(owner), labels, seconds);
  };
  const recordFinished = (run: HookRun) => {
    const owner = stores === undefined ? undefined : getCachedOwner(stores, run);
    const { metadata, status = {} } = run;
    if (owner === undefined || !isTerminal(status.phase) || counted.has(metadata.uid ?? '')) return;
    // Only the deletion of a cached run removes its UID, and that deletion can arrive before the write's response.
    if (stores?.hookRuns.in(metadata.namespace).getByUid(metadata.uid) !== undefined) counted.add(metadata.uid ?? '');
    const shared: Labels = { namespace: owner.metadata.namespace ?? '', owner: owner.metadata.name };
    const seconds = secondsBetween(status.startedAt, status.finishedAt);
    const labels = { ...shared, action: getActionLabel(run), status: getStatusLabel(status.phase) };
    if (seconds !== undefined) ended.observe(ownerKey(owner), labels, seconds);
    for (const result of status.metricResults ?? []) {
      const metricSeconds = secondsBetween(status.startedAt, getLastMeasuredAt(result));
      const { name: metric, phase } = result;
      const labels = { ...shared, metric, phase };
      if (metricSeconds !== undefined && isDefinedByTemplate(labels))
        metricEnded.observe(ownerKey(owner), labels, metricSeconds);
    }
  };
  /**
   * True if a HookTemplate in the namespace defines the metric. Without this check, every rename would leak a series.
   */
  const isDefinedByTemplate = ({ namespace = '', metric }: Labels) =>
    [...(stores?.hookTemplates.in(namespace).list() ?? [])].some(({ spec }) =>
      spec.metrics.some(({ name }) => name === metric),
    );
  return {
    recordWrite(write) {
      if (write.plural !== hookRuns.plural) return;
      if (write.verb === 'create') recordCreated(write.object as HookRun, write);
      if (write.verb === 'replaceStatus' && write.isDone) recordFinished(write.object as HookRun);
    },
    watchStores(watched) {
      stores = watched;
      watched.hookRuns.onChange(({ kind, object }) => {
        if (kind === 'deleted') counted.delete(object.metadata.uid ?? '');
      });
      watched.hookTemplates.onChange(({ kind, object }) => {
        const { namespace } = object.metadata;
        if (kind !== 'added')
          metricEnded.forgetMatching((labels) => labels.namespace === namespace && !isDefinedByTemplate(labels));
      });
      for (const kind of WORKLOAD_KINDS) {
        workloadStoreOf(watched, kind).onChange(({ kind: change, object }) => {
          if (change === 'deleted') for (const series of [created, ended, metricEnded]) series.forget(ownerKey(object));
        });
      }
    },
  };
}

const ownerKey = (workload: Parameters<typeof getSeriesOwnerKey>[0] & { kind: string }): string =>
  `${workload.kind}/${getSeriesOwnerKey(workload)}`;

const getLastMeasuredAt = ({ measurements = [] }: MetricResult): string | undefined => measurements.at(-1)?.finishedAt;

/** Exports one series for each existing HookRun, or in the small mode the longest time in each phase. */
export function exposeHookRuns(registry: Registry, mode: MetricsMode, stores: Stores, nowMs: () => number): void {
  new Gauge({
    ...defineMetric(mode, {
      name: 'bkbcs_hook_hookrun_survive_time_seconds',
      help: 'Time since each existing HookRun started, or its total duration if it has finished. name is the HookRun; owner is its workload.',
      labelNames: ['namespace', 'owner', 'name', 'phase'],
    }),
    registers: [registry],
    collect() {
      this.reset();
      const now = new Date(nowMs()).toISOString();
      const samples = stores.hookRuns.list().flatMap((run) => sampleElapsedTime(run, now));
      // Of the samples that share a series, the last one stays.
      if (mode === 'small') samples.sort(([, left], [, right]) => left - right);
      for (const [labels, seconds] of samples) this.set(selectLabels(mode, labels), seconds);
    },
  });
}

function sampleElapsedTime(run: HookRun, now: string): Sample[] {
  const { metadata, status = {} } = run;
  const end = isTerminal(status.phase) ? status.finishedAt : now;
  const seconds = secondsBetween(status.startedAt ?? metadata.creationTimestamp, end);
  const { namespace = '', name } = metadata;
  const owner = controllerOf(run)?.name ?? '';
  return seconds === undefined ? [] : [[{ namespace, owner, name, phase: status.phase ?? 'Pending' }, seconds]];
}
