import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { DeploymentStatus } from '../../crds/deployment.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { DeploymentCaches } from '../../test/support/fixtures/deployment-caches.ts';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { DeploymentSync } from './sync.ts';
import type { SyncReport } from './types.ts';

const KEY = { namespace: 'default', name: 'web' };

let caches: DeploymentCaches;
let web: SimulatedDeployment;
/** The time of each status write, and its number of available pods. */
let writes: [atMs: number, available: number | undefined][];
let report: Promise<SyncReport>;

function setAvailable(count: number): void {
  Object.assign(web.sets[0]!.status!, { readyReplicas: count, availableReplicas: count });
  caches.putSets(web);
}

/** Starts to sync a Deployment that waits for the last 20 of its 100 pods. */
beforeEach(async () => {
  vi.useFakeTimers({ now: NOW });
  caches = new DeploymentCaches('replace');
  web = new SimulatedDeployment({ replicas: 100 }, [100]).run();
  caches.put(web);
  setAvailable(80);
  writes = [];
  const get = async (): Promise<unknown> => caches.deployments.get(KEY);
  const patch = (_type: unknown, _ref: unknown, { body }: { body: { status: DeploymentStatus } }): Promise<unknown> => {
    writes.push([Date.now() - NOW, body.status.availableReplicas]);
    web.deployment.status = JSON.parse(JSON.stringify(body.status, (_, value) => value ?? undefined));
    caches.put(web);
    return get();
  };
  const client = { get, patch, list: async () => ({ items: [] }) } as unknown as KubernetesClient;
  const sync = new DeploymentSync({ ...caches.ports, client }, undefined, new AbortController().signal);
  report = sync.run({ ...KEY, isResync: false });
  await vi.advanceTimersByTimeAsync(0);
});
afterEach(() => vi.useRealTimers());

test('writes the pod counts once a second, and the last ones at once', async () => {
  for (let available = 81; available <= 100; available += 1) {
    await vi.advanceTimersByTimeAsync(120);
    setAvailable(available);
  }
  await report;
  expect(writes).toEqual([
    [0, 80],
    [1_000, 88],
    [2_000, 96],
    [2_400, 100],
  ]);
});

test('writes deferred counts without a further change, and ends when nothing changes', async () => {
  setAvailable(81);
  await vi.advanceTimersByTimeAsync(45_000);
  expect(writes.at(-1)).toEqual([1_000, 81]);
  expect(await report).toEqual({ changes: [], recheckInMs: undefined });
});
