/** Claims servers of the fleet in fleet.yaml. Usage: node matchmaker.ts MATCH_ID */
import { setTimeout as delay } from 'node:timers/promises';
import * as k8s from '@kubernetes/client-node';

export interface Server {
  pod: string;
  host: string;
  port: number;
}

const MERGE_PATCH = k8s.setHeaderOptions('Content-Type', k8s.PatchStrategy.MergePatch);

export class Matchmaker {
  readonly #api: k8s.CoreV1Api;
  readonly #namespace: string;
  readonly #selector: string;
  readonly #free: k8s.Informer<k8s.V1Pod> & k8s.ObjectCache<k8s.V1Pod>;
  #rewatch: NodeJS.Timeout | undefined;

  constructor(config: k8s.KubeConfig, namespace: string, selector: string) {
    this.#api = config.makeApiClient(k8s.CoreV1Api);
    this.#namespace = namespace;
    this.#selector = selector;
    const labelSelector = `${selector},holdfast.dev/state=free`;
    const list = () => this.#api.listNamespacedPod({ namespace, labelSelector });
    this.#free = k8s.makeInformer(config, `/api/v1/namespaces/${namespace}/pods`, list, labelSelector);
    // The informer stops at an error, and also reports its own stop as one.
    this.#free.on('error', (error: Error) => {
      if (error.name !== 'AbortError') this.#rewatch = setTimeout(() => void this.start(), 1000);
    });
  }

  start(): Promise<void> {
    return this.#free.start();
  }

  stop(): Promise<void> {
    clearTimeout(this.#rewatch);
    return this.#free.stop();
  }

  /** `id` is a label value that no other match has. A later call with the same ID returns the same server. */
  async claim(id: string, timeoutMs = 10_000): Promise<Server> {
    const deadline = Date.now() + timeoutMs;
    for (;;) {
      try {
        // The lookup comes first, because a claim may have succeeded although its response was lost.
        return readServer((await this.#findClaim(id)) ?? (await this.#claimFreePod(id)));
      } catch (error) {
        // Usually another matchmaker or Holdfast wrote to the pod first.
        if (Date.now() > deadline) throw error;
        await delay(100);
      }
    }
  }

  async #findClaim(id: string): Promise<k8s.V1Pod | undefined> {
    const labelSelector = `${this.#selector},holdfast.dev/state=claimed,holdfast.dev/claim=${id}`;
    return (await this.#api.listNamespacedPod({ namespace: this.#namespace, labelSelector })).items[0];
  }

  async #claimFreePod(id: string): Promise<k8s.V1Pod> {
    // A random choice keeps concurrent claims apart.
    const pods = this.#free.list();
    const { name, resourceVersion } = pods[Math.floor(Math.random() * pods.length)]?.metadata ?? {};
    if (name === undefined) throw new Error('no server is free');
    const metadata = {
      resourceVersion, // the API server refuses the patch if the pod has changed since
      labels: { 'holdfast.dev/state': 'claimed', 'holdfast.dev/claim': id },
      annotations: { 'holdfast.dev/claimed-at': new Date().toISOString() },
    };
    return await this.#api.patchNamespacedPod({ namespace: this.#namespace, name, body: { metadata } }, MERGE_PATCH);
  }
}

function readServer({ metadata }: k8s.V1Pod): Server {
  const { ports, addresses } = JSON.parse(metadata?.annotations?.['holdfast.dev/address'] ?? '');
  const find = (type: string): k8s.V1NodeAddress => addresses.find((each: k8s.V1NodeAddress) => each.type === type);
  return { pod: metadata?.name ?? '', host: (find('ExternalIP') ?? find('InternalIP')).address, port: ports.players };
}

async function main(id: string | undefined): Promise<void> {
  if (id === undefined) throw new Error('usage: node matchmaker.ts MATCH_ID');
  const config = new k8s.KubeConfig();
  config.loadFromDefault();
  const namespace = config.getContextObject(config.getCurrentContext())?.namespace ?? 'default';
  const matchmaker = new Matchmaker(config, namespace, 'app=arena-match');
  await matchmaker.start();
  const { host, port } = await matchmaker.claim(id).finally(() => matchmaker.stop());
  console.log(`${host} ${port}`);
}

if (import.meta.main) {
  await main(process.argv[2]).catch((error: Error) => {
    console.error(`matchmaker: ${error.message}`);
    process.exitCode = 1;
  });
}
