import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { create } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { afterAll, beforeEach, expect, test, vi } from 'vitest';
import { parseMessage } from '../../agones-protocol/json.ts';
import { setAccess } from '../access.ts';
import { AllocationRequestSchema, AllocationResponseSchema } from '../generated/allocation_pb.ts';
import { readAllocation } from '../request.ts';
import type { AllocatorService } from '../service.ts';
import type { GameServerPorts } from './game-servers/routes.ts';
import { refuseObjectFields } from './object.ts';
import { createApiHandler } from './routes.ts';

const SERVER = {
  ...{ gameServerName: 'arena-a', address: '203.0.113.7', nodeName: 'node', source: 'local' },
  ports: [{ name: 'default', port: 8100 }],
  addresses: [{ type: 'ExternalIP', address: '203.0.113.7' }],
  metadata: { labels: { map: 'harbor' }, annotations: {} },
};
const validate: AllocatorService['validate'] = (request) =>
  void readAllocation(request, undefined, { idKey: '', listName: 'matches' });
const allocate = vi.fn<AllocatorService['allocate']>(async (request, call) => {
  validate(request, call);
  return create(AllocationResponseSchema, { ...SERVER, lists: { matches: { values: ['a'], capacity: 4n } } });
});
beforeEach(() => void allocate.mockClear());

const server = createServer(createApiHandler({ allocate, validate }, {} as GameServerPorts)).on('connection', (each) =>
  setAccess(each, 'all'),
);
await once(server.listen(0, '127.0.0.1'), 'listening');
afterAll(() => server[Symbol.asyncDispose]());

const COLLECTION = 'namespaces/games/gameserverallocations';
async function post(object: object | string, path = COLLECTION, init: RequestInit = {}) {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/apis/allocation.agones.dev/v1/${path}`;
  const body = typeof object === 'string' ? object : JSON.stringify(object);
  const response = await fetch(url, { method: 'POST', body, ...init });
  return { http: response.status, ...((await response.json()) as { status?: unknown }) };
}

test("the zero values of Go's client ask for nothing, and the status has numbers", async () => {
  const selectors = [{ matchLabels: { a: 'b' }, gameServerState: 'Allocated' }];
  const spec = { multiClusterSetting: { policySelector: {} }, required: {}, scheduling: '', metadata: {}, selectors };
  const object = { metadata: { name: 'same', creationTimestamp: null }, spec, status: { state: '', source: '' } };
  const answer = await post(object);
  expect(answer).toMatchObject({ http: 201, kind: 'GameServerAllocation', metadata: { name: 'arena-a' }, spec });
  const lists = { matches: { values: ['a'], capacity: 4 } };
  expect(answer.status).toEqual({ ...SERVER, state: 'Allocated', counters: {}, lists });
  expect(allocate.mock.calls).toMatchObject([
    [
      { namespace: 'games', gameServerSelectors: [{ matchLabels: { a: 'b' }, gameServerState: 1 }] },
      { idempotencyKey: undefined },
    ],
  ]);
});

test("the defaults that Go's ApplyDefaults adds, and the nulls of other clients, ask for nothing", async () => {
  const required = { gameServerState: 'Ready', players: {}, matchExpressions: null, counters: null };
  const preferred = [{ players: { minAvailable: 0, maxAvailable: 0 }, matchLabels: null }, { players: null }];
  const priorities = [{ type: 'Counter', key: 'rooms', order: '' }];
  const spec = { required, preferred, priorities, selectors: null, scheduling: null, metadata: null, lists: null };
  expect(await post({ spec })).toMatchObject({ http: 201, status: { state: 'Allocated' } });
});

test('the older selectors, the largest int64 and the header of an ID arrive', async () => {
  const spec = `{"preferred": [{"lists": {"matches": {"maxAvailable": 9223372036854775807}}}], "required": {"matchLabels": {"a": "b"}}}`;
  await post(`{"spec": ${spec}}`, COLLECTION, { headers: { 'Idempotency-Key': 'match-1' } });
  const request = {
    preferredGameServerSelectors: [{ lists: { matches: { maxAvailable: 2n ** 53n - 1n } } }],
    requiredGameServerSelector: { matchLabels: { a: 'b' } },
  };
  expect(allocate.mock.calls).toMatchObject([[request, { idempotencyKey: 'match-1' }]]);
});

test.each([
  [{ selectors: [] }, 'selectors'],
  [{ kind: 'Fleet' }, 'kind'],
  [{ spec: [] }, 'spec'],
  [{ metadata: { namespace: 'other' } }, 'metadata.namespace'],
  [{ spec: { namespace: 'other' } }, 'spec.namespace'],
  [{ spec: { gameServerSelectors: [] } }, 'spec.gameServerSelectors'],
  [{ spec: { multiClusterSetting: { enabled: true } } }, 'spec.multiClusterSetting.enabled'],
  [{ spec: { selectors: { matchLabels: {} } } }, 'spec.selectors'],
  [{ spec: { selectors: [{}, { players: { minAvailable: 1 } }] } }, 'spec.selectors[1].players'],
  [{ spec: { selectors: [{ matchLabel: { a: 'b' } }] } }, 'spec.selectors[0].matchLabel'],
  [{ spec: { selectors: [{ lists: { matches: { contains: 'a' } } }] } }, 'spec.selectors[0].lists.matches.contains'],
  [{ spec: { selectors: [{ gameServerState: 'Reserved' }] } }, 'spec.selectors[0].gameServerState'],
  [{ spec: { required: { matchLabels: { world: 7 } } } }, 'spec.required.matchLabels'],
  [{ spec: { preferred: [{ matchLabels: { a: 'b,c' } }] } }, 'spec.preferred[0].matchLabels'],
  [{ spec: { metadata: { labels: { a: 'b c' } } } }, 'spec.metadata.labels'],
])('%j is refused as %s, also in a dry run', async (object, field) => {
  for (const query of ['', '?dryRun=All'])
    expect(await post(object, COLLECTION + query)).toMatchObject({
      ...{ http: 422, code: 422, kind: 'Status', reason: 'Invalid' },
      details: { causes: [{ field }] },
    });
});

test.each([
  [Code.ResourceExhausted, { http: 201, status: { state: 'UnAllocated' } }],
  [Code.Aborted, { http: 201, status: { state: 'Contention' } }],
  [Code.PermissionDenied, { http: 403, reason: 'Forbidden', message: 'why' }],
  [Code.Unavailable, { http: 503, reason: 'ServiceUnavailable' }],
  [Code.FailedPrecondition, { http: 500, reason: 'InternalError' }],
])('code %i becomes %j', async (code, answer) => {
  allocate.mockRejectedValueOnce(new ConnectError('why', code));
  expect(await post({})).toMatchObject(answer);
});

test('nothing but a real creation allocates', async () => {
  expect(await post({}, `${COLLECTION}?fieldManager=kubectl&dryRun=All`)).toMatchObject({ http: 201 });
  for (const body of ['kind: GameServerAllocation', '[]']) expect(await post(body)).toMatchObject({ http: 400 });
  expect(await post({}, COLLECTION, { method: 'DELETE' })).toMatchObject({ http: 405 });
  for (const path of [`${COLLECTION}/name`, 'gameserverallocations', 'namespaces/games/fleets'])
    expect(await post({}, path)).toMatchObject({ http: 405 });
  expect(allocate).not.toHaveBeenCalled();
});

const readRest = (body: object) => parseMessage(AllocationRequestSchema, JSON.stringify(body), refuseObjectFields);

test.each([
  [{ selectors: [] }, /selectors: .* gameServerSelectors/],
  [{ required: {} }, /required: .* requiredGameServerSelector/],
  [{ preferred: [] }, /preferred: .* preferredGameServerSelectors/],
  [{ spec: {} }, /spec: .* gameServerSelectors/],
])("the allocator's own REST route refuses %j", (body, message) => {
  expect(() => readRest(body)).toThrow(message);
});

test('that route ignores the case of an enum, and other unknown fields', () => {
  const selector = { gameServerState: 'Allocated', matchExpressions: [{ operator: 'notin' }], newer: 1 };
  expect(readRest({ scheduling: 'distributed', gameServerSelectors: [selector] })).toMatchObject({
    scheduling: 1,
    gameServerSelectors: [{ gameServerState: 1, matchExpressions: [{ operator: 1 }] }],
  });
});
