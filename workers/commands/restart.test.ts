import { expect, test } from 'vitest';
import { findRestartRequester } from '../../core/admission/requests.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { RELEASE_LABEL } from '../../core/well-known-keys.ts';
import type { AuditRecordSpec } from '../../crds/audit-record.ts';
import type { CommandSpec } from '../../crds/command.ts';
import { gameDeployments, playerGuards, pods } from '../../kubernetes/resource-types.ts';
import { aCommand, at, CREATED_MS } from '../../test/support/fixtures/commands.ts';
import { apiError, FakeApiServer } from '../../test/support/fixtures/fake-api-server.ts';
import { FakeClient } from '../../test/support/fixtures/fake-client.ts';
import { aPod, aWorkload } from '../../test/support/fixtures/pods.ts';
import { type RestartPorts, restart } from './restart.ts';
import { ExpiredError } from './sender.ts';

const LOBBY = { namespace: 'games', name: 'lobby', uid: 'uid-lobby' };
const ONE_POD = { pod: 'lobby-0', podUid: 'uid-lobby-0' };
const GUARD = { target: { kind: 'PlayerGuard', name: 'lobby' } } as const;
const REPLICA_SET = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'chart', uid: 'chart', controller: true };

function setUp(spec: Partial<CommandSpec>) {
  const server = new FakeApiServer();
  const client = new FakeClient(server);
  const workload = server.put(gameDeployments, { ...aWorkload(), metadata: LOBBY });
  server.put(playerGuards, {
    kind: 'PlayerGuard',
    metadata: LOBBY,
    spec: { selector: workload.spec.selector },
  } as never);
  const records: (AuditRecordSpec & { isFallback?: boolean })[] = [];
  const ports: RestartPorts = {
    client,
    nowMs: () => CREATED_MS,
    storeRecord: async (record, options) => void records.push({ ...record.spec, ...options }),
  };
  const stored = {
    current: aCommand({ verb: 'restart', reason: 'lag', ...spec }),
    targetUid: LOBBY.uid,
    isExpired: (): boolean => false,
    writeStatus: async (status: object) => void Object.assign(stored.current, { status }),
  };
  const addPod = (name: string, metadata: object = {}) => {
    const pod = aPod('r1', name).build();
    const ownerReferences = [spec.target ? REPLICA_SET : controllerReferenceTo(workload)];
    Object.assign(pod.metadata, { namespace: 'games', creationTimestamp: at(-60), ownerReferences, ...metadata });
    server.put(pods, pod);
  };
  const listAsked = () => server.list(pods).flatMap((pod) => (findRestartRequester(pod) ? pod.metadata.name : []));
  return { server, client, stored, records, addPod, listAsked, run: () => restart(ports, stored) };
}

test.each([
  ['of another workload', { ownerReferences: [REPLICA_SET] }, 'Pod lobby-0 does not belong to GameDeployment lobby'],
  ['that has been replaced', { uid: 'uid-successor' }, 'has been replaced'],
])('a pod %s is not restarted', async (_, metadata, message) => {
  const { addPod, run, listAsked, records } = setUp(ONE_POD);
  addPod('lobby-0', metadata);
  await expect(run()).rejects.toThrow(message);
  expect([listAsked(), records]).toEqual([[], []]);
});

test.each([{}, ONE_POD])('an expired Command with %j writes nothing', async (spec) => {
  const { server, stored, addPod, run, records } = setUp(spec);
  addPod('lobby-0');
  stored.isExpired = () => true;
  const { version } = server;
  await expect(run()).rejects.toThrow(ExpiredError);
  expect([server.version, records]).toEqual([version, []]);
});

test.each([{}, ONE_POD])('a retry after a crash with %j restarts nothing again, even once expired', async (spec) => {
  const { server, stored, addPod, run } = setUp(spec);
  addPod('lobby-0');
  const [before, message] = [server.version, await run()];
  stored.isExpired = () => true;
  expect([await run(), server.version]).toEqual([message, before + 1]);
});

test('a force while no controller ran is recorded afterwards, and spares the next pod', async () => {
  const { stored, addPod, run, listAsked, records } = setUp({ ...ONE_POD, force: true, skipHook: true });
  addPod('lobby-0', { uid: 'uid-successor' });
  stored.isExpired = () => true;
  await run();
  const stop = { time: at(0), podUid: ONE_POD.podUid, user: 'ana', reason: 'lag', isForced: true, hook: 'unawaited' };
  expect(records).toMatchObject([{ stop, isFallback: true }, { request: expect.stringContaining('forced restart') }]);
  expect(listAsked()).toEqual([]);
});

test('an aborted rollout is not restarted', async () => {
  const { server, run, records } = setUp({});
  const conditions = [{ type: 'Progressing', status: 'False', reason: 'RolloutAborted' }];
  const aborted = server.update(gameDeployments, LOBBY, { status: { conditions } });
  await expect(run()).rejects.toThrow('was aborted');
  expect([server.get(gameDeployments, LOBBY), records]).toEqual([aborted, []]);
});

test('a guard restarts each server that its sender knew of, also after a failed write', async () => {
  const { client, stored, addPod, run, listAsked, records } = setUp(GUARD);
  for (const name of ['chart-0', 'chart-1']) addPod(name);
  addPod('chart-new', { creationTimestamp: at(5) });
  addPod('shop-0', { labels: { app: 'shop' } });
  const { send } = client;
  client.send = (request, handle) =>
    request.name === 'chart-1' ? Promise.reject(apiError('timeout')) : send(request, handle);
  await expect(run()).rejects.toThrow('timeout');
  client.send = send;
  stored.isExpired = () => true;
  await run();
  expect([listAsked(), records.length]).toEqual([['chart-0', 'chart-1'], 1]);
});

test('a plain request does not erase who has forced the stop', async () => {
  const { server, stored, addPod, run } = setUp({ ...ONE_POD, force: true });
  addPod('lobby-0');
  await run();
  stored.current = aCommand({ verb: 'restart', user: 'nightly', ...ONE_POD });
  stored.current.metadata.name = 'nightly';
  await run();
  expect(server.list(pods).map(findRestartRequester)).toMatchObject([{ force: true, reason: 'lag' }]);
});

test("only who may edit a Release's member restarts it", async () => {
  const { server, stored, run } = setUp({});
  server.update(gameDeployments, LOBBY, { metadata: { labels: { [RELEASE_LABEL]: 'game' } } });
  await expect(run()).rejects.toThrow('would wait for a new version of Release game');
  stored.current.spec.override = true;
  expect(await run()).toBe('gamedeployment/lobby restarted');
});

test('only who may edit a guard continues its halted update', async () => {
  const { server, stored, addPod, run, listAsked } = setUp({ ...GUARD, ...ONE_POD });
  addPod('lobby-0');
  const status = { waiting: 'Eviction,Update', lostSave: { message: 'A save has failed.' } };
  server.put(playerGuards, { ...server.get(playerGuards, LOBBY), status } as never);
  await expect(run()).rejects.toThrow('would continue a halted update. A save has failed.');
  stored.current.spec.override = true;
  await run();
  expect(listAsked()).toEqual(['lobby-0']);
});
