import type { Client } from '@temporalio/client';
import { describe, expect, test, vi } from 'vitest';
import { getCachedState, planWithBlockers } from '../../activities/workload/plan-input.ts';
import { POD_UID_LABEL, RELEASE_LABEL, SUSPEND_ANNOTATION } from '../../core/well-known-keys.ts';
import type { FirstSeenTimes } from '../../core/workload/status/blocked-since.ts';
import { computeStatus } from '../../core/workload/status/status.ts';
import type { GameDeployment, GameDeploymentStatus } from '../../crds/game-deployment.ts';
import { KEY, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { aGameStatefulSet } from '../../test/support/fixtures/stateful-sets.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import type { EventQueue } from '../dispatch/work-queue.ts';
import { createHookRunController } from '../hooks/controller.ts';
import { createWorkloadController } from './controller.ts';
import { scanRollouts } from './rollout-scan.ts';
import { findStaleKeys, isSettledWorkload } from './staleness.ts';

useTestClock('skipping');

const LOBBY = 'gamedeployment/default/lobby';

/** A settled workload with two pods at r2 and an up-to-date status. */
class SettledFixture extends PodActivityFixture {
  constructor() {
    super({ replicas: 2 });
    for (const name of ['lobby-a', 'lobby-b']) this.adopt(aPod('r2', name).readyFor(60_000).build());
    this.change({ metadata: { generation: 3 } });
    this.change({ status: { observedGeneration: 3, currentRevision: 'r2', updateRevision: 'r2' } });
    this.change({ status: this.#computeStatus() });
  }

  get lobby(): GameDeployment {
    return this.cluster.all<GameDeployment>('gamedeployments')[0]!;
  }

  change({ metadata = {}, status = {} }: { metadata?: object; status?: GameDeploymentStatus }): void {
    const { lobby } = this;
    const next = { ...lobby, metadata: { ...lobby.metadata, ...metadata }, status: { ...lobby.status, ...status } };
    this.cluster.put('gamedeployments', next);
  }

  /** The stale workloads and HookRuns. */
  async stale(): Promise<string[]> {
    const { scans = [] } = createHookRunController(this.ports);
    return (await Promise.all([findStaleKeys(this.ports), ...scans.map((scan) => scan.find())])).flat();
  }

  /** Recomputes the status. `since` holds the start time of each blocking reason. */
  report(since: FirstSeenTimes): void {
    this.change({ status: this.#computeStatus(since) });
  }

  #computeStatus(since: FirstSeenTimes = {}): GameDeploymentStatus {
    const context = this.context({ stableRevision: 'r2', allowance: null });
    const snapshot = getCachedState(this.ports, { key: KEY, context, fence: { written: {}, gone: [] } })!;
    const state = { view: null, moving: false, consumedResume: ['r1/0'], since };
    return computeStatus({ planInput: snapshot.input, plan: planWithBlockers(snapshot), ...state });
  }
}

test('a settled workload is not stale', async () => {
  expect(await new SettledFixture().stale()).toEqual([]);
});

test('a workload that waits for a pod is not settled, even with an accurate status', () => {
  const fixture = new SettledFixture();
  expect(isSettledWorkload(fixture.ports, fixture.lobby)).toBe(true);
  fixture.cluster.touch('lobby-a', (pod) => Object.assign(pod, { status: aPod('r2').notReady(1_000).build().status }));
  fixture.report({});
  expect(isSettledWorkload(fixture.ports, fixture.lobby)).toBe(false);
});

test('a blocked workload whose status includes the start time is not stale', async () => {
  const fixture = new SettledFixture();
  fixture.change({ metadata: { annotations: { [SUSPEND_ANNOTATION]: 'true' } } });
  fixture.report({ Suspended: fixture.nowMs - 600_000 });
  expect(fixture.lobby.status?.conditions?.[0]?.message).toMatch(/since/);
  expect(await fixture.stale()).toEqual([]);
});

describe.each(['Waiting', 'Updated'] as const)('a member of a Release at the gate %s', (gate) => {
  /** Its pods are at r2, which is its stable revision before the update, and its new one after it. */
  function aMember(): SettledFixture {
    const fixture = new SettledFixture();
    const conditions = fixture.lobby.status?.conditions?.map((each) =>
      each.type === 'Ready' ? { ...each, status: 'False' as const, reason: 'PausedByRelease' } : each,
    );
    const revisions = gate === 'Waiting' ? { updateRevision: 'r1' } : { currentRevision: 'r1' };
    fixture.change({
      metadata: { labels: { [RELEASE_LABEL]: 'shards' } },
      status: { ...revisions, conditions, release: { name: 'shards', gate } },
    });
    return fixture;
  }

  const temporalWith = (...workflowIds: string[]) =>
    ({ workflow: { list: () => workflowIds.map((workflowId) => ({ workflowId })) } }) as unknown as Client;

  test('is left alone by the resync while its rollout runs', async () => {
    const fixture = aMember();
    expect(await fixture.stale()).toEqual([]);
    expect(await scanRollouts(fixture.ports, temporalWith(`${LOBBY}/rollout`))).toEqual([]);
    expect(isSettledWorkload(fixture.ports, fixture.lobby)).toBe(false);
  });

  test('is woken if its rollout is lost', async () => {
    expect(await scanRollouts(aMember().ports, temporalWith())).toEqual([LOBBY]);
  });

  test('is woken by a new leader', () => {
    const queue = { enqueue: vi.fn(), setReconciling: vi.fn() };
    const ports = { ...aMember().ports, recorder: { record: vi.fn() } };
    const controller = createWorkloadController(ports, temporalWith(), { onChange: () => () => undefined });
    for (const unsubscribe of controller.watch(queue as unknown as EventQueue)) unsubscribe();
    expect(queue.enqueue.mock.calls).toEqual([[LOBBY, 'resync', 'object']]);
  });

  test.each<[string, (fixture: SettledFixture) => unknown]>([
    ['an unobserved generation', (fixture) => fixture.change({ metadata: { generation: 4 } })],
    ['a missing pod', (fixture) => fixture.cluster.remove('pods', 'lobby-a')],
    [
      'an unready pod',
      (fixture) =>
        fixture.cluster.touch('lobby-a', (pod) => Object.assign(pod, aPod('r2', 'lobby-a').notReady(1_000).build())),
    ],
    ['a pod that has recovered since its status', (fixture) => fixture.change({ status: { readyReplicas: 1 } })],
    [
      'a pod at another revision',
      (fixture) => {
        fixture.cluster.remove('pods', 'lobby-a');
        fixture.adopt(aPod('r1').readyFor(60_000).build());
      },
    ],
    ['no release label', (fixture) => fixture.change({ metadata: { labels: {} } })],
    ['a suspension', (fixture) => fixture.change({ metadata: { annotations: { [SUSPEND_ANNOTATION]: 'true' } } })],
  ])('is stale with %s', async (_, mutate) => {
    const fixture = aMember();
    mutate(fixture);
    expect(await fixture.stale()).toEqual([LOBBY]);
  });
});

describe('detects as stale', () => {
  const cases: [string, (fixture: SettledFixture) => unknown][] = [
    ['an unobserved generation', (fixture) => fixture.change({ metadata: { generation: 4 } })],
    ['a workload with status.moving set', (fixture) => fixture.change({ status: { moving: true } })],
    ['a rollout in progress', (fixture) => fixture.change({ status: { currentRevision: 'r1' } })],
    ['a missing pod', (fixture) => fixture.cluster.remove('pods', 'lobby-a')],
    ['a surplus pod', (fixture) => fixture.adopt(aPod('r2').readyFor(60_000).build())],
    [
      'a pod at another revision, as left by an interrupted rollback',
      (fixture) => {
        fixture.cluster.remove('pods', 'lobby-a');
        fixture.adopt(aPod('r1').readyFor(60_000).build());
      },
    ],
    [
      'a pod that became unready, even though no move is needed',
      (fixture) =>
        fixture.cluster.touch('lobby-a', (pod) => Object.assign(pod, aPod('r2', 'lobby-a').notReady(1_000).build())),
    ],
    [
      'a new suspend annotation',
      (fixture) => fixture.change({ metadata: { annotations: { [SUSPEND_ANNOTATION]: 'true' } } }),
    ],
    ['a deleted revision', (fixture) => fixture.cluster.remove('controllerrevisions', 'r2')],
    [
      'a condition message that another release worded differently',
      (fixture) =>
        fixture.change({
          status: { conditions: fixture.lobby.status?.conditions?.map((c) => ({ ...c, message: 'Old.' })) },
        }),
    ],
    [
      'an unused HookRun',
      (fixture) => {
        const creationTimestamp = new Date(fixture.ports.nowMs() - 600_000).toISOString();
        const labels = { [POD_UID_LABEL]: 'gone' };
        const metadata = {
          name: 'run',
          namespace: 'default',
          labels,
          ownerReferences: [fixture.owner],
          creationTimestamp,
        };
        fixture.cluster.put('hookruns', { metadata, spec: { metrics: [] }, status: { phase: 'Successful' } } as never);
      },
    ],
    [
      'a workload whose check throws',
      (fixture) =>
        Object.assign(fixture.ports, {
          newSeed: () => {
            throw new Error('injected error');
          },
        }),
    ],
  ];
  test.each(cases)('%s', async (_, mutate) => {
    const fixture = new SettledFixture();
    mutate(fixture);
    expect(await fixture.stale()).toEqual([LOBBY]);
  });

  test('only those HookRuns that are overdue', async () => {
    const fixture = new SettledFixture();
    const ago = (seconds: number) => new Date(fixture.ports.nowMs() - seconds * 1000).toISOString();
    const run = (name: string, status: object, fields: object = {}) => {
      const spec = { metrics: [{ name: 'm', interval: '10m', provider: {} }], ...fields };
      fixture.cluster.put('hookruns', { metadata: { namespace: 'default', name }, spec, status } as never);
    };
    const measured = (seconds: number, fields: object = {}) => ({
      ...{ phase: 'Running', startedAt: ago(3600) },
      metricResults: [{ name: 'm', phase: 'Running', measurements: [{ phase: 'Failed', finishedAt: ago(seconds) }] }],
      ...fields,
    });
    run('never-begun', {});
    run('waits', measured(500));
    run('is-measured-now', measured(630));
    run('is-overdue', measured(700));
    run('is-to-end', measured(500), { terminate: true });
    run('past-its-deadline', measured(500), { activeDeadlineSeconds: 3000 });
    run('over', { phase: 'Successful', finishedAt: ago(9999) });
    run('to-be-deleted-soon', { phase: 'Failed', finishedAt: ago(50) }, { ttlSecondsAfterFinished: 60 });
    run('left-behind', { phase: 'Failed', finishedAt: ago(200) }, { ttlSecondsAfterFinished: 60 });
    const overdue = ['is-overdue', 'is-to-end', 'left-behind', 'never-begun', 'past-its-deadline'];
    expect((await fixture.stale()).sort()).toEqual(overdue.map((name) => `hookrun/default/${name}`));
  });

  test.each<[string, object, string | undefined, string[]]>([
    ['that was deleted', {}, undefined, ['hookrun/default/canary']],
    ['that has finished', {}, 'Failed', ['hookrun/default/canary']],
    ['unless it is still running', {}, 'Running', []],
    [
      'unless the rollout has already paused after its deletion',
      { pauseConditions: [{ reason: 'HookFailed' }] },
      undefined,
      [],
    ],
  ])('a HookRun of a canary step %s', async (_, status, phase, expected) => {
    const fixture = new SettledFixture();
    const startedAt = new Date(fixture.ports.nowMs()).toISOString();
    if (phase !== undefined)
      fixture.cluster.put('hookruns', {
        ...{ metadata: { namespace: 'default', name: 'canary' }, status: { phase, startedAt } },
        spec: { metrics: [{ name: 'm', interval: '10m', provider: {} }] },
      } as never);
    fixture.change({ status: { canary: { revision: 'r2', currentStepHookRun: 'canary' }, ...status } });
    expect((await fixture.stale()).filter((key) => key.startsWith('hookrun/'))).toEqual(expected);
  });

  test('a GameStatefulSet whose generation the status does not know', async () => {
    const fixture = new SettledFixture();
    const db = (name: string) => ({
      ...aGameStatefulSet({ replicas: 0 }),
      metadata: { namespace: 'default', name, generation: 1 },
      status: { currentRevision: 'r1', updateRevision: 'r1', moving: false },
    });
    fixture.cluster.put('gamestatefulsets', db('new'));
    expect(await fixture.stale()).toEqual(['gamestatefulset/default/new']);
  });
});
