import { describe, expect, it } from 'vitest';
import type { Mark } from '../../core/pods/marks.ts';
import { SAMPLE_SIZE } from '../../core/workload/plan/sample.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { aMarkedPod, aRunOf, aTemplate } from '../../test/support/fixtures/hooked-pods.ts';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { planWithBlockers, readObservedState } from './plan-input.ts';
import { PodSampler } from './pod-sampler.ts';
import type { PlanContext } from './types.ts';

const REPLICAS = 200;
/** Leaves room for the margin, and for the pods that move. */
const MAX_SAMPLE = 1.5 * SAMPLE_SIZE;

function planWithSampler(fixture: PodActivityFixture, context: Partial<PlanContext> = {}) {
  const sampler = new PodSampler(fixture.ports.stores);
  return async () => {
    const planned: { pods: Pod[]; plan: ReturnType<typeof planWithBlockers> }[] = [];
    const request = { ...fixture.observeRequest({ context: fixture.context(context) }), quorum: false };
    await readObservedState(fixture.ports, request, new AbortController().signal, (workload, read) => {
      const { observed, plan } = sampler.plan(workload, (sample) => {
        const observed = read(sample);
        return { observed, plan: planWithBlockers(observed) };
      });
      planned.push({ pods: observed.input.pods, plan });
      return observed;
    });
    const { pods, plan } = planned[0]!;
    return { ...plan, names: pods.map(({ metadata }) => metadata.name) };
  };
}

/** A workload at the start of a rollout that may take one pod out of service, after its first plan. */
async function startSampling() {
  const fixture = new PodActivityFixture({ replicas: REPLICAS, updateStrategy: { maxUnavailable: 1, maxSurge: 0 } });
  fixture.cluster.hasKubelet = false;
  for (let index = 0; index < REPLICAS; index += 1) fixture.adopt(aPod('r1', `lobby-${index}`).build());
  const plan = planWithSampler(fixture);
  const all = await plan();
  const sample = await plan();
  return { fixture, plan, all, sample, omitted: all.names.find((name) => !sample.names.includes(name))! };
}

describe('PodSampler', () => {
  it('gives the moves and counts of all pods from a few of them', async () => {
    const { all, sample } = await startSampling();
    expect(all.names).toHaveLength(REPLICAS);
    expect(sample.names.length).toBeLessThan(MAX_SAMPLE);
    expect(all.moves).toHaveLength(1);
    expect([sample.moves, sample.counts]).toEqual([all.moves, all.counts]);
  });

  it('counts an omitted pod that is deleted against the budget at once', async () => {
    const { fixture, plan, omitted } = await startSampling();
    fixture.cluster.remove('pods', omitted);
    const { moves, counts, names } = await plan();
    expect([moves.map(({ act }) => act), counts.available]).toEqual([['create'], REPLICAS - 1]);
    expect(names.length).toBeLessThan(MAX_SAMPLE);
  });

  it('moves an omitted pod first once it is broken', async () => {
    const { fixture, plan, omitted } = await startSampling();
    fixture.cluster.touch(omitted, (pod) => Object.assign(pod, { status: aPod('r1').notReady().build().status }));
    expect((await plan()).moves.map(({ pod }) => pod)).toEqual([omitted]);
  });

  it('takes a sample however many surplus pods wait for their hook', async () => {
    const preDeleteUpdateStrategy = { hook: { templateName: 'leave' } };
    const fixture = new PodActivityFixture({ replicas: REPLICAS, preDeleteUpdateStrategy });
    fixture.cluster.hasKubelet = false;
    fixture.cluster.put('hooktemplates', { ...aTemplate('leave'), metadata: { namespace: 'default', name: 'leave' } });
    for (let ordinal = 0; ordinal < REPLICAS + 50; ordinal += 1) {
      const mark: Mark = { kind: 'scale-in', attempt: '90', hookRun: `leave-${ordinal}` };
      fixture.adopt(aMarkedPod(ordinal, 'r2', ...(ordinal < REPLICAS ? [] : [mark])));
      const run = aRunOf(ordinal, mark, 'Running');
      const metadata = { ...run.metadata, namespace: 'default', ownerReferences: [fixture.owner] };
      if (ordinal >= REPLICAS) fixture.cluster.put('hookruns', { ...run, metadata });
    }
    const plan = planWithSampler(fixture, { stableRevision: 'r2', allowance: null });
    const [all, sample] = [await plan(), await plan()];
    expect(all.names).toHaveLength(REPLICAS + 50);
    expect(sample.names.length).toBeLessThan(MAX_SAMPLE + 50);
    expect([sample.counts.waiting, sample.counts]).toEqual([50, all.counts]);
  });

  it('reads all pods after a node is lost, but not after its heartbeat', async () => {
    const { fixture, plan } = await startSampling();
    const node = fixture.ports.stores.nodes.get({ name: 'node-1' })!;
    const putNode = (status: string) =>
      fixture.cluster.put('nodes', { ...node, status: { conditions: [{ type: 'Ready', status }] } } as Node);
    putNode('True');
    expect((await plan()).names.length).toBeLessThan(MAX_SAMPLE);
    putNode('Unknown');
    const { names, moves } = await plan();
    expect([names.length, moves]).toEqual([REPLICAS, []]);
  });

  it('reads all pods after an edit of the workload', async () => {
    const { fixture, plan } = await startSampling();
    const { workload } = fixture;
    const metadata = {
      ...workload.metadata,
      annotations: { 'io.tencent.bcs.dev/pod-deletion-cost-sort-method': 'descend' },
    };
    fixture.cluster.put('gamedeployments', { ...workload, metadata });
    expect((await plan()).names).toHaveLength(REPLICAS);
  });
});
