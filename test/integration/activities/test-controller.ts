/** What activities need of a controller process, with the production caches. */
import { randomBytes } from 'node:crypto';
import { WriteLimiter } from '../../../activities/pods/write-limiter.ts';
import type { Ports } from '../../../activities/ports.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import { Caches, watchSharedStores } from '../../../workers/caches.ts';

/** The client, stores and activity ports of one controller process. */
export interface TestController {
  client: KubernetesClient;
  ports: Ports;
  stop(): Promise<void>;
}

export async function startTestController(kubeconfigPath: string): Promise<TestController> {
  const client = createKubernetesClient({ kubeconfigPath });
  const ignore = (): void => undefined;
  const quiet = { log: { warn: ignore, error: ignore }, metrics: { watchFailed: ignore } };
  const caches = new Caches({ client, ...quiet }, new AbortController().signal);
  const stores = watchSharedStores(caches);
  await caches.whenSynced();
  const ports: Ports = {
    client,
    stores,
    nowMs: Date.now,
    monotonicMs: () => performance.now(),
    limiter: new WriteLimiter(),
    newSeed: () => randomBytes(8).toString('hex'),
    log: { info: () => undefined, warn: () => undefined },
    metrics: { moveEnded: () => undefined, planMade: () => undefined },
  };
  return {
    client,
    ports,
    async stop() {
      await caches.stop();
      await client.close();
    },
  };
}
