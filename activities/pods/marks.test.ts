import { describe, expect, it } from 'vitest';
import { getMoveMark, type Mark } from '../../core/pods/marks.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, moveTargetOf, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { runMoves } from './moves.ts';

useTestClock('skipping');

const HOOK_RUN = 'predelete-r1-a-drain-100';

function createFixture(args?: { name: string; value?: string }[]): { fixture: PodActivityFixture; pod: Pod } {
  const fixture = new PodActivityFixture({ preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } });
  const template: HookTemplate = {
    apiVersion: 'tkex.tencent.com/v1alpha1',
    kind: 'HookTemplate',
    metadata: { name: 'drain', namespace: 'default' },
    spec: { args, metrics: [{ name: 'idle', provider: { web: { url: 'http://127.0.0.1/', jsonPath: '{$.n}' } } }] },
  };
  fixture.cluster.put('hooktemplates', template);
  return { fixture, pod: fixture.adopt(aPod('r1', 'lobby-a').build()) };
}

const mark: Mark = { kind: 'scale-in', attempt: '100', hookRun: HOOK_RUN };
const markMove = (pod: Pod): Move => ({ act: 'mark', ...moveTargetOf(pod), mark, template: 'drain' });
const run = (fixture: PodActivityFixture, item: Move) =>
  runMoves(fixture.ports, fixture.moveRequest([item]), anAttempt());
const annotationsOf = (fixture: PodActivityFixture) => fixture.cluster.pod('lobby-a')!.metadata.annotations ?? {};

describe('mark', () => {
  it('writes the mark, then creates a HookRun labeled with the pod UID and attempt', async () => {
    const { fixture, pod } = createFixture();
    const result = await run(fixture, markMove(pod));
    expect([result.done, result.unresolved]).toEqual([1, []]);
    expect(getMoveMark(fixture.cluster.pod('lobby-a')!)).toEqual(mark);
    expect(annotationsOf(fixture)['io.tencent.bcs.dev/game-pod-deleting']).toBe('true');
    const [hookRun] = fixture.cluster.all<HookRun>('hookruns');
    expect(hookRun!.metadata.name).toBe(HOOK_RUN);
    expect(hookRun!.metadata.labels).toMatchObject({
      'hookrun-type': 'pre-delete-step',
      'holdfast.dev/pod-uid': pod.metadata.uid,
      'holdfast.dev/attempt': '100',
    });
    expect(result.written.hookruns).toBe(hookRun!.metadata.resourceVersion);
    expect(fixture.cluster.requests).toEqual(['patch pods lobby-a', `create hookruns ${HOOK_RUN}`]);
  });

  it('deletes the HookRun that a BCS operator created for the pod after replacing it', async () => {
    const { fixture, pod } = createFixture();
    const put = (name: string, instance: string) =>
      fixture.cluster.put('hookruns', {
        ...{ apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookRun', spec: { metrics: [] } },
        metadata: {
          ...{ name, namespace: 'default', ownerReferences: pod.metadata.ownerReferences },
          labels: { 'hookrun-type': 'pre-delete-step', 'workload-revision': 'r1', 'instance-id': instance },
        },
      });
    put('predelete-r1-a-drain', 'a');
    put('predelete-r1-b-drain', 'b');
    expect((await run(fixture, markMove(pod))).done).toBe(1);
    const left = fixture.cluster.all<HookRun>('hookruns').map(({ metadata }) => metadata.name);
    expect(left.sort()).toEqual([HOOK_RUN, 'predelete-r1-b-drain']);
  });

  it('only creates the missing HookRun if the pod is already marked', async () => {
    const { fixture } = createFixture();
    const pod = fixture.cluster.touch('lobby-a', ({ metadata }) => {
      metadata.annotations = { 'holdfast.dev/move': JSON.stringify(mark) };
    });
    expect((await run(fixture, markMove(pod))).done).toBe(1);
    expect(fixture.cluster.requests).toEqual(['get pods lobby-a', `create hookruns ${HOOK_RUN}`]);
  });

  it('does not create a second HookRun for the same pod and attempt', async () => {
    const { fixture, pod } = createFixture();
    fixture.cluster.fail({ verb: 'create', plural: 'hookruns', error: apiError('network'), commits: true });
    expect((await run(fixture, markMove(pod))).done).toBe(1);
    expect(fixture.cluster.all('hookruns')).toHaveLength(1);
  });

  it('leaves the move to the next plan if the HookRun create gets no response', async () => {
    const { fixture, pod } = createFixture();
    fixture.cluster.fail({ verb: 'create', plural: 'hookruns', error: apiError('network') });
    const result = await run(fixture, markMove(pod));
    expect([result.done, result.moved, result.unresolved]).toEqual([0, 1, []]);
  });

  it('rejects an argument without a value before writing anything', async () => {
    const { fixture, pod } = createFixture([{ name: 'server' }]);
    const result = await run(fixture, markMove(pod));
    expect(result.refusal).toBe('Marking pod lobby-a was rejected: HookTemplate drain: spec.args server has no value.');
    expect(fixture.cluster.requests).toEqual([]);
  });

  it('does not mark a pod that changed after it was observed', async () => {
    const { fixture, pod } = createFixture();
    fixture.cluster.touch('lobby-a');
    expect((await run(fixture, markMove(pod))).moved).toBe(1);
    expect(fixture.cluster.all('hookruns')).toEqual([]);
  });
});

describe('unmark', () => {
  it('removes the mark, then terminates and deletes the HookRun', async () => {
    const { fixture, pod } = createFixture();
    await run(fixture, markMove(pod));
    const marked = fixture.cluster.pod('lobby-a')!;
    const result = await run(fixture, { act: 'unmark', ...moveTargetOf(marked), hookRun: HOOK_RUN });
    expect(result.done).toBe(1);
    expect(Object.keys(annotationsOf(fixture) ?? {})).toEqual(['holdfast.dev/pre-delete-hook']);
    expect(fixture.cluster.all('hookruns')).toEqual([]);
  });

  it('succeeds if the HookRun is already gone', async () => {
    const { fixture } = createFixture();
    const pod = fixture.cluster.touch('lobby-a', ({ metadata }) => {
      metadata.annotations = { 'holdfast.dev/move': JSON.stringify(mark) };
    });
    expect((await run(fixture, { act: 'unmark', ...moveTargetOf(pod), hookRun: HOOK_RUN })).done).toBe(1);
  });
});

describe('fence', () => {
  it('bumps the resourceVersion every time', async () => {
    const { fixture, pod } = createFixture();
    await run(fixture, { act: 'fence', ...moveTargetOf(pod) });
    const once = fixture.cluster.pod('lobby-a')!;
    await run(fixture, { act: 'fence', ...moveTargetOf(once) });
    const twice = fixture.cluster.pod('lobby-a')!;
    const versions = [pod, once, twice].map(({ metadata }) => Number(metadata.resourceVersion));
    expect(versions[1]).toBeGreaterThan(versions[0]!);
    expect(versions[2]).toBeGreaterThan(versions[1]!);
  });

  it('is skipped if the resourceVersion has already changed', async () => {
    const { fixture, pod } = createFixture();
    fixture.cluster.touch('lobby-a');
    expect((await run(fixture, { act: 'fence', ...moveTargetOf(pod) })).moved).toBe(1);
  });
});
