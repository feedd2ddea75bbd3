import { describe, expect, it, vi } from 'vitest';
import { getReadinessGateState, revisionOf } from '../../core/pods/predicates.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { errorFromResponse } from '../../kubernetes/error-classification.ts';
import { eventually } from '../../test/support/eventually.ts';
import { apiError, type Fault } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, moveTargetOf, PodActivityFixture, summaryOf } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { runMoves } from './moves.ts';

useTestClock('skipping');

const run = (fixture: PodActivityFixture, items: Move[], attempt = anAttempt()) =>
  runMoves(fixture.ports, fixture.moveRequest(items), attempt);

const create: Move = { act: 'create', pod: 'lobby-new', revision: 'r2', reason: 'test' };

const IN_PLACE = { updateStrategy: { type: 'InplaceUpdate' } } as const;

describe('createPods', () => {
  it('creates a RollingUpdate pod in one write', async () => {
    const fixture = new PodActivityFixture();
    expect(summaryOf(await run(fixture, [create]))).toEqual({ done: 1, moved: 0, unresolved: [] });
    expect(fixture.cluster.requests).toEqual(['create pods lobby-new']);
  });

  it('creates the pod and opens its readiness gate in two writes', async () => {
    const fixture = new PodActivityFixture(IN_PLACE);
    const result = await run(fixture, [create]);
    expect(summaryOf(result)).toEqual({ done: 1, moved: 0, unresolved: [] });
    const pod = fixture.cluster.pod('lobby-new')!;
    expect([revisionOf(pod), getReadinessGateState(pod)]).toEqual(['r2', 'open']);
    expect(result.written.pods).toBe(pod.metadata.resourceVersion);
    expect(fixture.cluster.requests).toEqual(['create pods lobby-new', 'patch pods lobby-new']);
  });

  it('opens the readiness gate without waiting for the scheduler or the kubelet', async () => {
    const fixture = new PodActivityFixture(IN_PLACE);
    fixture.cluster.hasKubelet = false;
    await run(fixture, [create]);
    const pod = fixture.cluster.pod('lobby-new')!;
    expect([pod.spec.nodeName, getReadinessGateState(pod)]).toEqual([undefined, 'open']);
  });

  it('makes the store wait for a created pod at once, to detect a watch that drops events', async () => {
    const fixture = new PodActivityFixture();
    const awaited = vi.spyOn(fixture.cluster.stores.pods, 'whenReached');
    const { written } = await run(fixture, [create]);
    expect(awaited.mock.calls.map(([version]) => version)).toEqual([written.pods]);
  });

  it('opens the readiness gate of a pod that an earlier attempt created', async () => {
    const fixture = new PodActivityFixture(IN_PLACE);
    const clearConditions = (pod: Pod) => Object.assign(pod.status!, { conditions: [] });
    fixture.adopt(aPod('r2', 'lobby-new').with(clearConditions).build());
    expect(summaryOf(await run(fixture, [create]))).toEqual({ done: 1, moved: 0, unresolved: [] });
    expect(getReadinessGateState(fixture.cluster.pod('lobby-new')!)).toBe('open');
  });

  it('needs no consistent read after a create that a busy API server did not take', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.fail({ verb: 'create', error: errorFromResponse(429, '', '1') });
    expect(await run(fixture, [create])).toMatchObject({ done: 0, moved: 1, unresolved: [], quorum: false });
  });

  it('counts the create as done even if the readiness gate patch fails', async () => {
    const fixture = new PodActivityFixture(IN_PLACE);
    fixture.cluster.fail({ verb: 'patch', error: apiError('forbidden') });
    expect(summaryOf(await run(fixture, [create]))).toEqual({ done: 1, moved: 0, unresolved: [] });
  });

  it.each<[string, Fault, ReturnType<typeof summaryOf>]>([
    [
      'leaves a create that a quota rejects unresolved',
      { verb: 'create', error: apiError('forbidden', 'exceeded quota') },
      { done: 0, moved: 0, unresolved: ['create lobby-new refused'] },
    ],
    [
      'reports done if the pod was created but the response was lost',
      { verb: 'create', error: apiError('network'), commits: true },
      { done: 1, moved: 0, unresolved: [] },
    ],
    [
      'reports an unknown outcome if the request was lost',
      { verb: 'create', error: apiError('network') },
      { done: 0, moved: 0, unresolved: ['create lobby-new unknown'] },
    ],
    [
      'leaves nothing unresolved if the request was never sent',
      { verb: 'create', error: apiError('network', 'refused', false) },
      { done: 0, moved: 1, unresolved: [] },
    ],
  ])('%s', async (_title, fault, want) => {
    const fixture = new PodActivityFixture();
    fixture.cluster.fail(fault);
    expect(summaryOf(await run(fixture, [create]))).toEqual(want);
  });

  it('describes the rejection', async () => {
    const fixture = new PodActivityFixture();
    fixture.cluster.fail({ verb: 'create', error: apiError('forbidden', 'exceeded quota: pods') });
    expect((await run(fixture, [create])).refusal).toBe('Creating pod lobby-new was rejected: exceeded quota: pods');
  });

  it.each([
    [
      'treats AlreadyExists as done if controller and revision match',
      true,
      'r2',
      { done: 1, moved: 0, unresolved: [] },
      false,
    ],
    [
      'abandons the name if the existing pod has another revision',
      true,
      'r1',
      { done: 0, moved: 1, unresolved: [] },
      true,
    ],
    [
      'abandons the name if the workload does not control the existing pod',
      false,
      'r2',
      { done: 0, moved: 1, unresolved: [] },
      true,
    ],
  ])('%s', async (_title, isOwned, revision, want, quorum) => {
    const fixture = new PodActivityFixture();
    fixture.cluster.isWatchPaused = true;
    const pod = aPod(revision, 'lobby-new').build();
    if (isOwned) fixture.adopt(pod);
    else fixture.cluster.put('pods', pod);
    const result = await run(fixture, [create]);
    expect(summaryOf(result)).toEqual(want);
    expect(result.quorum).toBe(quorum);
  });
});

describe('deletePods', () => {
  const deletion = (
    fixture: PodActivityFixture,
    changes: Partial<Extract<Move, { act: 'delete' }>> = {},
    name = 'lobby-a',
  ): Move => ({
    act: 'delete',
    ...moveTargetOf(fixture.adopt(aPod('r1', name).build())),
    spends: true,
    ...changes,
  });

  it('deletes exactly the planned resourceVersion', async () => {
    const fixture = new PodActivityFixture();
    const result = await run(fixture, [deletion(fixture)]);
    expect(summaryOf(result)).toEqual({ done: 1, moved: 0, unresolved: [] });
    expect(result.gone).toEqual(['uid-lobby-a']);
    expect(result.written.pods).toBe(fixture.cluster.pod('lobby-a')!.metadata.resourceVersion);
  });

  it('does not delete a pod that changed after it was observed', async () => {
    const fixture = new PodActivityFixture();
    const item = deletion(fixture);
    fixture.cluster.touch('lobby-a');
    expect(summaryOf(await run(fixture, [item]))).toEqual({ done: 0, moved: 1, unresolved: [] });
    expect(fixture.cluster.pod('lobby-a')!.metadata.deletionTimestamp).toBeUndefined();
  });

  it('does not delete a newer pod with the same name', async () => {
    const fixture = new PodActivityFixture();
    const item = deletion(fixture, { uid: 'uid-before' });
    const result = await run(fixture, [item]);
    expect(summaryOf(result)).toEqual({ done: 1, moved: 0, unresolved: [] });
    expect(result.gone).toEqual(['uid-before']);
    expect(fixture.cluster.pod('lobby-a')!.metadata.deletionTimestamp).toBeUndefined();
  });

  it.each<[string, Fault, ReturnType<typeof summaryOf>]>([
    [
      'reads the pod back after a lost response',
      { verb: 'delete', error: apiError('timeout'), commits: true },
      { done: 1, moved: 0, unresolved: [] },
    ],
    [
      'leaves a lost request unresolved, because it may still be committed',
      { verb: 'delete', error: apiError('timeout') },
      { done: 0, moved: 0, unresolved: ['delete lobby-a unknown'] },
    ],
    [
      'leaves a rejected delete unresolved',
      { verb: 'delete', error: apiError('forbidden') },
      { done: 0, moved: 0, unresolved: ['delete lobby-a refused'] },
    ],
  ])('%s', async (_title, fault, want) => {
    const fixture = new PodActivityFixture();
    const item = deletion(fixture);
    fixture.cluster.fail(fault);
    expect(summaryOf(await run(fixture, [item]))).toEqual(want);
  });

  it.each([
    ['sends no disruptive move while the pod watch is stale', true, 1],
    ['sends non-disruptive moves while the pod watch is stale', false, 0],
  ])('%s', async (_title, spends, moved) => {
    const fixture = new PodActivityFixture();
    const item = deletion(fixture, { spends });
    fixture.losePodWatch();
    expect((await run(fixture, [item])).moved).toBe(moved);
  });

  it('sends non-disruptive moves before those that wait for the pod watch', async () => {
    const fixture = new PodActivityFixture();
    const disruptive = Array.from({ length: 30 }, (_, index) => deletion(fixture, { spends: true }, `lobby-${index}`));
    const item = deletion(fixture, { spends: false }, 'lobby-free');
    const { health } = fixture.cluster.stores.pods;
    health.markDisconnected();
    const running = run(fixture, [...disruptive, item]);
    await eventually('the first delete is sent', () => fixture.cluster.requests.length > 0);
    expect(fixture.cluster.requests).toEqual(['delete pods lobby-free']);
    health.markConnected();
    expect((await running).done).toBe(31);
  });

  it('waits for a stale pod watch to recover, then sends the wave', async () => {
    const fixture = new PodActivityFixture();
    const { health } = fixture.cluster.stores.pods;
    health.markDisconnected();
    const isWatching = vi.spyOn(fixture.cluster.stores.pods, 'isWatching');
    const running = run(fixture, [deletion(fixture, { spends: true })]);
    await eventually('the attempt is waiting', () => isWatching.mock.calls.length > 1);
    health.markConnected();
    expect(summaryOf(await running)).toEqual({ done: 1, moved: 0, unresolved: [] });
  });

  it('lets a lagging watch catch up, instead of planning again and again', async () => {
    const fixture = new PodActivityFixture();
    let [hasCaughtUp, plans] = [false, 0];
    setTimeout(() => (hasCaughtUp = true));
    vi.spyOn(fixture.cluster.stores.pods, 'behindMs').mockImplementation(() =>
      hasCaughtUp || ++plans > 100 ? 0 : 4_800,
    );
    const request = fixture.moveRequest([create], { asOfMs: fixture.nowMs - 4_800 });
    expect((await runMoves(fixture.ports, request, anAttempt())).done).toBe(1);
    expect(plans).toBe(1);
  });

  it('sends nothing after cancellation and reports the move as skipped', async () => {
    const fixture = new PodActivityFixture();
    const item = deletion(fixture);
    const attempt = anAttempt();
    attempt.cancel();
    expect(summaryOf(await run(fixture, [item], attempt))).toEqual({ done: 0, moved: 1, unresolved: [] });
    expect(fixture.cluster.requests).toEqual([]);
  });
});
