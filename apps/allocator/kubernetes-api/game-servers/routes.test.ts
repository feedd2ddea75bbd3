import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import { FakeCluster } from '../../../../test/support/fixtures/fake-cluster.ts';
import { type Exchange, routeGameServers } from './routes.ts';

test('a watch ends once a namespace that it has left out is back, so that its client lists again', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const cluster = new FakeCluster();
  const { signal } = new AbortController();
  const response = Object.assign(new PassThrough(), { setHeader() {} });
  void routeGameServers(
    {
      client: cluster as unknown as KubernetesClient,
      namespaces: ['games'],
      listName: 'matches',
      podWatches: new Map(),
      stopping: signal,
    },
    {
      ...{ request: { method: 'GET', headers: {} }, response, signal },
      ...{ path: '/apis/agones.dev/v1/namespaces/games/gameservers', query: new URLSearchParams('watch=1') },
    } as unknown as Exchange,
  );
  await vi.advanceTimersByTimeAsync(60_000);
  expect(response.writableEnded).toBe(false);
  cluster.put('namespaces', { metadata: { name: 'games' } });
  await vi.advanceTimersByTimeAsync(5_000);
  expect(response.writableEnded).toBe(true);
});
