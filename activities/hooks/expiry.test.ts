/** A finished HookRun is deleted after its TTL, unless a pod or canary step still depends on it. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { FakeHookApi } from '../../test/support/fixtures/fake-hook-api.ts';
import { expireRun } from './expiry.ts';

const FINISHED = Date.parse('2026-01-01T00:00:00Z');
const REQUEST = { namespace: 'default', name: 'drain', uid: 'u1' };

let api: FakeHookApi;

beforeEach(() => {
  api = new FakeHookApi();
  api.run = {
    apiVersion: 'tkex.tencent.com/v1alpha1',
    kind: 'HookRun',
    metadata: {
      ...{ name: 'drain', namespace: 'default', uid: 'u1' },
      labels: { 'holdfast.dev/pod-uid': 'p1', 'instance-id': 'abcde' },
      ownerReferences: [{ apiVersion: 'v1', kind: 'GameDeployment', name: 'lobby', uid: 'w', controller: true }],
    },
    spec: { metrics: [], ttlSecondsAfterFinished: 60 },
    status: { phase: 'Successful', finishedAt: '2026-01-01T00:00:00Z' },
  } as HookRun;
});

const expireAfter = (seconds: number, uid = 'u1') =>
  expireRun({ client: api.client, nowMs: () => FINISHED + seconds * 1000 }, { ...REQUEST, uid });

const podWith = (hookRun: string, uid = 'p1') =>
  ({
    metadata: {
      ...{ name: 'lobby-abcde', namespace: 'default', uid },
      annotations: { 'holdfast.dev/move': JSON.stringify({ kind: 'delete', attempt: '1', hookRun }) },
    },
    spec: { containers: [] },
  }) as unknown as Pod;

describe('a finished run', () => {
  it('is kept until its TTL expires', async () => {
    expect(await expireAfter(59)).toEqual({
      state: 'waiting',
      againInMs: 1000,
      message: 'will be deleted at 2026-01-01T00:01:00.000Z',
    });
    expect(api.run).toBeDefined();
  });

  it('is deleted when its TTL expires', async () => {
    expect(await expireAfter(60)).toEqual({ state: 'ended', outcome: { phase: 'Gone' } });
    expect(api.run).toBeUndefined();
  });

  it('is deleted immediately with a TTL of 0', async () => {
    api.run!.spec.ttlSecondsAfterFinished = 0;
    expect(await expireAfter(0)).toMatchObject({ outcome: { phase: 'Gone' } });
    expect(api.run).toBeUndefined();
  });

  it('is kept if it has no TTL', async () => {
    delete api.run!.spec.ttlSecondsAfterFinished;
    expect(await expireAfter(9999)).toEqual({ state: 'ended', outcome: { phase: 'Kept' } });
    expect(api.run).toBeDefined();
  });

  it('is kept while the move annotation of its pod references it', async () => {
    api.client.put('pods', podWith('drain'));
    expect(await expireAfter(9999)).toEqual({
      state: 'waiting',
      againInMs: 60_000,
      message: 'the lifecycle hook of pod lobby-abcde still needs it',
    });
    expect(api.run).toBeDefined();
  });

  it.each([
    ['the pod references a later attempt', podWith('drain-2')],
    ['the pod was recreated', podWith('drain', 'p2')],
    [
      'the annotation was removed',
      { metadata: { name: 'lobby-abcde', namespace: 'default', uid: 'p1' }, spec: { containers: [] } },
    ],
  ])('is deleted if %s', async (_title, pod) => {
    api.client.put('pods', pod);
    expect(await expireAfter(9999)).toMatchObject({ outcome: { phase: 'Gone' } });
    expect(api.run).toBeUndefined();
  });
});

describe('the run of a canary step', () => {
  const statusOf = (currentStepIndex: number, currentStepHookRun?: string) => ({
    updateRevision: 'lobby-2',
    currentStepIndex,
    canary: { currentStepHookRun },
  });
  const given = (status: object, uid = 'w') => {
    const step = { 'hookrun-type': 'canary-step', 'canary-step-index': '1', 'workload-revision': 'lobby-2' };
    api.run!.metadata.labels = step;
    api.run!.spec.ttlSecondsAfterFinished = 0;
    api.client.put('gamedeployments', {
      metadata: { namespace: 'default', name: 'lobby', uid },
      status,
    } as GameWorkload);
  };
  const held = { state: 'waiting', againInMs: 60_000, message: 'step 1 of GameDeployment lobby still needs it' };

  it('is kept for five minutes even with a TTL of 0, to cover a retried create or a stale status', async () => {
    given({ updateRevision: 'lobby-1', currentStepIndex: 2 });
    expect(await expireAfter(299)).toMatchObject({
      state: 'waiting',
      againInMs: 1000,
      message: 'will be deleted at 2026-01-01T00:05:00.000Z',
    });
    expect(api.run).toBeDefined();
  });

  it.each([
    ['has not reached the step', statusOf(0, 'canary-lobby-2-0-good')],
    ['is at the step and has not recorded the run', statusOf(1)],
    ['is at the step and has recorded the run', statusOf(1, 'drain')],
  ])('is kept while its rollout %s', async (_title, status) => {
    given(status);
    expect(await expireAfter(9999)).toEqual(held);
    expect(api.run).toBeDefined();
  });

  it.each([
    ['has passed the step', statusOf(2), 'w'],
    ['is superseded', { ...statusOf(1), updateRevision: 'lobby-3' }, 'w'],
    ['was aborted', { ...statusOf(0), conditions: [{ type: 'Progressing', reason: 'RolloutAborted' }] }, 'w'],
    ['no longer has steps', { updateRevision: 'lobby-2' }, 'w'],
    ['belongs to a workload that was recreated', statusOf(1), 'w2'],
  ])('is deleted once its rollout %s', async (_title, status, uid) => {
    given(status, uid);
    expect(await expireAfter(300)).toMatchObject({ outcome: { phase: 'Gone' } });
    expect(api.run).toBeUndefined();
  });

  it('is deleted once its workload is gone', async () => {
    given({});
    api.client.remove('gamedeployments', 'lobby');
    expect(await expireAfter(300)).toMatchObject({ outcome: { phase: 'Gone' } });
  });
});

describe('other runs', () => {
  it('does not delete a run with a different UID', async () => {
    expect(await expireAfter(9999, 'u0')).toEqual({
      state: 'ended',
      outcome: { phase: 'Gone', liveUid: 'u1', occasion: { subject: 'HookRun `drain`' } },
    });
    expect(api.run).toBeDefined();
  });

  it('keeps an unfinished run', async () => {
    api.run!.status = { phase: 'Running', startedAt: '2026-01-01T00:00:00Z' };
    expect(await expireAfter(9999)).toMatchObject({ outcome: { phase: 'Kept' } });
  });
});
