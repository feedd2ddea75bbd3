import { afterEach, expect, test, vi } from 'vitest';
import { ownerReference } from '../../core/pods/new-pod.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { createPodRemovalPlugin, type PodRemovalPorts } from './pod-removal.ts';

const EVICTION = {
  uid: '1',
  operation: 'CREATE',
  subResource: 'eviction',
  object: { metadata: { name: 'a' } },
} as const;

function pluginWith(get: (type: { kind: string }) => Promise<unknown>, create?: () => Promise<unknown>) {
  const ports = { client: { get, create }, log: { warn: () => {} }, nowMs: () => Date.now() };
  const plugin = createPodRemovalPlugin(ports as unknown as PodRemovalPorts);
  return () => Promise.resolve(plugin(EVICTION, new AbortController().signal));
}

afterEach(() => vi.useRealTimers());

test('while the API server does not answer, a drain is told to repeat its request, for two minutes', async () => {
  vi.useFakeTimers();
  const review = pluginWith(() => new Promise(() => {}));
  const results = [];
  for (let attempt = 0; attempt < 3; attempt += 1) {
    results.push(review().catch(String));
    await vi.advanceTimersByTimeAsync(60_000);
  }
  const refusal = { allowed: false, isError: true, message: expect.stringContaining('Repeat the request') };
  expect(await Promise.all(results)).toEqual([refusal, refusal, 'Error: no decision within 6 s']);
});

test('a lasting error is left to the failure policy, so that it cannot block every eviction', async () => {
  await expect(pluginWith(() => Promise.reject(new Error('forbidden')))()).rejects.toThrow('forbidden');
});

test.each([
  ['allows the removal if the namespace has just been deleted', iso(NOW), { allowed: true }],
  ['is an error in any other namespace', undefined, { allowed: false, isError: true }],
])('a forbidden HookRun %s', async (_title, deletionTimestamp, verdict) => {
  const workload = aWorkload({ preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } });
  const pod = aPod('r1').build();
  pod.metadata.ownerReferences = [ownerReference(workload)];
  pod.spec.nodeName = 'node-1';
  const objects: Record<string, object> = {
    Pod: pod,
    GameDeployment: workload,
    Node: { status: { conditions: [{ type: 'Ready', status: 'True' }] } },
    HookTemplate: { metadata: { name: 'drain' }, spec: { metrics: [] } },
    Namespace: { metadata: {} },
  };
  const create = vi.fn(async () => {
    objects.Namespace = { metadata: { deletionTimestamp } };
    throw apiError('forbidden');
  });
  const review = pluginWith(async ({ kind }) => objects[kind] ?? Promise.reject(apiError('notFound')), create);
  expect(await review()).toMatchObject(verdict);
  expect(create).toHaveBeenCalledOnce();
});
