import { describe, expect, it } from 'vitest';
import type { GameDeploymentStatus } from '../../crds/game-deployment.ts';
import { eventually } from '../../test/support/eventually.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, type FakeAttempt, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { hashTriggerAnnotations } from './observation.ts';
import { observe } from './observe.ts';
import type { ObserveRequest, WorkloadObservation } from './types.ts';

useTestClock('skipping');

const runObserve = (
  fixture: PodActivityFixture,
  changes: Partial<ObserveRequest> = {},
  attempt: FakeAttempt = anAttempt(),
) => observe(fixture.ports, fixture.observeRequest({ handled: handled(fixture), ...changes }), attempt);

const handled = ({ workload }: PodActivityFixture) => ({ generation: 1, triggers: hashTriggerAnnotations(workload) });

const acts = ({ moves }: WorkloadObservation) => moves.map(({ act, pod }) => `${act} ${pod}`);

describe('observe', () => {
  it('returns immediately for a settled workload, without an API request', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.adopt(aPod('r2', 'lobby-a').build());
    const observed = await runObserve(fixture);
    expect(observed).toMatchObject({
      gone: false,
      updateRevision: 'r2',
      stableRevision: 'r1',
      moves: [],
      reached: true,
    });
    expect(fixture.cluster.requests).toEqual([]);
  });

  it('plans creates for missing pods', async () => {
    const fixture = new PodActivityFixture({ replicas: 2 });
    const observed = await runObserve(fixture);
    expect(observed.moves.map(({ act }) => act)).toEqual(['create', 'create']);
    expect(observed.firstCreation).toBe(true);
  });

  it('returns immediately with no moves if the UID differs', async () => {
    const fixture = new PodActivityFixture({ replicas: 2 });
    const observed = await runObserve(fixture, { uid: 'uid-before' });
    expect(observed).toMatchObject({ gone: false, uid: 'uid-lobby', moves: [] });
  });

  it('reports gone only after a consistent read', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.isWatchPaused = true;
    fixture.cluster.remove('gamedeployments', 'lobby');
    expect((await runObserve(fixture)).gone).toBe(false);
    fixture.cluster.catchUp();
    expect((await runObserve(fixture)).gone).toBe(true);
    expect(fixture.cluster.requests).toEqual(['get gamedeployments lobby']);
  });

  it('plans no moves for a terminating workload', async () => {
    const fixture = new PodActivityFixture({ replicas: 3 });
    fixture.cluster.put('gamedeployments', {
      ...fixture.workload,
      metadata: { ...fixture.workload.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' },
    });
    expect(await runObserve(fixture)).toMatchObject({ gone: false, deleting: true, moves: [] });
  });
});

describe('the fence that observe returns', () => {
  it('is reset if an etcd restore made it unreachable', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.adopt(aPod('r2', 'lobby-a').build());
    const [alive] = fixture.cluster.all('pods');
    const fence = { written: { gamedeployments: '1000000' }, gone: [alive?.metadata.uid ?? ''] };
    const { fence: observed } = await runObserve(fixture, { fence, quorum: true });
    expect(observed).toMatchObject({ isReset: true, gone: [] });
    expect((await runObserve(fixture, { fence: { ...observed } })).moves).toEqual([]);
    expect(fixture.cluster.requests.filter((request) => request.startsWith('list pods'))).toHaveLength(1);
  });

  it('is raised to the consistent read that resolved a write', async () => {
    const fixture = new PodActivityFixture({ replicas: 2 });
    const [pod] = [fixture.adopt(aPod('r1', 'lobby-a').build()), fixture.adopt(aPod('r1', 'lobby-b').build())];
    fixture.cluster.isWatchPaused = true;
    const committed = fixture.cluster.touch('lobby-a');
    const { uid, resourceVersion } = pod.metadata;
    const unresolved = [{ act: 'close-gate', pod: 'lobby-a', uid, resourceVersion, outcome: 'unknown' } as const];
    const observed = await runObserve(fixture, { quorum: true, context: fixture.context({ unresolved }) });
    expect(observed.unresolved).toEqual([]);
    expect(observed.fence.written.pods).toBe(committed.metadata.resourceVersion);
  });

  it('is raised to the versions in the stores', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    const pod = fixture.adopt(aPod('r2', 'lobby-a').build());
    const observed = await runObserve(fixture, { fence: { written: {}, gone: ['uid-gone'] } });
    expect(observed.fence).toMatchObject({ written: { pods: pod.metadata.resourceVersion }, gone: [] });
  });

  it('lists a pod as gone if it has an unresolved write and a consistent read omits it', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    const unresolved = [
      { act: 'delete', pod: 'lobby-x', uid: 'uid-x', resourceVersion: '5', outcome: 'unknown' } as const,
    ];
    const observed = await runObserve(fixture, { quorum: true, context: fixture.context({ unresolved }) });
    expect(observed.fence.gone).toEqual(['uid-x']);
  });
});

describe('observe reads its own writes', () => {
  it('waits for the store to reach the written version', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.cluster.isWatchPaused = true;
    const pod = fixture.adopt(aPod('r2', 'lobby-a').build());
    const written = { pods: pod.metadata.resourceVersion! };
    const pending = runObserve(fixture, { fence: { written, gone: [] } });
    fixture.cluster.catchUp();
    expect(acts(await pending)).toEqual([]);
    expect(fixture.cluster.requests).toEqual([]);
  });

  it('waits for the store to show a pod deletion', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.adopt(aPod('r2', 'lobby-a').build());
    const pending = runObserve(fixture, { fence: { written: {}, gone: ['uid-lobby-a'] } });
    fixture.cluster.touch('lobby-a', ({ metadata }) => Object.assign(metadata, { deletionTimestamp: 'now' }));
    expect((await pending).moves.map(({ act }) => act)).toEqual(['create']);
  });

  it('uses a consistent read on request', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.cluster.isWatchPaused = true;
    fixture.adopt(aPod('r2', 'lobby-a').build());
    expect(acts(await runObserve(fixture, { quorum: true }))).toEqual([]);
    expect(fixture.cluster.requests).toContain('list pods');
  });

  it('bypasses a store that has an older generation than the handled one', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.adopt(aPod('r2', 'lobby-a').build());
    fixture.cluster.isWatchPaused = true;
    fixture.cluster.put('gamedeployments', {
      ...fixture.workload,
      metadata: { ...fixture.workload.metadata, generation: 2 },
    });
    const observed = await runObserve(fixture, {
      handled: { generation: 2, triggers: hashTriggerAnnotations(fixture.workload) },
    });
    expect(observed.generation).toBe(2);
    expect(fixture.cluster.requests).toContain('get gamedeployments lobby');
  });

  it('throws instead of returning an empty observation if the API server times out', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.fail({ verb: 'list', plural: 'pods', error: apiError('timeout') });
    await expect(runObserve(fixture, { quorum: true })).rejects.toThrow('timeout');
  });
});

describe('a waiting observation', () => {
  it('waits while pods start, and returns when another pod can be moved', async () => {
    const fixture = new PodActivityFixture({ replicas: 2, updateStrategy: { maxUnavailable: 1 } });
    fixture.runClock();
    fixture.adopt(aPod('r1', 'lobby-a').build());
    fixture.adopt(aPod('r2', 'lobby-b').notReady(1_000).build());
    let observed: WorkloadObservation | undefined;
    const pending = runObserve(fixture).then((observation) => {
      observed = observation;
    });
    await eventually('the first plan is made', () => fixture.plans > 0);
    expect(observed).toBeUndefined();
    fixture.cluster.touch('lobby-b', (pod) => Object.assign(pod, { status: aPod('r2').build().status }));
    await eventually('the observation returns', () => observed);
    await pending;
    expect(acts(observed!)).toEqual(['delete lobby-a']);
  });

  it('returns immediately for a new generation', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.adopt(aPod('r2', 'lobby-a').notReady(1_000).build());
    const observed = await runObserve(fixture, { handled: { generation: 0, triggers: '' } });
    expect(observed.inTransition).toBe(true);
  });

  it('returns when the resume annotation changes', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.adopt(aPod('r2', 'lobby-a').notReady(1_000).build());
    const pending = runObserve(fixture);
    fixture.cluster.put('gamedeployments', {
      ...fixture.workload,
      metadata: { ...fixture.workload.metadata, annotations: { 'holdfast.dev/resume': 'r2/1' } },
    });
    expect((await pending).spec.resumeToken).toBe('r2/1');
  });

  it('ends immediately on cancellation', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.adopt(aPod('r2', 'lobby-a').notReady(1_000).build());
    const attempt = anAttempt();
    const pending = runObserve(fixture, {}, attempt);
    attempt.cancel();
    await expect(pending).rejects.toThrow(/abort/);
  });
});

describe('observe edge cases', () => {
  it('reports a template without a revision and plans no moves', async () => {
    const fixture = new PodActivityFixture({
      replicas: 3,
      template: { spec: { containers: [{ name: 'game', image: 'new' }] } },
    });
    expect(await runObserve(fixture)).toMatchObject({ updateRevision: null, moves: [] });
  });

  it('drops issued names whose pods exist', async () => {
    const fixture = new PodActivityFixture({ replicas: 1 });
    fixture.adopt(aPod('r2', 'lobby-a').build());
    const issued = [{ pod: 'lobby-a', revision: 'r2' }];
    expect((await runObserve(fixture, { context: fixture.context({ issued }) })).issued).toEqual([]);
  });
});

describe('recovery after the workflow state is lost', () => {
  it.each([
    ['takes the stable revision from canary.revision', { canary: { revision: 'r1' }, currentRevision: 'r2' }, 'r1'],
    ['falls back to currentRevision', { currentRevision: 'r2' }, 'r2'],
    ['falls back to the oldest live revision', {}, 'r1'],
    ['ignores a revision that is not recorded', { canary: { revision: 'r0' } }, 'r1'],
  ])('%s', async (_title, status, want) => {
    const fixture = new PodActivityFixture({ replicas: 2 });
    fixture.cluster.put('gamedeployments', { ...fixture.workload, status });
    fixture.adopt(aPod('r1', 'lobby-a').build());
    fixture.adopt(aPod('r2', 'lobby-b').build());
    const context = fixture.context({ stableRevision: undefined });
    expect((await runObserve(fixture, { context })).stableRevision).toBe(want);
  });

  async function recover(status: GameDeploymentStatus): Promise<WorkloadObservation['recovered']> {
    const fixture = new PodActivityFixture({ replicas: 2 });
    const known = { canary: { revision: 'r1' }, updateRevision: 'r2', currentStepIndex: 3, ...status };
    fixture.cluster.put('gamedeployments', { ...fixture.workload, status: known });
    const labels = { 'holdfast.dev/attempt': '2' };
    const metadata = { name: 'run', namespace: 'default', labels, ownerReferences: [fixture.owner] };
    fixture.cluster.put('hookruns', { metadata, spec: { metrics: [] } } as never);
    fixture.adopt(aPod('r1', 'lobby-a').build());
    fixture.adopt(aPod('r2', 'lobby-b').build());
    const context = fixture.context({ stableRevision: undefined, allowance: null });
    return (await runObserve(fixture, { context })).recovered;
  }

  it('recovers the step and pause from the status', async () => {
    const paused = { stepIndex: 3, paused: true, aborted: false, partial: true, pausedBy: 'PausedByCanaryPauseStep' };
    expect(await recover({ pauseConditions: [{ reason: 'PausedByCanaryPauseStep' }] })).toEqual(paused);
    // BCS operators may set both reasons.
    const both = [{ reason: 'PausedByUser' as const }, { reason: 'PausedByCanaryPauseStep' as const }];
    expect(await recover({ pauseConditions: both })).toEqual(paused);
  });

  it('recovers the HookRun and attempt of a failed step hook', async () => {
    const pauseConditions = [{ reason: 'PausedByStepBasedHook' as const }];
    const canary = { revision: 'r1', currentStepHookRun: 'run' };
    const failed = { paused: true, pausedBy: 'PausedByStepBasedHook', hookRun: 'run', hookAttempt: 2 };
    expect(await recover({ pauseConditions, canary })).toMatchObject(failed);
  });

  it('recovers a pause command that is listed after a failure', async () => {
    const pauseConditions = [{ reason: 'PausedByStepBasedHook' as const }, { reason: 'PausedByUser' as const }];
    expect(await recover({ pauseConditions })).toMatchObject({
      pausedBy: 'PausedByStepBasedHook',
      hasPauseCommand: true,
    });
  });
});
