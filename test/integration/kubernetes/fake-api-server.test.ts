/** Sends the same requests to a real API server and to the fake one of the models, and compares the answers. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import type { Patch, PatchBody } from '../../../kubernetes/patches.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { FakeApiServer } from '../../support/fixtures/fake-api-server.ts';
import { FakeClient } from '../../support/fixtures/fake-client.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { type ApiServer, startApiServer } from './api-server.ts';

let server: ApiServer;

beforeAll(async () => {
  server = await startApiServer();
});

afterAll(() => server?.stop());

const ref = { namespace: NAMESPACE, name: 'one' };
const HOLD = 'example.com/hold';

/** Keeps the fields that the requests write, because the real server adds defaults. */
const FIELDS = [
  ...['metadata', 'name', 'kind', 'labels', 'app', 'tier', 'annotations', 'note', 'finalizers', 'generation'],
  ...['deletionGracePeriodSeconds', 'spec', 'containers', 'image', 'terminate', 'data', 'value', 'items'],
  ...['status', 'phase', 'conditions', 'type', 'message'],
];

/** Sends requests about one object, and records each answer, and whether the object has a new version after it. */
class Session {
  readonly answers: Record<string, unknown> = {};
  /** As it was created, so its version is stale after the first write. */
  first!: KubernetesObject;
  last?: KubernetesObject;
  readonly client: KubernetesClient;
  readonly #type: types.ResourceType;

  constructor(client: KubernetesClient, type: types.ResourceType) {
    this.client = client;
    this.#type = type;
  }

  async send(title: string, request: Promise<unknown>): Promise<void> {
    const answer = await request.catch((error: unknown) => (isApiError(error) ? error.reason : Promise.reject(error)));
    const stored = await this.client.get(this.#type, ref).catch(() => undefined);
    const isChanged = stored?.metadata.resourceVersion !== this.last?.metadata.resourceVersion;
    // Whether a deletion answers with the object depends on its kind.
    const shown = title.startsWith('delete') && typeof answer !== 'string' ? 'accepted' : answer;
    this.answers[title] = { isChanged, seen: JSON.parse(JSON.stringify([shown, stored], FIELDS)) };
    this.last = stored;
    this.first ??= stored!;
  }

  patch(title: string, kind: 'merge' | 'strategic', body: PatchBody, options?: object): Promise<void> {
    return this.send(title, this.client.patch(this.#type, ref, { kind, body }, options));
  }
}

const STATUS = { subresource: 'status' } as const;

async function playAnyKind(session: Session, type: types.ResourceType, fields: object): Promise<void> {
  const { client } = session;
  const object = { metadata: { ...ref, labels: { app: 'a' } }, ...fields };
  const merge = (title: string, metadata: PatchBody, options?: object) =>
    session.patch(title, 'merge', { metadata }, options);
  await merge('a missing object', {});
  await session.send('a bad label', client.create(type, { ...object, metadata: { ...ref, labels: { app: 'a b' } } }));
  await session.send('a dry run of a create', client.create(type, object, { dryRun: true }));
  await session.send('create', client.create(type, object));
  await session.send('create again', client.create(type, object));
  await session.send('a dry run with a taken name', client.create(type, object, { dryRun: true }));
  const { uid, resourceVersion } = session.first.metadata;
  await merge('a dry run of a patch', { labels: { tier: 'x' } }, { dryRun: true });
  await merge('no change', { labels: { app: 'a' } });
  await merge('preconditions that hold', { uid, resourceVersion, labels: { tier: 'x' }, annotations: { note: 'x' } });
  await merge('a stale version', { resourceVersion, labels: { tier: 'y' } });
  await merge('a stale version, and no change', { resourceVersion });
  await merge('a stale version in a dry run', { resourceVersion }, { dryRun: true });
  await merge('another UID', { uid: 'other' });
  await merge('another UID and a stale version', { uid: 'other', resourceVersion });
  await merge('null for the last key', { annotations: { note: null } });
  await merge('null for a missing key', { annotations: { note: null } });
  for (const labelSelector of [
    'app=a,tier',
    'app=b',
    'app,app!=a',
    'app,!tier',
    'app,!note',
    'app in (a,b),tier=x',
    'app=a b',
  ])
    await session.send(labelSelector, client.list(type, { namespace: NAMESPACE, labelSelector }));
  for (const value of ['b', 'a']) {
    const path = '/metadata/labels/app';
    const operations = [
      { op: 'test', path, value },
      { op: 'replace', path, value: 'c' },
      { op: 'remove', path: '/metadata/labels/tier' },
    ] as const;
    await session.send(`a JSON patch if ${value}`, client.patch(type, ref, { kind: 'json', operations }));
  }
}

async function playDeletion(session: Session, type: types.ResourceType): Promise<void> {
  const remove = (title: string, options = {}) =>
    session.send(`delete ${title}`, session.client.delete(type, ref, options));
  await remove('a stale version', { resourceVersion: session.first.metadata.resourceVersion });
  await remove('another UID', { uid: 'other' });
  await remove('in a dry run', { dryRun: true });
  await session.patch('add a finalizer', 'merge', { metadata: { finalizers: [HOLD] } });
  await remove('with a finalizer');
  await remove('again');
  await session.patch('remove the finalizer', 'merge', { metadata: { finalizers: [] } });
  await remove('without a grace period', { gracePeriodSeconds: 0 });
  await remove('a missing object');
}

async function playHookRun(session: Session): Promise<void> {
  const replace = (title: string, from?: KubernetesObject, metadata = {}) => {
    const run = { ...from, metadata: { ...from!.metadata, ...metadata }, status: { phase: 'Failed' } };
    return session.send(title, session.client.replaceStatus(types.hookRuns, run as never));
  };
  const both = (terminate: boolean) => ({ spec: { terminate }, status: { phase: 'Running' } });
  await session.patch('spec and status', 'merge', both(true));
  await session.patch('the subresource', 'merge', { ...both(false), metadata: { labels: { app: 'd' } } }, STATUS);
  await replace('replace a stale status', session.first);
  await replace('replace the status of another UID', session.last, { uid: 'other' });
  await replace('replace the status', session.last, { labels: { app: 'e' } });
  await replace('replace it with the same', session.last);
}

async function playPod(session: Session): Promise<void> {
  const statusOf = (type: string, status: string) => ({ status: { conditions: [{ type, status }] } });
  const apply = (title: string, type: string, metadata = {}) => {
    const body = { apiVersion: 'v1', kind: 'Pod', metadata: { ...ref, ...metadata }, ...statusOf(type, 'True') };
    const patch: Patch = { kind: 'apply', force: false, body };
    return session.send(title, session.client.patch(types.pods, ref, patch, STATUS));
  };
  const image = (tag: number) => ({ spec: { containers: [{ name: 'side', image: `side:${tag}` }] } });
  await session.patch('an image, and a status', 'strategic', { ...image(2), ...statusOf('A', 'True') });
  await session.patch('the same image', 'strategic', image(2));
  await apply('apply a new condition', 'A');
  await apply('apply it again', 'A');
  const metadata = { annotations: { note: 'y' } };
  await session.patch('the subresource', 'strategic', { ...image(3), metadata, ...statusOf('A', 'False') }, STATUS);
  await apply('apply another value', 'A');
  await apply('apply to another UID', 'B', { uid: 'other' });
  await session.patch('a list in a merge patch', 'merge', statusOf('B', 'True'), STATUS);
}

/** No scheduler and no kubelet touches these pods. */
const podWith = (spec: Partial<Pod['spec']>) => {
  const containers = ['game', 'side'].map((name) => ({ name, image: `${name}:1` }));
  return { spec: { containers, automountServiceAccountToken: false, ...spec }, status: { phase: 'Running' } };
};
const metrics = [{ name: 'm', provider: { players: {} } }];

test.each<[string, types.ResourceType, object, typeof playPod?]>([
  ['a pod on a node', types.pods, podWith({ nodeName: 'none', terminationGracePeriodSeconds: 7 }), playPod],
  ['a pod without a node', types.pods, podWith({ schedulerName: 'none' })],
  ['a custom resource', types.hookRuns, { spec: { metrics }, status: { phase: 'Failed' } }, playHookRun],
  ['a ConfigMap', types.configMaps, { data: { value: 'x' } }],
])('the fake answers like the API server for %s', async (_, type, fields, playKind) => {
  const sessions = [server.client, new FakeClient(new FakeApiServer())].map((client) => new Session(client, type));
  for (const session of sessions) {
    await playAnyKind(session, type, { apiVersion: types.apiVersionOf(type), kind: type.kind, ...fields });
    await playKind?.(session);
    await playDeletion(session, type);
  }
  expect(sessions[1]!.answers).toEqual(sessions[0]!.answers);
});
