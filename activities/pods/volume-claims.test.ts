import { describe, expect, it } from 'vitest';
import type { Move } from '../../core/workload/plan/types.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { apiError, type Fault } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, summaryOf } from '../../test/support/fixtures/pod-activities.ts';
import {
  STATEFUL_SET_KEY,
  STATEFUL_SET_UID,
  StatefulSetActivityFixture,
} from '../../test/support/fixtures/stateful-set-activities.ts';
import { observe } from '../workload/observe.ts';
import { runMoves } from './moves.ts';

const create: Extract<Move, { act: 'create' }> = {
  act: 'create',
  pod: 'lobby-0',
  revision: 'set-r2',
  reason: 'test',
  claims: ['data-lobby-0', 'logs-lobby-0'],
};

const run = (fixture: StatefulSetActivityFixture, attempt = anAttempt()) => {
  const request = {
    ...fixture.moveRequest([create]),
    key: STATEFUL_SET_KEY,
    uid: STATEFUL_SET_UID,
    context: fixture.statefulSetContext(),
  };
  return runMoves(fixture.ports, request, attempt);
};

const aClaim = (name: string): KubernetesObject => ({ metadata: { name, namespace: 'default' } });

describe('createPods with claims', () => {
  it('creates missing claims from their templates, without an owner, before the pod', async () => {
    const fixture = new StatefulSetActivityFixture();
    const result = await run(fixture);
    expect(summaryOf(result)).toEqual({ done: 1, moved: 0, unresolved: [] });
    expect(fixture.cluster.requests).toEqual([
      'create persistentvolumeclaims data-lobby-0',
      'create persistentvolumeclaims logs-lobby-0',
      'create pods lobby-0',
      'patch pods lobby-0',
    ]);
    const [data, logs] = fixture.cluster.all<KubernetesObject & { spec: object }>('persistentvolumeclaims');
    expect(data).toMatchObject({
      metadata: { name: 'data-lobby-0', namespace: 'default', labels: { app: 'lobby', tier: 'data' } },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    });
    expect(data?.metadata.ownerReferences).toBeUndefined();
    expect(result.written.persistentvolumeclaims).toBe(logs?.metadata.resourceVersion);
    expect(fixture.cluster.pod('lobby-0')?.spec.volumes).toEqual([
      { name: 'data', persistentVolumeClaim: { claimName: 'data-lobby-0' } },
      { name: 'logs', persistentVolumeClaim: { claimName: 'logs-lobby-0' } },
    ]);
  });

  it('uses an existing claim unchanged', async () => {
    const fixture = new StatefulSetActivityFixture();
    const before = fixture.cluster.put('persistentvolumeclaims', aClaim('data-lobby-0'));
    expect(summaryOf(await run(fixture))).toEqual({ done: 1, moved: 0, unresolved: [] });
    const [data] = fixture.cluster.all('persistentvolumeclaims');
    expect(data).toEqual(before);
    expect(fixture.cluster.requests.filter((request) => /^(patch|delete) persist/.test(request))).toEqual([]);
  });

  it.each<[string, Fault, ReturnType<typeof summaryOf>, string[]]>([
    [
      'rejects the pod if a quota rejects its claim',
      { verb: 'create', name: 'logs-lobby-0', error: apiError('forbidden', 'exceeded quota') },
      { done: 0, moved: 0, unresolved: ['create lobby-0 refused'] },
      ['data-lobby-0'],
    ],
    [
      'creates the pod if the claim was created but the response was lost',
      { verb: 'create', name: 'data-lobby-0', error: apiError('timeout'), commits: true },
      { done: 1, moved: 0, unresolved: [] },
      ['data-lobby-0', 'logs-lobby-0'],
    ],
    [
      'leaves the pod to the next plan if the claim request was lost',
      { verb: 'create', name: 'data-lobby-0', error: apiError('timeout') },
      { done: 0, moved: 1, unresolved: [] },
      [],
    ],
  ])('%s', async (_title, fault, want, claims) => {
    const fixture = new StatefulSetActivityFixture();
    fixture.cluster.fail({ ...fault, plural: 'persistentvolumeclaims' });
    const result = await run(fixture);
    expect(summaryOf(result)).toEqual(want);
    expect(fixture.cluster.all('persistentvolumeclaims').map(({ metadata }) => metadata.name)).toEqual(claims);
    expect(fixture.cluster.pod('lobby-0') !== undefined).toBe(want.done === 1);
  });

  it('names the claim in the rejection', async () => {
    const fixture = new StatefulSetActivityFixture();
    const error = apiError('forbidden', 'exceeded quota');
    fixture.cluster.fail({ verb: 'create', plural: 'persistentvolumeclaims', error });
    expect((await run(fixture)).refusal).toBe('Creating pod lobby-0 was rejected: claim data-lobby-0: exceeded quota');
  });

  it('keeps a claim that an earlier wave has created', async () => {
    const fixture = new StatefulSetActivityFixture();
    fixture.cluster.put('persistentvolumeclaims', aClaim('data-lobby-0'));
    expect(summaryOf(await run(fixture))).toEqual({ done: 1, moved: 0, unresolved: [] });
    expect(fixture.cluster.all('persistentvolumeclaims')).toHaveLength(2);
  });
});

describe('observing a GameStatefulSet', () => {
  const runObserve = (fixture: StatefulSetActivityFixture, quorum: boolean) => {
    const request = fixture.observeRequest({ quorum, context: fixture.statefulSetContext() });
    return observe(fixture.ports, { ...request, key: STATEFUL_SET_KEY, uid: STATEFUL_SET_UID }, anAttempt());
  };

  it.each([
    ['from the stores', false],
    ['from the API server', true],
  ])('plans only the missing claims when reading %s', async (_title, quorum) => {
    const fixture = new StatefulSetActivityFixture();
    fixture.cluster.put('persistentvolumeclaims', aClaim('logs-lobby-0'));
    fixture.cluster.put('persistentvolumeclaims', { metadata: { name: 'data-lobby-0', namespace: 'elsewhere' } });
    const { moves, counts } = await runObserve(fixture, quorum);
    expect(moves).toMatchObject([{ act: 'create', pod: 'lobby-0', revision: 'set-r2', claims: ['data-lobby-0'] }]);
    expect(counts.replicas).toBe(0);
  });

  it('blocks a pod whose claim is terminating', async () => {
    const fixture = new StatefulSetActivityFixture();
    const terminating = aClaim('data-lobby-0');
    terminating.metadata.deletionTimestamp = '2026-11-30T12:00:00Z';
    fixture.cluster.put('persistentvolumeclaims', terminating);
    const { moves, blockers } = await runObserve(fixture, false);
    expect(moves).toEqual([]);
    expect(blockers).toMatchObject([{ reason: 'ClaimTerminating', pod: 'lobby-0' }]);
  });
});
