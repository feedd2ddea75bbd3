import { describe, expect, it, vi } from 'vitest';
import type { Move, Plan } from '../../core/workload/plan/types.ts';
import { LargeRollout, type LargeRolloutOptions, TICK_MS } from '../../test/support/fixtures/large-rollout.ts';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { IS_FULL, variants } from '../../test/support/tier.ts';
import { hashTriggerAnnotations } from './observation.ts';
import { waitForObservation } from './observe.ts';
import { PlanPacer } from './plan-pacer.ts';

useTestClock('manual');

describe('PlanPacer', () => {
  /** Starts to wait `elapsedMs` after a plan with 1,000 pods in flight. */
  function startWaiting(elapsedMs: number, signal = new AbortController().signal) {
    const fixture = new PodActivityFixture();
    fixture.monotonicMs = () => fixture.nowMs;
    const pacer = new PlanPacer(fixture.ports);
    pacer.recordPlan(fixture.workload, { moves: [], podsInFlight: 1_000 } as unknown as Plan, 0);
    fixture.nowMs += elapsedMs;
    const onDue = vi.fn<() => void>();
    return { fixture, onDue, due: pacer.waitUntilDue(signal).then(onDue) };
  }

  it('waits for what the wave has left of the interval', async () => {
    const { onDue } = startWaiting(600);
    await vi.advanceTimersByTimeAsync(399);
    expect(onDue).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    expect(onDue).toHaveBeenCalled();
  });

  it('does not delay a change that follows a quiet time', async () => {
    await expect(startWaiting(1_000).due).resolves.toBeUndefined();
  });

  it('stops waiting when the workload changes, but not when another one does', async () => {
    const { fixture, onDue } = startWaiting(0);
    const { cluster, workload } = fixture;
    cluster.put('gamedeployments', { ...workload, metadata: { namespace: 'default', name: 'other' } });
    await vi.advanceTimersByTimeAsync(0);
    expect(onDue).not.toHaveBeenCalled();
    cluster.put('gamedeployments', { ...workload, spec: { ...workload.spec, updateStrategy: { paused: true } } });
    await vi.advanceTimersByTimeAsync(0);
    expect(onDue).toHaveBeenCalled();
  });

  it.each([
    { checkpointMs: 0, expectedMs: 20 },
    { checkpointMs: 30, expectedMs: 120 },
    { checkpointMs: 900, expectedMs: 500 },
  ])('collects changes for longer after a slow checkpoint: %j', async ({ checkpointMs, expectedMs }) => {
    const pacer = new PlanPacer(new PodActivityFixture().ports);
    pacer.recordCheckpoint(checkpointMs);
    const onCollected = vi.fn<() => void>();
    void pacer.collectChanges(new AbortController().signal).then(onCollected);
    await vi.advanceTimersByTimeAsync(expectedMs - 1);
    expect(onCollected).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    expect(onCollected).toHaveBeenCalled();
  });

  it('stops waiting on cancellation', async () => {
    const canceled = new AbortController();
    const { due } = startWaiting(0, canceled.signal);
    canceled.abort(new Error('canceled'));
    await expect(due).rejects.toThrow('canceled');
  });
});

describe('after a wave that starts the only pod in flight among 3,000', () => {
  const CREATE = { act: 'create', pod: 'lobby-a' } as Move;

  async function startWaiting(applied = [CREATE], podsInFlight = 0) {
    const fixture = new PodActivityFixture();
    const pacer = new PlanPacer(fixture.ports);
    pacer.recordPlan(fixture.workload, { moves: [CREATE], podsInFlight, podCount: 3_000 } as Plan, 0);
    pacer.recordWave(applied);
    const onDue = vi.fn<() => void>();
    void pacer.waitUntilDue(new AbortController().signal).then(onDue);
    fixture.adopt(aPod('r2', 'lobby-a').notReady(0).build());
    await vi.advanceTimersByTimeAsync(0);
    return { fixture, onDue };
  }

  it.each<[string, (fixture: PodActivityFixture) => unknown]>([
    [
      'the pod is ready',
      ({ cluster }) => cluster.touch('lobby-a', (pod) => Object.assign(pod, { status: aPod('r2').build().status })),
    ],
    [
      'the pod has failed',
      ({ cluster }) => cluster.touch('lobby-a', (pod) => Object.assign(pod.status!, { phase: 'Failed' })),
    ],
    [
      'the workload is edited',
      ({ cluster, workload }) =>
        cluster.put('gamedeployments', { ...workload, spec: { ...workload.spec, replicas: 9 } }),
    ],
    ['750 ms have passed', () => vi.advanceTimersByTime(750)],
  ])('the next plan waits until %s', async (_, change) => {
    const { fixture, onDue } = await startWaiting();
    expect(onDue).not.toHaveBeenCalled();
    change(fixture);
    await vi.advanceTimersByTimeAsync(0);
    expect(onDue).toHaveBeenCalled();
  });

  it.each([
    ['the write has failed', [], 0],
    ['other pods are in flight', [CREATE], 2],
  ])('the next plan does not wait if %s', async (_, applied, podsInFlight) => {
    expect((await startWaiting(applied, podsInFlight)).onDue).toHaveBeenCalled();
  });
});

it('plans a waiting workload once for each batch of changes', async () => {
  const fixture = new PodActivityFixture({ replicas: 1 });
  const { cluster, ports, workload } = fixture;
  fixture.adopt(aPod('r2', 'lobby-a').notReady(1_000).build());
  const request = fixture.observeRequest({ handled: { generation: 1, triggers: hashTriggerAnnotations(workload) } });
  const observation = waitForObservation(ports, request, new AbortController().signal);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(fixture.plans).toBe(1);
  cluster.touch('lobby-a');
  await vi.advanceTimersByTimeAsync(1);
  cluster.touch('lobby-a');
  await vi.advanceTimersByTimeAsync(1_000);
  expect(fixture.plans).toBe(2);
  cluster.touch('lobby-a', (pod) => Object.assign(pod, { status: aPod('r2').build().status }));
  await vi.advanceTimersByTimeAsync(1_000);
  expect((await observation).counts.available).toBe(1);
});

async function simulate(options: LargeRolloutOptions): Promise<{ readsPerPod: number; msPerPod: number }> {
  const rollout = new LargeRollout(options);
  const run = { isOver: false };
  const done = rollout.run().finally(() => {
    run.isOver = true;
  });
  while (!run.isOver) {
    rollout.tick();
    vi.advanceTimersByTime(TICK_MS);
    await new Promise(setImmediate);
  }
  await done;
  return { readsPerPod: rollout.podsRead / options.pods, msPerPod: rollout.elapsedMs / options.pods };
}

describe('a workload of ten times the size', () => {
  const cases = (['GameDeployment', 'GameStatefulSet'] as const).flatMap((kind) =>
    (['RollingUpdate', 'InplaceUpdate'] as const).flatMap((type) =>
      (['roll', 'create'] as const).map((operation) => ({ kind, type, operation })),
    ),
  );

  it.each(variants(cases))('is read a bounded number of times, and is no slower per pod: %j', async (options) => {
    const pods = IS_FULL ? 300 : 100;
    const small = await simulate({ ...options, pods });
    const large = await simulate({ ...options, pods: 10 * pods });
    // With a plan for every change, the larger roll reads thousands of pods for each one that it updates.
    expect(large.readsPerPod).toBeLessThan(250);
    expect(large.msPerPod).toBeLessThanOrEqual(small.msPerPod);
  });
});
