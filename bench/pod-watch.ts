/** One watch of all benchmark pods. It judges every contender alike, and costs the API server less than polling. */
import { EventEmitter, once } from 'node:events';
import type { KubernetesClient, WatchOptions } from '../kubernetes/client.ts';
import { pods } from '../kubernetes/resource-types.ts';
import { PodCounts } from './pod-counts.ts';
import { NAMESPACE } from './workloads.ts';

/** A wait fails if no pod changes for this long. There is no overall limit, because sizes vary widely. */
const STALL_TIMEOUT_MS = 300_000;

export class PodWatch {
  readonly counts = new PodCounts();
  /** The number of pod events so far. */
  events = 0;
  readonly #changes = new EventEmitter();
  readonly #stopped = new AbortController();
  #failure: Error | undefined;

  /** The namespace must have no pods yet. */
  static async start(cluster: KubernetesClient): Promise<PodWatch> {
    const watch = new PodWatch();
    const resourceVersion = await cluster.latestVersion(pods, { namespace: NAMESPACE });
    watch.#run(cluster, resourceVersion).catch((cause: unknown) => {
      watch.#failure = new Error(`the pod watch failed: ${String(cause)}`, { cause });
      watch.#changes.emit('change');
    });
    return watch;
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Returns the `performance.now()` at which `isDone` first holds. @throws Error if the pods stop changing before. */
  async until(what: string, isDone: () => boolean): Promise<number> {
    const stall = setTimeout(() => {
      const seconds = STALL_TIMEOUT_MS / 1000;
      this.#failure = new Error(`no pod changed for ${seconds} s while waiting for ${what}: ${this.counts.describe()}`);
      this.#changes.emit('change');
    }, STALL_TIMEOUT_MS);
    try {
      while (!isDone()) {
        if (this.#failure) throw this.#failure;
        await once(this.#changes, 'change');
        stall.refresh();
      }
      return performance.now();
    } finally {
      clearTimeout(stall);
    }
  }

  async #run(cluster: KubernetesClient, startVersion: string): Promise<void> {
    const { signal } = this.#stopped;
    let resourceVersion: string | undefined = startVersion;
    // The API server closes a watch that times out or falls behind.
    while (!signal.aborted) {
      const options: WatchOptions = { namespace: NAMESPACE, resourceVersion, timeoutSeconds: 3_600, signal };
      for await (const event of cluster.watch(pods, options)) {
        if (event.type === 'BOOKMARK') {
          resourceVersion = event.resourceVersion;
          continue;
        }
        resourceVersion = event.object.metadata.resourceVersion;
        this.counts.apply(event.type, event.object);
        this.events++;
        this.#changes.emit('change');
      }
    }
  }
}
