import { TypedSearchAttributes, WorkflowNotFoundError } from '@temporalio/common';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Stores } from '../../activities/ports.ts';
import { createGameControllers, FakeTemporal } from '../../test/support/fixtures/dispatch.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { aStoreStub } from '../../test/support/fixtures/store-stub.ts';
import { hookRunId } from '../../workflows/ids.ts';
import { FORMAT_MEMO } from '../../workflows/old-formats.ts';
import { workloadAttribute } from '../../workflows/search-attributes.ts';
import { versionMemo } from '../../workflows/workload/version.ts';
import { sendRequest } from './reconcile-sender.ts';
import type { ReconcileRequest } from './work-queue.ts';

const LOBBY = 'gamedeployment/default/lobby';
const object = (name: string, status: object = {}) => ({
  metadata: { name, namespace: 'default', uid: 'u1', generation: 3 },
  spec: {},
  status,
});
const storeWith = (found: object | undefined) => ({
  get: () => found,
  list: () => (found === undefined ? [] : [found]),
});

let temporal: FakeTemporal;

beforeEach(() => {
  temporal = new FakeTemporal();
});

/** Sends each request for the controller that its key belongs to. */
function createSender(stores: Partial<Record<keyof Stores, object>>): (request: ReconcileRequest) => Promise<void> {
  const { workloads, hookRuns } = createGameControllers({
    gameDeployments: storeWith(undefined),
    hookRuns: storeWith(undefined),
    gameStatefulSets: storeWith(undefined),
    pods: aStoreStub({ byIndex: () => [] }),
    ...stores,
  });
  return (request) => sendRequest(temporal.client, request.key.startsWith('hookrun/') ? hookRuns : workloads, request);
}

test('uses signal-with-start for a workload, without sending its spec or status', async () => {
  await createSender({ gameDeployments: storeWith(object('lobby')) })({ key: LOBBY, reason: 'pods' });
  expect(temporal.calls).toEqual([
    {
      ...{ start: 'workload', workflowId: LOBBY },
      args: [{ key: { kind: 'GameDeployment', namespace: 'default', name: 'lobby' } }],
      signalArgs: [{ uid: 'u1', generation: 3, reason: 'pods' }],
    },
  ]);
});

test('sets the task queue, summary, memo and search attribute that the controller asks for', async () => {
  const send = createSender({ gameDeployments: storeWith(object('lobby')), hookRuns: storeWith(object('run')) });
  await send({ key: LOBBY, reason: 'added' });
  await send({ key: 'hookrun/default/run', reason: 'added' });
  const typedSearchAttributes = new TypedSearchAttributes([{ key: workloadAttribute, value: LOBBY }]);
  expect(temporal.startOptions).toMatchObject([
    {
      taskQueue: 'holdfast',
      priority: { fairnessKey: 'default' },
      staticSummary: 'GameDeployment default/lobby',
      memo: { ...versionMemo(), ...FORMAT_MEMO },
      typedSearchAttributes,
    },
    {
      taskQueue: 'holdfast',
      staticSummary: 'HookRun default/run',
      memo: FORMAT_MEMO,
      typedSearchAttributes: undefined,
    },
  ]);
});

test('starts a workflow to release the pods of a deleted workload', async () => {
  const pod = aPod('r1', 'lobby-a').annotated({ 'holdfast.dev/move': '{}' }).build();
  const pods = aStoreStub({ byIndex: () => [pod] });
  await createSender({ pods })({ key: LOBBY, reason: 'resync' });
  await createSender({ pods })({ key: 'gamedeployment/default/arena', reason: 'resync' });
  const key = { kind: 'GameDeployment', namespace: 'default', name: 'lobby' };
  expect(temporal.calls).toMatchObject([
    { start: 'workload', workflowId: LOBBY, args: [{ key, isLeftBehind: true }], signalArgs: [{ uid: '' }] },
    { workflowId: 'gamedeployment/default/arena', signalArgs: [{ uid: '' }] },
  ]);
});

test('starts the workflow of an unfinished HookRun', async () => {
  await createSender({ hookRuns: storeWith(object('run', { phase: 'Running' })) })({
    key: 'hookrun/default/run',
    reason: 'added',
  });
  expect(temporal.calls).toMatchObject([
    {
      start: 'hookRun',
      workflowId: 'hookrun/default/run',
      args: [{ namespace: 'default', name: 'run', uid: 'u1', generation: 3 }],
    },
  ]);
});

test('skips a finished HookRun', async () => {
  await createSender({ hookRuns: storeWith(object('run', { phase: 'Failed' })) })({
    key: 'hookrun/default/run',
    reason: 'resync',
  });
  expect(temporal.calls).toEqual([]);
});

test('starts the workflow of a finished HookRun that has a TTL', async () => {
  const status = { phase: 'Failed', finishedAt: '2026-01-01T00:00:00Z' };
  const run = { ...object('run', status), spec: { ttlSecondsAfterFinished: 60 } };
  await createSender({ hookRuns: storeWith(run) })({ key: 'hookrun/default/run', reason: 'resync' });
  expect(temporal.calls).toMatchObject([{ start: 'hookRun', workflowId: 'hookrun/default/run' }]);
});

describe('a HookRun that a canary step waits for', () => {
  const key = 'hookrun/default/run';
  const owner = { apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'GameDeployment', name: 'lobby', controller: true };
  const step = { kind: 'GameDeployment', name: 'lobby' };
  const waiting = {
    ...object('lobby', { canary: { revision: 'r1', currentStepHookRun: 'run' } }),
    kind: 'GameDeployment',
  };

  test('passes the owner of the step to its workflow', async () => {
    const run = object('run', { phase: 'Running' });
    Object.assign(run.metadata, { labels: { 'hookrun-type': 'canary-step' }, ownerReferences: [owner] });
    await createSender({ hookRuns: storeWith(run) })({ key, reason: 'added' });
    expect(temporal.calls).toMatchObject([{ start: 'hookRun', args: [{ uid: 'u1', step }] }]);
  });

  test('gets a workflow even if it was deleted, so that the rollout is notified', async () => {
    await createSender({ gameDeployments: storeWith(waiting) })({ key, reason: 'resync' });
    expect(temporal.calls).toEqual([
      {
        ...{ start: 'hookRun', workflowId: key },
        args: [{ namespace: 'default', name: 'run', uid: '', step }],
        signalArgs: [{ uid: '', reason: 'deleted' }],
      },
    ]);
    temporal = new FakeTemporal();
    const other = { ...waiting, status: { canary: { currentStepHookRun: 'another' } } };
    await createSender({ gameDeployments: storeWith(other) })({ key, reason: 'resync' });
    expect(temporal.calls).toEqual([{ workflowId: key, signalArgs: [{ uid: '', reason: 'deleted' }] }]);
  });

  test('gets a workflow even if it has finished, so that a lost result is sent again', async () => {
    const hookRuns = storeWith(object('run', { phase: 'Failed' }));
    await createSender({ hookRuns, gameDeployments: storeWith(waiting) })({ key, reason: 'resync' });
    expect(temporal.calls).toMatchObject([{ start: 'hookRun', args: [{ uid: 'u1', step }] }]);
  });
});

test('uses a separate workflow for a GameStatefulSet with the same name as a GameDeployment', async () => {
  const both = { gameDeployments: storeWith(object('lobby')), gameStatefulSets: storeWith(object('lobby')) };
  await createSender(both)({ key: 'gamestatefulset/default/lobby', reason: 'added' });
  expect(temporal.calls).toMatchObject([
    {
      ...{ start: 'workload', workflowId: 'gamestatefulset/default/lobby' },
      args: [{ key: { kind: 'GameStatefulSet', namespace: 'default', name: 'lobby' } }],
    },
  ]);
});

describe('for a deleted object', () => {
  const request = { key: LOBBY, reason: 'deleted' };

  test('signals the workflow without starting one', async () => {
    await createSender({})(request);
    expect(temporal.calls).toEqual([{ workflowId: LOBBY, signalArgs: [{ uid: '', reason: 'deleted' }] }]);
  });

  test('succeeds if the workflow is not running', async () => {
    temporal.respond = () => Promise.reject(new WorkflowNotFoundError('no such run', LOBBY, undefined));
    await createSender({})(request);
  });

  test('throws any other error, so that the request is retried', async () => {
    temporal.respond = () => Promise.reject(new Error('unavailable'));
    await expect(createSender({})(request)).rejects.toThrow('unavailable');
  });
});

test('throws on an invalid key', async () => {
  await expect(createSender({})({ key: 'pod/default/x', reason: 'added' })).rejects.toThrow(
    'pod/default/x is not a work queue key',
  );
});

describe('a HookRun whose name does not fit in a workflow ID', () => {
  const name = 'n'.repeat(253);
  const key = hookRunId('default', name);
  const waiting = { kind: 'GameDeployment', ...object('lobby', { canary: { currentStepHookRun: name } }) };

  test.each([
    ['exists', { hookRuns: storeWith(object(name)) }],
    ['was deleted while a step waits for it', { gameDeployments: storeWith(waiting) }],
  ])('gets a workflow with its full name if it %s', async (_title, stores) => {
    await createSender(stores)({ key, reason: 'resync' });
    expect(key).toHaveLength(255);
    expect(temporal.calls).toMatchObject([{ start: 'hookRun', workflowId: key, args: [{ name }] }]);
  });
});
