import { expect, test } from 'vitest';
import type { Application, ResourceId } from '../../core/argocd/application.ts';
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { concernsHoldfast } from './watcher.ts';

const deployment = (name: string): ResourceId => ({ group: 'apps', kind: 'Deployment', namespace: 'shop', name });
const LOBBY = { group: 'tkex.tencent.com', kind: 'GameDeployment', namespace: 'shop', name: 'lobby' };
const LOCAL = { server: 'https://kubernetes.default.svc' };

const client = {
  get: async (_: unknown, { name }: ResourceId) => ({
    metadata: { name, annotations: name === 'canary' ? { [CANARY_ANNOTATION]: '{}' } : {} },
  }),
} as unknown as KubernetesClient;

test.each<[string, boolean, ResourceId, ResourceId[], object]>([
  ['an ordinary Deployment', false, deployment('web'), [], LOCAL],
  ['a Deployment with a canary', true, deployment('canary'), [], LOCAL],
  ['its namesake in another cluster', false, deployment('canary'), [], { name: 'other' }],
  ['an ordinary Deployment beside a game', true, deployment('web'), [LOBBY], LOCAL],
  ['a game in another cluster', true, LOBBY, [], { name: 'other' }],
])('a sync that waits for %s concerns Holdfast: %s', async (_, expected, awaited, others, destination) => {
  const operationState = { syncResult: { resources: [{ ...awaited, hookPhase: 'Running' }] } };
  const status = { resources: [awaited, ...others], operationState };
  const application: Application = { metadata: { name: 'shop' }, spec: { destination }, status };
  expect(await concernsHoldfast(client, application, new AbortController().signal)).toBe(expected);
});
