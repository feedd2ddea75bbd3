import { expect, test, vi } from 'vitest';
import { ALLOW_REMOVAL_ANNOTATION } from '../../core/pods/stop-commands.ts';
import { GUARD_LABEL } from '../../crds/api.ts';
import type { PlayerGuardStatus } from '../../crds/player-guard.ts';
import { createClocks } from '../../kubernetes/clocks.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import type { PodChange } from '../../test/support/fixtures/matches.ts';
import { at, aWorldPod, deleted } from '../../test/support/fixtures/stopping-worlds.ts';
import type { PodRemovalPorts } from './judge-stop.ts';
import { createPodRemovalPlugin } from './pod-removal.ts';

const TARGET = { metadata: { name: 'lobby-0' } };
const deletion = (username: string, gracePeriodSeconds = 30) => ({
  ...{ operation: 'DELETE', oldObject: TARGET },
  ...{ userInfo: { username }, options: { gracePeriodSeconds } },
});
const eviction = (deleteOptions?: object) => ({ subResource: 'eviction', object: { ...TARGET, deleteOptions } });
const BY_OWNER = deletion('system:serviceaccount:kube-system:statefulset-controller');
const HALTED = { lostSave: { reason: 'SaveFailed', message: 'It has failed.', template: 't1' } };
const LONGER = { gracePeriodSeconds: 600 };

interface Options {
  change?: PodChange;
  status?: PlayerGuardStatus;
  replicas?: number;
  namespace?: object;
}

/** An empty, outdated server of a guarded StatefulSet, on a cordoned node. */
function setUp({ change = () => {}, status, replicas = 1, namespace = {} }: Options = {}) {
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'lobby', uid: 'set', controller: true };
  const pod = aWorldPod(({ metadata, spec }) => {
    Object.assign(metadata, TARGET.metadata, { ownerReferences: [owner] });
    Object.assign(metadata.labels!, { app: 'lobby', [GUARD_LABEL]: 'lobby' });
    spec.nodeName = 'node-1';
  }, change);
  pod.status!.podIP = '10.0.0.1';
  const spec = { selector: { matchLabels: { app: 'lobby' } }, players: { protocol: 'A2S', port: 27015 } };
  const guard = { kind: 'PlayerGuard', metadata: { name: 'lobby' }, spec, status };
  const node = {
    metadata: {},
    spec: { unschedulable: true },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  };
  const objects: Record<string, object> = {
    ...{ Pod: pod, Node: node, Namespace: { metadata: namespace } },
    StatefulSet: {
      kind: owner.kind,
      metadata: { ...owner, namespace: 'default' },
      spec: { replicas, selector: spec.selector, template: { spec: pod.spec } },
      status: { updateRevision: 'r2' },
    },
  };
  const client = {
    get: async ({ kind }: { kind: string }) => objects[kind] ?? Promise.reject(apiError('notFound')),
    list: async ({ kind }: { kind: string }) => ({ items: [kind === 'Pod' ? pod : guard] }),
    replaceStatus: vi.fn(async () => {}),
    ...{ patch: async () => pod, create: vi.fn(async () => {}), delete: vi.fn(async () => {}) },
  };
  const ports = { client, queryPlayers: async () => ({ players: 0 }), nowMs: Date.now, clocks: createClocks(Date.now) };
  const plugin = createPodRemovalPlugin(ports as unknown as PodRemovalPorts);
  const review = async (request: object) => plugin({ uid: '1', operation: 'CREATE', ...request }, AbortSignal.any([]));
  const listSent = () => [...client.delete.mock.calls, ...client.create.mock.calls].flat().slice(1);
  return { client, node, review, listSent };
}

test("an owner's deletion is refused, and repeated with 600 s", async () => {
  const { review, listSent } = setUp();
  expect(await review(BY_OWNER)).toMatchObject({ allowed: false, message: expect.stringContaining('600 s to save') });
  expect(listSent()).toMatchObject([{ name: 'lobby-0' }, LONGER]);
});

test.each([
  [undefined, true],
  [{ gracePeriodSeconds: 30 }, false],
])("a drain's eviction with %j is repeated as an eviction, and then allowed: %s", async (options, allowed) => {
  const { review, listSent } = setUp();
  expect(await review(eviction(options))).toMatchObject({ allowed });
  expect(listSent()[0]).toMatchObject({ kind: 'Eviction', deleteOptions: LONGER });
});

test('an eviction stays refused if a budget refuses the longer one', async () => {
  const { review, client } = setUp();
  client.create.mockRejectedValue(apiError('tooManyRequests'));
  expect(await review(eviction())).toMatchObject({ allowed: false });
});

test.each([
  [BY_OWNER, false],
  [eviction({ gracePeriodSeconds: 30 }), false],
  [eviction(), true],
  [deletion('alice', 0), true],
])('after that, %j may go ahead: %s', async (request, allowed) => {
  expect(await setUp({ change: deleted() }).review(request)).toMatchObject({ allowed });
});

test('a request that nothing stored confirms removes no pod, and is told what to add', async () => {
  const { review, node, listSent } = setUp();
  node.spec.unschedulable = false;
  expect(await review(deletion('alice'))).toMatchObject({ message: expect.stringContaining('--grace-period=600') });
  expect(listSent()).toEqual([]);
});

test.each<[string, Options, object]>([
  ['a period in the request', {}, deletion('alice', 5)],
  ['a period in the template', { change: ({ spec }) => (spec.terminationGracePeriodSeconds = 45) }, BY_OWNER],
  ['no world', { change: ({ spec }) => (spec.volumes = []) }, BY_OWNER],
  ['a dry run', {}, eviction({ dryRun: ['All'] })],
  ['a deleted namespace', { namespace: { deletionTimestamp: at(0) } }, deletion('cleaner')],
])('with %s, the request itself goes ahead', async (_, options, request) => {
  const { review, listSent } = setUp(options);
  expect([await review(request), listSent()]).toMatchObject([{ allowed: true }, []]);
});

test('an update is recorded on the guard before it goes ahead, and is refused if that fails', async () => {
  const { client, review, listSent } = setUp();
  client.replaceStatus.mockRejectedValue(apiError('conflict'));
  await expect(review(BY_OWNER)).rejects.toThrow('conflict');
  expect(client.replaceStatus.mock.lastCall?.at(1)).toMatchObject({ status: { stopping: [{ pod: 'lobby-0' }] } });
  expect(listSent()).toEqual([]);
});

test('a halted guard holds an update', async () => {
  const { review, listSent } = setUp({ status: HALTED });
  expect(await review(BY_OWNER)).toMatchObject({ allowed: false, message: expect.stringContaining('It has failed.') });
  expect(listSent()).toEqual([]);
});

test.each<[string, Options, object]>([
  ['a scale-in', { replicas: 0 }, BY_OWNER],
  ['a drain', {}, eviction()],
  [
    'a forced update',
    { change: ({ metadata }) => (metadata.annotations![ALLOW_REMOVAL_ANNOTATION] = 'true') },
    BY_OWNER,
  ],
])('a halted guard does not hold %s', async (_, options, request) => {
  const { review, listSent } = setUp({ ...options, status: HALTED });
  await review(request);
  expect(listSent()).toHaveLength(2);
});
