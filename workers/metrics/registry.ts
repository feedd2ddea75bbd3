/**
 * The Prometheus registry. To bound cardinality, every label value comes from a fixed set or names an existing object.
 */
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import type { MoveMetrics, Stores } from '../../activities/ports.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { readVersion } from '../version.ts';
import { type ClaimCounters, createClaimCounters } from './claim-counters.ts';
import { exposeClaims } from './claims.ts';
import { createHookMetrics, exposeHookRuns } from './hooks.ts';
import { createMatchCounters, type MatchCounters } from './match-counters.ts';
import type { MetricsMode } from './mode.ts';
import { createPodWriteMetrics } from './pod-writes.ts';
import { createReconcileMetrics, exposeDeadlines, exposeReplicas, exposeVersion, exposeWaits } from './workloads.ts';
import type { TimedWrite } from './write-timer.ts';

export interface Metrics extends MoveMetrics {
  registry: Registry;
  mode: MetricsMode;
  claims: ClaimCounters;
  matches: MatchCounters;
  /** Must be called for every API write of this process. */
  writeListeners: ((write: TimedWrite) => void)[];
  /** Starts exporting per-object series, and removes them when their object is deleted. */
  watchStores(stores: Stores): void;
  recordReconcileRequest(reason: string, result: 'rung' | 'failed'): void;
  setLeader(isLeader: boolean): void;
  watchFailed(resource: string): void;
}

export function createMetrics(mode: MetricsMode, nowMs: () => number = Date.now): Metrics {
  const registry = new Registry();
  const registers = [registry];
  collectDefaultMetrics({ register: registry });
  const moves = new Counter({
    name: 'holdfast_moves_total',
    help: 'Planned pod writes (moves) that were attempted. act is the type of write; result is done, gone (the pod no longer existed), moved or taken (another writer came first), refused (rejected by the API server) or unknown (no response).',
    registers,
    labelNames: ['act', 'result'],
  });
  const planDuration = new Histogram({
    name: 'holdfast_plan_duration_seconds',
    help: 'Duration of one planner run for one workload, aggregated over all workloads.',
    registers,
    buckets: [0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1],
  });
  const reconcileRequests = new Counter({
    name: 'holdfast_bells_total',
    help: 'Reconcile requests that the dispatcher sent to workflows. reason is the trigger; result is rung (sent) or failed (will be retried).',
    registers,
    labelNames: ['reason', 'result'],
  });
  const leader = new Gauge({
    name: 'holdfast_doorbell_elected',
    help: '1 if this process is the leader, which runs the dispatcher and sends reconcile requests; otherwise 0.',
    registers,
  });
  const watchFailures = new Counter({
    name: 'holdfast_watch_failures_total',
    help: 'Failed watches of the Kubernetes API, by resource. A failed watch is retried.',
    registers,
    labelNames: ['resource'],
  });
  const reconciles = createReconcileMetrics(registry, mode);
  const podWrites = createPodWriteMetrics(registry, mode);
  const hooks = createHookMetrics(registry, mode);
  const claims = createClaimCounters(registry, mode);
  const matches = createMatchCounters(registry, mode);
  exposeVersion(registry, readVersion());
  return {
    registry,
    mode,
    claims,
    matches,
    writeListeners: [podWrites.recordWrite, hooks.recordWrite],
    watchStores(stores) {
      for (const part of [reconciles, podWrites, hooks, claims, matches]) part.watchStores(stores);
      exposeStores(registry, { ...stores });
      exposeReplicas(registry, mode, stores);
      exposeClaims(registry, stores);
      exposeWaits(registry, stores, nowMs);
      exposeDeadlines(registry, stores, nowMs);
      exposeHookRuns(registry, mode, stores, nowMs);
    },
    moveEnded: (act, result) => moves.inc({ act, result }),
    planMade(workload, durationMs, isDone) {
      planDuration.observe(durationMs / 1000);
      reconciles.planMade(workload, durationMs, isDone);
    },
    recordReconcileRequest: (reason, result) => reconcileRequests.inc({ reason, result }),
    setLeader: (isLeader) => leader.set(isLeader ? 1 : 0),
    watchFailed: (resource) => watchFailures.inc({ resource }),
  };
}

export function exposeTemporal(registry: Registry, isUp: () => boolean): void {
  new Gauge({
    name: 'holdfast_temporal_up',
    help: '1 if this process has started its workers and Temporal passes its health check; otherwise 0.',
    registers: [registry],
    collect() {
      this.set(isUp() ? 1 : 0);
    },
  });
}

export function exposeTemporalDatabase(registry: Registry, isFailing: () => boolean): void {
  new Gauge({
    name: 'holdfast_temporal_database_failing',
    help: '1 if Temporal answers, but its database fails reads or writes; otherwise 0.',
    registers: [registry],
    collect() {
      this.set(isFailing() ? 1 : 0);
    },
  });
}

export function exposeOutageMode(registry: Registry, isActive: () => boolean): void {
  new Gauge({
    name: 'holdfast_outage_mode',
    help: '1 if this process is the leader and replaces pods itself because Temporal is unavailable; otherwise 0.',
    registers: [registry],
    collect() {
      this.set(isActive() ? 1 : 0);
    },
  });
}

/** Exports the freshness and size of each store, read at scrape time. */
function exposeStores(registry: Registry, stores: Record<string, StoreReader<KubernetesObject>>): void {
  const gauge = (name: string, help: string, value: (store: StoreReader<KubernetesObject>) => number) =>
    new Gauge({
      name,
      help,
      registers: [registry],
      labelNames: ['store'],
      collect() {
        for (const [store, reader] of Object.entries(stores)) this.set({ store }, value(reader));
      },
    });
  gauge(
    'holdfast_store_fresh',
    '1 if the in-memory cache of a resource is complete and its watch is healthy; otherwise 0.',
    (store) => (store.isFresh() ? 1 : 0),
  );
  gauge('holdfast_store_objects', 'Number of objects in the in-memory cache of a resource.', ({ size }) => size);
}
