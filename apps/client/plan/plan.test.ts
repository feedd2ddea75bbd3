import { expect, test } from 'vitest';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import { pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { parseManifests } from './documents.ts';
import { planApply } from './plan.ts';

const VALUE = 'hunter2';

/** Plans a new workload in an empty cluster, which answers the dry run of the workload or of its pod with `refusal`. */
async function planRefused(kind: string, refused: 'workload' | 'pod', refusal: string, podSpec: object = {}) {
  const fail = (reason: 'notFound' | 'forbidden', status: number) =>
    Promise.reject(new ApiError(refusal, { reason, status, sent: true }));
  const client = {
    get: () => fail('notFound', 404),
    list: async () => ({ items: [] }),
    create: async (type: ResourceType, object: object) =>
      refused === 'workload' || type === pods ? await fail('forbidden', 403) : object,
  } as unknown as KubernetesClient;
  const labels = { app: 'lobby' };
  const containers = [{ name: 'game', image: 'game:1', env: [{ name: 'TOKEN', value: VALUE }] }];
  const template = { metadata: { labels }, spec: { containers, ...podSpec } };
  const manifest = {
    apiVersion: kind === 'Deployment' ? 'apps/v1' : 'tkex.tencent.com/v1alpha1',
    kind,
    metadata: { name: 'lobby' },
    spec: { replicas: 1, selector: { matchLabels: labels }, template },
  };
  const documents = parseManifests('input', Buffer.from(JSON.stringify(manifest)));
  const request = { documents, namespace: 'games', isExplicit: false, forceConflicts: false, nowMs: 0 };
  return await planApply(client, { ...request, dryRun: 'server' });
}

test.for([
  ['GameDeployment', 'pod', 'denied', 'blockers'],
  ['Deployment', 'pod', 'denied', 'blockers'],
  ['GameDeployment', 'pod', 'exceeded quota', 'warnings'],
  ['GameDeployment', 'workload', 'denied', 'error'],
] as const)('hides a value that the server quotes: %s, %s %s', async ([kind, refused, cause, field]) => {
  const result = await planRefused(kind, refused, `${cause}: TOKEN is ${VALUE}`);
  expect([result.objects[0]?.[field]].flat()).toEqual([expect.stringContaining(`${cause}: TOKEN is (hidden)`)]);
  expect(JSON.stringify(result)).not.toContain(VALUE);
});

test('names a missing ServiceAccount once, and does not hide a name that equals a value', async () => {
  const podSpec = {
    serviceAccountName: 'runner',
    volumes: [{ name: 'a', persistentVolumeClaim: { claimName: VALUE } }],
  };
  const { objects } = await planRefused('GameDeployment', 'pod', 'serviceaccount "runner" not found', podSpec);
  expect(objects[0]?.blockers).toEqual([
    expect.stringContaining('serviceaccount "runner" not found'),
    expect.stringContaining(`persistentvolumeclaim/${VALUE}`),
  ]);
});

const TOKEN = { headers: [{ key: 'Authorization', valueFrom: { secretKeyRef: { name: 'game', key: 'token' } } }] };
const BEARER = { bearerTokenSecret: { name: 'game', key: 'token' } };
const KEY = BEARER.bearerTokenSecret;
const OAUTH2 = { oauth2: { tokenUrl: 'http://login', clientId: KEY, clientSecret: KEY } };

test.for([
  [{ web: { url: '{{ args.a }}', ...OAUTH2 } }, 'a chooses the URL'],
  [{ web: { url: '{{ args.a }}/drain', ...TOKEN } }, 'a chooses the URL'],
  [{ web: { url: 'http://{{ args.PodName }}:8080/drain', ...TOKEN } }, 'PodName chooses the host'],
  [{ web: { url: 'http://admin/{{ args.a }}', ...TOKEN } }, 'a chooses the path'],
  [{ web: { url: 'http://admin/?{{ args.a }}', ...TOKEN } }, 'a chooses the query'],
  [{ prometheus: { address: 'http://prometheus', query: '{{ args.a }}', ...BEARER } }, 'a chooses the query'],
  [{ web: { url: '{{ args.a }}' } }, undefined],
  [{ web: { url: 'http://{{ args.PodIP }}:8080/{{ args.PodName }}?a={{ args.a }}', ...TOKEN } }, undefined],
  [{ web: { url: 'http://{{ args.a }}.games.svc/rooms/{{ args.a }}', ...TOKEN } }, undefined],
] as const)('says if an argument chooses where a Secret goes: %j', async ([provider, choice]) => {
  const client = {
    get: () => Promise.reject(new ApiError('not found', { reason: 'notFound', status: 404, sent: true })),
    list: async () => ({ items: [] }),
  } as unknown as KubernetesClient;
  const spec = { args: [{ name: 'a' }], metrics: [{ name: 'drain', provider }] };
  const manifest = { apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookTemplate', metadata: { name: 'drain' }, spec };
  const documents = parseManifests('input', Buffer.from(JSON.stringify(manifest)));
  const request = { documents, namespace: 'games', isExplicit: false, forceConflicts: false, nowMs: 0 };
  const { objects } = await planApply(client, { ...request, dryRun: 'client' });
  const warning = expect.stringContaining(`Metric drain sends Secret game, and the argument ${choice}.`);
  expect(objects).toMatchObject([{ change: 'create', warnings: choice ? [warning] : [] }]);
});
