import { describe, expect, it } from 'vitest';
import { getPostUpdateMark, type Mark } from '../../core/pods/marks.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, moveTargetOf, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { runMoves } from './moves.ts';
import { deleteUnusedHookRuns } from './unused-hook-runs.ts';

useTestClock('skipping');

const hook = (templateName: string) => ({ hook: { templateName } });

function createFixture(): PodActivityFixture {
  const fixture = new PodActivityFixture({
    updateStrategy: { type: 'InplaceUpdate' },
    preInplaceUpdateStrategy: hook('drain'),
    postInplaceUpdateStrategy: hook('drain'),
  });
  const template: HookTemplate = {
    apiVersion: 'tkex.tencent.com/v1alpha1',
    kind: 'HookTemplate',
    metadata: { name: 'drain', namespace: 'default' },
    spec: { metrics: [{ name: 'idle', provider: { web: { url: 'http://127.0.0.1/', jsonPath: '{$.n}' } } }] },
  };
  fixture.cluster.put('hooktemplates', template);
  return fixture;
}

/** Adds a marked pod and its HookRun in the given phase. */
function aWaitingPod(fixture: PodActivityFixture, phase: HookPhase, mark: Partial<Mark> = {}): Pod {
  const annotation = JSON.stringify({ kind: 'update', gate: 'preinplace', attempt: '1', hookRun: 'run', ...mark });
  const pod = fixture.adopt(aPod('r1', 'lobby-a').annotated({ 'holdfast.dev/move': annotation }).build());
  putRun(fixture, 'run', phase, pod.metadata.uid);
  return pod;
}

function putRun(fixture: PodActivityFixture, name: string, phase: HookPhase, podUid?: string): void {
  const labels = {
    'hookrun-type': 'pre-inplace-step',
    'holdfast.dev/pod-uid': podUid ?? 'gone',
    'holdfast.dev/attempt': '1',
  };
  fixture.cluster.put('hookruns', {
    ...{ apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookRun', spec: { metrics: [] }, status: { phase } },
    metadata: {
      name,
      namespace: 'default',
      labels,
      ownerReferences: [fixture.owner],
      creationTimestamp: iso(NOW - 300_000),
    },
  });
}

const run = (fixture: PodActivityFixture, item: Move) =>
  runMoves(fixture.ports, fixture.moveRequest([item]), anAttempt());
const hookRunNames = (fixture: PodActivityFixture) =>
  fixture.cluster
    .all<HookRun>('hookruns')
    .map(({ metadata }) => metadata.name)
    .sort();

const deletion = (pod: Pod): Move => ({ act: 'delete', ...moveTargetOf(pod), spends: false });
const restart = (pod: Pod): Move => ({
  act: 'close-gate',
  ...moveTargetOf(pod),
  revision: 'r2',
  thenPatch: true,
  spends: false,
});

describe('HookRun cleanup after a move', () => {
  it.each([
    ['its pod is deleted', deletion],
    ['its pod gets new images', restart],
  ])('deletes the HookRun when %s', async (_title, moveOf) => {
    const fixture = createFixture();
    expect((await run(fixture, moveOf(aWaitingPod(fixture, 'Successful')))).done).toBe(1);
    expect(hookRunNames(fixture)).toEqual([]);
    expect(fixture.cluster.requests.at(-1)).toBe('delete hookruns run');
  });

  it('keeps the HookRun if the pod delete did not succeed', async () => {
    const fixture = createFixture();
    const pod = aWaitingPod(fixture, 'Successful');
    fixture.cluster.fail({ verb: 'delete', plural: 'pods', error: apiError('network') });
    await run(fixture, deletion(pod));
    expect(hookRunNames(fixture)).toEqual(['run']);
  });

  it('keeps a failed, skipped HookRun for inspection', async () => {
    const fixture = createFixture();
    expect((await run(fixture, deletion(aWaitingPod(fixture, 'Failed')))).done).toBe(1);
    expect(hookRunNames(fixture)).toEqual(['run']);
  });

  it('keeps a HookRun that failed after it was observed, because it may still block other pods', async () => {
    const fixture = createFixture();
    const pod = aWaitingPod(fixture, 'Running');
    fixture.cluster.isWatchPaused = true;
    putRun(fixture, 'run', 'Failed', pod.metadata.uid);
    expect((await run(fixture, deletion(pod))).done).toBe(1);
    expect(hookRunNames(fixture)).toEqual(['run']);
  });

  it.each([
    ['terminates and deletes its running HookRun', 'Running' as const, []],
    ['keeps its failed HookRun', 'Error' as const, ['run']],
  ])('replacing a mark %s', async (_title, phase, left) => {
    const fixture = createFixture();
    const pod = aWaitingPod(fixture, phase);
    const mark: Mark = { kind: 'update', gate: 'preinplace', revision: 'r2', attempt: '2', hookRun: 'run-2' };
    expect((await run(fixture, { act: 'mark', ...moveTargetOf(pod), mark, template: 'drain' })).done).toBe(1);
    expect(hookRunNames(fixture)).toEqual([...left, 'run-2']);
  });

  it('ignores a mark that names the HookRun of another pod', async () => {
    const fixture = createFixture();
    const pod = aWaitingPod(fixture, 'Successful', { hookRun: 'foreign' });
    putRun(fixture, 'foreign', 'Running', 'another pod');
    expect((await run(fixture, deletion(pod))).done).toBe(1);
    expect(hookRunNames(fixture)).toContain('foreign');
    expect(fixture.cluster.all<HookRun>('hookruns').map(({ spec }) => spec.terminate)).not.toContain(true);
  });

  it('leaves a different HookRun that has since taken the name', async () => {
    const fixture = createFixture();
    const pod = aWaitingPod(fixture, 'Successful');
    fixture.cluster.isWatchPaused = true;
    fixture.cluster.remove('hookruns', 'run');
    putRun(fixture, 'run', 'Running', 'another pod');
    expect((await run(fixture, deletion(pod))).done).toBe(1);
    expect(fixture.cluster.all<HookRun>('hookruns')).toMatchObject([
      { metadata: { name: 'run' }, spec: { metrics: [] } },
    ]);
  });

  it('retries a failed HookRun delete in the next report', async () => {
    const fixture = createFixture();
    fixture.cluster.fail({ verb: 'delete', plural: 'hookruns', error: apiError('network') });
    await run(fixture, deletion(aWaitingPod(fixture, 'Successful')));
    expect(hookRunNames(fixture)).toEqual(['run']);
    const { cluster, ports } = fixture;
    const hookRuns = cluster.all<HookRun>('hookruns');
    const input = { hookRuns, pods: cluster.all<Pod>('pods'), revisions: [], hookTemplates: {}, nowMs: NOW };
    await deleteUnusedHookRuns(ports, { ...input, workload: fixture.workload } as never, new AbortController().signal);
    expect(hookRunNames(fixture)).toEqual([]);
  });
});

describe('the post-update hook', () => {
  it('is marked by the image patch, and gets a HookRun with UID and attempt without another pod write', async () => {
    const fixture = createFixture();
    await run(fixture, restart(fixture.adopt(aPod('r1', 'lobby-a').build())));
    const pod = fixture.cluster.pod('lobby-a')!;
    const mark = getPostUpdateMark(pod)!;
    fixture.cluster.requests.length = 0;
    expect((await run(fixture, { act: 'mark', ...moveTargetOf(pod), mark, template: 'drain' })).done).toBe(1);
    expect(fixture.cluster.requests).toEqual([`create hookruns ${mark.hookRun}`]);
    const labels = fixture.cluster.all<HookRun>('hookruns')[0]!.metadata.labels;
    expect(labels).toMatchObject({ 'hookrun-type': 'post-inplace-step', 'holdfast.dev/attempt': mark.attempt });
    expect(labels?.['holdfast.dev/pod-uid']).toBe(pod.metadata.uid);
    expect(pod.metadata.annotations?.['io.tencent.bcs.dev/game-pod-deleting']).toBeUndefined();
  });

  it('has its mark and HookRun removed after it succeeds', async () => {
    const fixture = createFixture();
    await run(fixture, restart(fixture.adopt(aPod('r1', 'lobby-a').build())));
    const pod = fixture.cluster.pod('lobby-a')!;
    const { hookRun } = getPostUpdateMark(pod)!;
    putRun(fixture, hookRun, 'Successful', pod.metadata.uid);
    expect((await run(fixture, { act: 'unmark', ...moveTargetOf(pod), hookRun, kind: 'updated' })).done).toBe(1);
    expect([getPostUpdateMark(fixture.cluster.pod('lobby-a')!), hookRunNames(fixture)]).toEqual([undefined, []]);
  });
});

describe('end-hook', () => {
  it('terminates the HookRun without writing to the pod', async () => {
    const fixture = createFixture();
    const pod = aWaitingPod(fixture, 'Running');
    const result = await run(fixture, { act: 'end-hook', ...moveTargetOf(pod), hookRun: 'run' });
    expect(fixture.cluster.all<HookRun>('hookruns')[0]!.spec.terminate).toBe(true);
    expect([result.done, fixture.cluster.requests]).toEqual([1, ['patch hookruns run']]);
    expect(result.written.hookruns).toBeDefined();
  });

  it('ignores the HookRun of another pod', async () => {
    const fixture = createFixture();
    const pod = fixture.adopt(aPod('r1', 'lobby-a').build());
    putRun(fixture, 'run', 'Running', 'another pod');
    const result = await run(fixture, { act: 'end-hook', ...moveTargetOf(pod), hookRun: 'run' });
    expect([result.moved, fixture.cluster.requests]).toEqual([1, []]);
  });

  it('does nothing if the HookRun is gone', async () => {
    const fixture = createFixture();
    const pod = fixture.adopt(aPod('r1', 'lobby-a').build());
    expect((await run(fixture, { act: 'end-hook', ...moveTargetOf(pod), hookRun: 'run' })).moved).toBe(1);
  });
});
