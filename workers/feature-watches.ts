/** The caches that a feature has in addition to the process-wide stores. */

import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { type Reflector, startReflector } from '../kubernetes/reflector.ts';
import type { ResourceType } from '../kubernetes/resource-types.ts';
import { ApiServerProber } from '../kubernetes/server-health.ts';
import { ObjectStore, type StoreOptions } from '../kubernetes/store.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';
import type { FeatureDependencies } from './feature.ts';
import { whenSynced } from './initial-sync.ts';

type Dependencies = Pick<FeatureDependencies, 'client' | 'log' | 'metrics'>;

export class FeatureWatches {
  readonly #dependencies: Dependencies;
  readonly #prober: ApiServerProber;
  readonly #watches: { store: StoreReader<KubernetesObject>; reflector: Reflector }[] = [];

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
    this.#prober = new ApiServerProber(dependencies.client);
  }

  createStore<T extends KubernetesObject>(options: StoreOptions<T> = {}): ObjectStore<T> {
    const onError = (err: unknown): void => this.#dependencies.log.warn({ err }, 'store event handler failed');
    return new ObjectStore<T>({ ...options, onError });
  }

  /** Creates a store and keeps it current. */
  add<T extends KubernetesObject>(
    type: ResourceType<T>,
    options: StoreOptions<T> & { labelSelector?: string } = {},
  ): ObjectStore<T> {
    const store = this.createStore(options);
    this.fill(type, store, options.labelSelector);
    return store;
  }

  fill<T extends KubernetesObject>(type: ResourceType<T>, store: ObjectStore<T>, labelSelector?: string): void {
    const { client, log, metrics } = this.#dependencies;
    const onWatchError = (problem: Error): void => {
      metrics.watchFailed(type.plural);
      log.warn({ resource: type.plural, problem: formatErrorLine(problem) }, 'watch failed; retrying');
    };
    const reflector = startReflector({ client, type, store, prober: this.#prober, labelSelector, onWatchError });
    this.#watches.push({ store, reflector });
  }

  /** @throws UserFacingError if the sync stalls, after stopping the watches. */
  async whenSynced(subject: string): Promise<void> {
    try {
      await whenSynced(this.#watches.map(({ store }) => store));
    } catch (cause) {
      await this.stop();
      throw new UserFacingError(`The ${subject} caches did not sync: see the log above`, { cause });
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#watches.map(({ reflector }) => reflector.stop()));
  }
}
