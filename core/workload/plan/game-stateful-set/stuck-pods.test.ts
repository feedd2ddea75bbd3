import { describe, expect, it } from 'vitest';
import { iso, NOW } from '../../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  type StatefulSetOverrides,
  statefulSetPlan,
  terminating,
} from '../../../../test/support/fixtures/stateful-sets.ts';
import { isActionableBlocker } from '../wave.ts';

const STABLE = { updateRevision: 'r2', stableRevision: 'r2' };

describe('terminating pods on unreachable nodes', () => {
  const LOST = 'pod.gamestatefulset.bkbcs.tencent.com/node-lost-force-delete';
  const lost = (annotation: string, dueMs: number) =>
    terminating(
      aStatefulPod(0, 'r2')
        .node('node-2')
        .annotated({ [LOST]: annotation })
        .build(),
      dueMs,
    );
  const notReady = { 'node-2': { ready: false } };
  const planFor = (
    annotation: string,
    nodes: StatefulSetOverrides['nodes'],
    changes: StatefulSetOverrides = {},
    dueMs = NOW - 10_000,
  ) => statefulSetPlan({ ...STABLE, spec: { replicas: 1 }, nodes, pods: [lost(annotation, dueMs)], ...changes });

  it('force-deletes and recreates a pod with the annotation', () => {
    expect(planFor('true', notReady).moves).toMatchObject([
      { act: 'delete', pod: 'lobby-0', force: true, spends: false },
    ]);
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec: { replicas: 1 } }))).toBe('+0@r2');
  });

  it('waits and reports a blocker without the annotation', () => {
    const result = planFor('false', notReady);
    expect(result.moves).toEqual([]);
    expect(result.blockers).toMatchObject([{ reason: 'PodTerminating', pod: 'lobby-0', sinceMs: NOW - 10_000 }]);
  });

  it('treats a deleted node as unreachable', () => {
    expect(planFor('true', {}).moves).toMatchObject([{ act: 'delete', force: true }]);
  });

  it('reports a terminating pod immediately and plans again when its grace period ends', () => {
    const dueMs = NOW + 30_000;
    const result = statefulSetPlan({
      ...STABLE,
      spec: { replicas: 1 },
      pods: [terminating(aStatefulPod(0, 'r2').build(), dueMs)],
    });
    expect(result.blockers).toEqual([
      { reason: 'PodTerminating', pod: 'lobby-0', message: expect.stringContaining(iso(dueMs)) },
    ]);
    expect([result.lookAgainAtMs, result.blockers.some(isActionableBlocker)]).toEqual([dueMs, false]);
  });

  it('reports a force-deleted pod that a finalizer holds, without deleting it again', () => {
    const pod = lost('true', NOW - 10_000);
    Object.assign(pod.metadata, { deletionGracePeriodSeconds: 0, finalizers: ['example.com/backup'] });
    const result = statefulSetPlan({ ...STABLE, spec: { replicas: 1 }, nodes: notReady, pods: [pod] });
    expect(result.moves).toEqual([]);
    expect(result.blockers).toMatchObject([{ reason: 'PodTerminating', pod: 'lobby-0' }]);
  });

  it('does not force-delete a pod on a Ready node', () => {
    expect(planFor('true', { 'node-2': { ready: true } }).moves).toEqual([]);
  });

  it.each([20_000, -9_000])('waits 10 s more for clock skew if the grace period ends in %i ms', (leftMs) => {
    const early = planFor('true', notReady, {}, NOW + leftMs);
    expect([early.moves, early.lookAgainAtMs]).toEqual([[], NOW + leftMs + 10_000]);
  });

  it('reports the pod instead of force-deleting it while the node cache is stale', () => {
    const result = planFor('true', notReady, { areNodesStale: true });
    expect(result.moves).toEqual([]);
    expect(result.blockers).toMatchObject([{ reason: 'PodTerminating', pod: 'lobby-0' }]);
  });
});

describe('volume claims', () => {
  const volumeClaimTemplates = ['data', 'log'].map((name) => ({ metadata: { name }, spec: {} }));
  const spec = { replicas: 2, ...PARALLEL, volumeClaimTemplates };
  const existing = { isTerminating: false };

  it('creates only the missing claims with a pod', () => {
    const claims = { 'data-lobby-0': existing, 'log-lobby-0': existing, 'data-lobby-1': existing };
    const [zero, one] = statefulSetPlan({ ...STABLE, spec, claims }).moves;
    expect(zero).not.toHaveProperty('claims');
    expect(one).toMatchObject({ pod: 'lobby-1', claims: ['log-lobby-1'] });
    expect(statefulSetPlan({ ...STABLE, spec }).moves[0]).toMatchObject({ claims: ['data-lobby-0', 'log-lobby-0'] });
  });

  it('waits for a terminating claim, and creates the other pods only under Parallel', () => {
    const claims = { 'data-lobby-0': { isTerminating: true }, 'data-lobby-1': existing };
    const result = statefulSetPlan({ ...STABLE, spec, claims });
    expect(formatOrdinalMoves(result)).toBe('+1@r2');
    expect(result.blockers).toMatchObject([{ reason: 'ClaimTerminating', pod: 'lobby-0' }]);
    expect(
      formatOrdinalMoves(
        statefulSetPlan({ ...STABLE, spec: { ...spec, podManagementPolicy: 'OrderedReady' }, claims }),
      ),
    ).toBe('');
  });

  it('deletes a pod only once if it both lacks a claim and needs an update', () => {
    const old = pending(['data-lobby-0', 'log-lobby-0'], 60_000);
    old.metadata.labels!['controller-revision-hash'] = 'r1';
    const claims = { 'data-lobby-0': existing };
    expect(formatOrdinalMoves(statefulSetPlan({ spec: { ...spec, replicas: 1 }, claims, pods: [old] }))).toBe('-0');
  });

  const pending = (volumes: string[], ageMs: number) =>
    aStatefulPod(0, 'r2')
      .node(undefined)
      .phase('Pending')
      .notReady()
      .with((pod) => {
        pod.metadata.creationTimestamp = iso(NOW - ageMs);
        pod.spec.volumes = volumes.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
      })
      .build();

  it.each([
    { title: 'mounts data and log', volumes: ['data-lobby-0', 'log-lobby-0'], moves: '-0' },
    { title: 'mounts data and backup', volumes: ['data-lobby-0', 'backup-lobby-0'], moves: '' },
    { title: 'mounts nothing', volumes: [], moves: '' },
  ])('recreates a pending pod only if it mounts the missing log claim: $title', ({ volumes, moves }) => {
    const planFor = (ageMs: number) =>
      statefulSetPlan({
        ...STABLE,
        spec: { ...spec, replicas: 1 },
        claims: { 'data-lobby-0': existing },
        pods: [pending(volumes, ageMs)],
      });
    expect(formatOrdinalMoves(planFor(60_000))).toBe(moves);
    expect(planFor(4_000).moves).toEqual([]);
  });
});
