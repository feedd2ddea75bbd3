import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { podIndexes, type Stores } from '../../activities/ports.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { releaseAt } from '../../test/support/fixtures/release-views.ts';
import { exposeBackupGauges } from '../backups/metrics.ts';
import { exposeVmMetrics } from '../compute-node/metrics.ts';
import { createAttemptCounter } from '../notifier/feature.ts';
import { exposeReleaseMetrics } from '../release/metrics.ts';
import { exposeTrialVolume } from '../temporal/built-in/trial-volume.ts';
import type { MetricsMode } from './mode.ts';
import { exposeClosedPaths } from './paths.ts';
import { createMetrics, exposeOutageMode, exposeTemporal, exposeTemporalDatabase, type Metrics } from './registry.ts';
import type { TimedWrite } from './write-timer.ts';

const NAMESPACE = 'games';
const STARTED_AT = '2026-01-01T00:00:00Z';

/** A controller's metrics, with every feature turned on. */
class Fixture {
  readonly metrics: Metrics;
  readonly stores = {
    gameDeployments: new ObjectStore<never>(),
    gameStatefulSets: new ObjectStore<never>(),
    pods: new ObjectStore<never>({ ...podIndexes }),
    controllerRevisions: new ObjectStore<never>(),
    hookRuns: new ObjectStore<never>(),
    hookTemplates: new ObjectStore<never>({}),
    computeNodes: new ObjectStore<never>(),
    releases: new ObjectStore<never>(),
    notifiers: new ObjectStore<never>(),
  };
  readonly #countAttempt: ReturnType<typeof createAttemptCounter>;
  #version = 0;

  constructor(mode: MetricsMode) {
    this.metrics = createMetrics(mode);
    const { registry } = this.metrics;
    const { computeNodes, releases, notifiers, ...shared } = this.stores;
    const none = { list: () => [] };
    this.metrics.watchStores(shared as unknown as Stores);
    exposeTemporal(registry, () => true);
    exposeTemporalDatabase(registry, () => false);
    exposeTrialVolume(registry, () => undefined, Date.now);
    exposeOutageMode(registry, () => false);
    exposeClosedPaths(registry, () => []);
    exposeVmMetrics(registry, mode, {
      computeNodes,
      backups: none,
      schedules: none,
      clusters: none,
      nowMs: Date.now,
    } as never);
    exposeBackupGauges(registry, mode, {
      local: {},
      backups: none,
      repositories: none,
      schedules: none,
      nowMs: Date.now,
    } as never);
    exposeReleaseMetrics(registry, mode, releases);
    this.#countAttempt = createAttemptCounter(registry, mode, notifiers);
  }

  put(
    store: keyof Fixture['stores'],
    name: string,
    fields: object,
    event: 'ADDED' | 'DELETED' = 'ADDED',
  ): KubernetesObject {
    this.#version += 1;
    const { metadata: extra } = fields as Partial<KubernetesObject>;
    const metadata = {
      ...extra,
      namespace: NAMESPACE,
      name,
      uid: `${store}/${name}`,
      resourceVersion: `${this.#version}`,
    };
    const object = { ...fields, metadata } as KubernetesObject;
    this.stores[store].apply(event, object as never);
    return object;
  }

  /** A workload that has created and deleted a pod. Returns the metadata of its dependents. */
  addRolledWorkload(name: string, kind: 'GameDeployment' | 'GameStatefulSet' = 'GameDeployment'): object {
    const store = kind === 'GameDeployment' ? 'gameDeployments' : 'gameStatefulSets';
    const { uid } = this.put(store, name, { kind, spec: {}, status: { replicas: 4 } }).metadata;
    const metadata = {
      ownerReferences: [{ apiVersion: 'tkex.tencent.com/v1alpha1', kind, name, uid, controller: true }],
    };
    const pod = this.put('pods', `${name}-0`, { metadata, spec: {} });
    this.metrics.planMade({ kind, namespace: NAMESPACE, name }, 2, true);
    this.#write({ plural: 'pods', verb: 'create', object: pod });
    this.#write({ plural: 'pods', verb: 'delete', ref: pod.metadata, options: {} });
    return metadata;
  }

  /** One healthy object of each kind. The HookRun has taken `seconds`. */
  addEveryKind(name: string, seconds = 1): void {
    this.addRolledWorkload(name, 'GameStatefulSet');
    const metadata = this.addRolledWorkload(name);
    this.put('hookTemplates', name, { spec: { metrics: [{ name }] } });
    const finishedAt = new Date(Date.parse(STARTED_AT) + seconds * 1000).toISOString();
    const metricResults = [{ name, phase: 'Successful', measurements: [{ finishedAt }] }];
    const status = { phase: 'Successful', startedAt: STARTED_AT, finishedAt, metricResults };
    const object = this.put('hookRuns', name, { metadata, status });
    this.#write({ plural: 'hookruns', verb: 'create', object });
    this.#write({ plural: 'hookruns', verb: 'replaceStatus', object });
    this.put('computeNodes', name, { status: { phase: 'Running', bootCount: 2 } });
    const stages = [{ name, members: 3, updating: 1, updated: 0, failed: 0 }];
    this.put('releases', name, { status: { phase: 'Progressing', stages } });
    this.#countAttempt(this.put('notifiers', name, {}) as never, 'Delivered');
  }

  /** The lines of Holdfast's own series. */
  async scrape(): Promise<string[]> {
    return (await this.metrics.registry.metrics()).match(/^(bkbcs|holdfast)_.*/gm) ?? [];
  }

  #write(write: object): void {
    for (const listener of this.metrics.writeListeners)
      listener({ ...write, seconds: 0.02, isDone: true } as TimedWrite);
  }
}

test.each([
  ['full', 6_000_000, 7_000_000],
  ['small', 30_000, 50_000],
] as const)('1,000 rolled workloads in the %s mode take %i to %i bytes', async (mode, least, most) => {
  const fixture = new Fixture(mode);
  for (let index = 0; index < 1_000; index += 1) fixture.addRolledWorkload(`workload-${index}`);
  const bytes = Buffer.byteLength(await fixture.metrics.registry.metrics());
  expect(bytes).toBeGreaterThan(least);
  expect(bytes).toBeLessThan(most);
});

describe('the small mode', () => {
  test('names no healthy object of any kind, and gains no series from further ones', async () => {
    const fixture = new Fixture('small');
    fixture.addEveryKind('first');
    const before = await fixture.scrape();
    fixture.addEveryKind('second');
    expect(await fixture.scrape()).toHaveLength(before.length);
    expect(before.filter((line) => /"(first|games)"/.test(line))).toEqual([]);
  });

  test('exports every metric of the full mode', async () => {
    const listNames = async (mode: MetricsMode): Promise<Set<string>> => {
      const fixture = new Fixture(mode);
      fixture.addEveryKind('first');
      const status = { fleet: { revisions: [{ name: 'match-1' }] } };
      fixture.put('gameDeployments', 'match', { kind: 'GameDeployment', spec: { fleet: {} }, status });
      return new Set((await fixture.scrape()).map((line) => line.replace(/[{ ].*/, '')));
    };
    expect(await listNames('small')).toEqual(await listNames('full'));
  });

  test('adds up the objects, and keeps the counts of deleted ones', async () => {
    const fixture = new Fixture('small');
    fixture.addEveryKind('first', 30);
    fixture.addEveryKind('second', 9);
    const counts = [
      'bkbcs_gamedeployment_pod_create_duration_seconds_count{status="success"} 2',
      'bkbcs_gamestatefulset_reconcile_duration_seconds_count{status="success"} 2',
      'bkbcs_hook_metric_exec_duration_seconds_max{phase="Successful"} 30',
      'bkbcs_hook_metric_exec_duration_seconds_min{phase="Successful"} 9',
      'holdfast_notifications_total{result="delivered"} 2',
    ];
    const gauges = [
      'bkbcs_gamedeployment_replicas 8',
      'bkbcs_hook_hookrun_survive_time_seconds{phase="Successful"} 30',
      'holdfast_computenode_boots 4',
      'holdfast_release_phase{phase="Progressing",reason=""} 2',
      'holdfast_release_members{state="waiting"} 4',
    ];
    expect(await fixture.scrape()).toEqual(expect.arrayContaining([...counts, ...gauges]));
    fixture.put('gameDeployments', 'first', { kind: 'GameDeployment' }, 'DELETED');
    fixture.put('gameStatefulSets', 'first', { kind: 'GameStatefulSet' }, 'DELETED');
    for (const store of ['hookTemplates', 'notifiers'] as const) fixture.put(store, 'first', {}, 'DELETED');
    expect(await fixture.scrape()).toEqual(expect.arrayContaining([...counts, 'bkbcs_gamedeployment_replicas 4']));
  });

  test('names the objects that are in trouble', async () => {
    const fixture = new Fixture('small');
    const conditions = ['Ready', 'Progressing'].map((type) => ({
      type,
      status: 'False',
      reason: 'ProgressDeadlineExceeded',
    }));
    fixture.put('gameDeployments', 'lobby', { kind: 'GameDeployment', spec: {}, status: { conditions } });
    fixture.put('releases', 'shards', releaseAt('MembersFailed'));
    const named = (await fixture.scrape()).flatMap(
      (line) => /^(\w+).*namespace="games",name="(\w+)"/.exec(line)?.slice(1).join(' ') ?? [],
    );
    expect(named).toEqual([
      'holdfast_workload_waiting_seconds lobby',
      'holdfast_workload_progress_deadline_exceeded_seconds lobby',
      'holdfast_release_stalled shards',
    ]);
  });

  test('keeps all labels of the metrics that the alerts use', () => {
    const { groups } = parse(readFileSync(new URL('../../deploy/chart/alerts.yaml', import.meta.url), 'utf8')) as {
      groups: { rules: { expr: string }[] }[];
    };
    // The allocator has only one mode.
    const names = groups.flatMap(({ rules }) =>
      rules.flatMap(({ expr }) => expr.match(/\b(bkbcs|holdfast)_(?!allocator_)\w+/g) ?? []),
    );
    const listLabels = (mode: MetricsMode): unknown[] => {
      const { registry } = new Fixture(mode).metrics;
      return names.map((name) => [
        name,
        (registry.getSingleMetric(name) as unknown as { labelNames: string[] }).labelNames,
      ]);
    };
    expect(names.length).toBeGreaterThan(10);
    expect(listLabels('small')).toEqual(listLabels('full'));
  });
});
