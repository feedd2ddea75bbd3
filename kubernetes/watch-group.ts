/** The watches of one API server, which share a prober and stop together, and a timer for how long they are stale. */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { KubernetesClient } from './client.ts';
import type { ApiError } from './errors.ts';
import { type ReflectorOptions, startReflector } from './reflector.ts';
import type { ResourceType } from './resource-types.ts';
import { ApiServerProber } from './server-health.ts';
import type { ObjectStore } from './store.ts';
import type { StoreReader } from './store-reader.ts';

export interface Watch {
  readonly type: ResourceType;
  readonly store: StoreReader<KubernetesObject>;
  /** The latest list or watch error. It stays until the owner of the watch clears it. */
  error: ApiError | undefined;
  /** Also removes the watch from its group. */
  stop(): Promise<void>;
}

export class WatchGroup {
  readonly #client: KubernetesClient;
  readonly #prober: ApiServerProber;
  readonly #watches = new Set<Watch>();

  constructor(client: KubernetesClient, onListenerError?: (error: unknown) => void) {
    this.#client = client;
    this.#prober = new ApiServerProber(client, onListenerError);
  }

  /** Keeps `store` current until the watch or the group is stopped. */
  add<T extends KubernetesObject>(
    type: ResourceType<T>,
    store: ObjectStore<T>,
    options: Partial<Omit<ReflectorOptions<T>, 'type' | 'store' | 'prober'>> = {},
  ): Watch {
    const onWatchError = (error: ApiError): void => {
      watch.error = error;
      options.onWatchError?.(error);
    };
    const reflector = startReflector({
      client: this.#client,
      ...options,
      type,
      store,
      prober: this.#prober,
      onWatchError,
    });
    const stop = (): Promise<void> => {
      this.#watches.delete(watch);
      return reflector.stop();
    };
    const watch: Watch = { type, store, error: undefined, stop };
    this.#watches.add(watch);
    return watch;
  }

  list(): Watch[] {
    return [...this.#watches];
  }

  async stop(): Promise<void> {
    await Promise.all(this.list().map((watch) => watch.stop()));
  }
}

/** A store is briefly stale whenever its watch is reopened, so only the duration tells an outage. Needs regular checks. */
export class StaleTimer {
  readonly #startedAt = performance.now();
  #lastFreshAt: number | undefined;
  #foundStaleAt: number | undefined;

  recordCheck(isFresh: boolean): void {
    if (isFresh) this.#lastFreshAt = performance.now();
    this.#foundStaleAt = isFresh ? undefined : (this.#foundStaleAt ?? performance.now());
  }

  /** Counts from the last fresh check, or from the start if there was none. */
  msSinceFresh(): number {
    return performance.now() - (this.#lastFreshAt ?? this.#startedAt);
  }

  wasFreshWithin(ms: number): boolean {
    return this.#lastFreshAt !== undefined && this.msSinceFresh() < ms;
  }

  /** Counts from the first stale check, and so leaves out a time before it in which this process was frozen. */
  msSinceFoundStale(): number {
    return this.#foundStaleAt === undefined ? 0 : performance.now() - this.#foundStaleAt;
  }
}
