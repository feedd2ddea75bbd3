/**
 * The data of one open page, read as its user. A page is a function that asks for what it needs each time it is built.
 * A watch starts when it is first asked for, and ends when a build no longer asks for it.
 *
 * So the API server decides all access. With permissions of its own, the dashboard would need a login system and a second copy
 * of RBAC. It never connects to Temporal, which would give every viewer a way around Commands.
 */
import { isDeepStrictEqual } from 'node:util';
import { printable } from '../../../core/util/printable.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient, Selection } from '../../../kubernetes/client.ts';
import { type ApiError, isApiError } from '../../../kubernetes/errors.ts';
import type { ResourceType } from '../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import { StaleTimer, type Watch, WatchGroup } from '../../../kubernetes/watch-group.ts';
import { trimOf } from './trim.ts';

export type Listing<T> =
  | { state: 'loading' }
  | { state: 'refused'; reason: 'forbidden' | 'notInstalled'; message: string }
  | { state: 'ready'; data: T[] };

export interface Sources {
  readonly nowMs: number;
  list<T extends KubernetesObject>(type: ResourceType<T>, selection: Selection): Listing<T>;
  /** For what cannot be watched. Undefined until the first answer, which is then renewed from time to time. */
  ask<T>(key: string, question: (client: KubernetesClient) => Promise<T>, renewMs?: number): T | undefined;
}

/** Permissions can be granted or revoked, and CRDs installed, while a page is open. */
const RENEW_MS = 30_000;
const RETRY_MS = 2_000;
/** A watch is briefly not fresh whenever it is reopened. */
const OUTAGE_AFTER_MS = 2_000;

interface Source {
  watch: Watch;
  staleTimer: StaleTimer;
  refusal?: Extract<Listing<never>, { state: 'refused' }>;
  retryAtMs?: number;
}

interface Answer {
  value?: unknown;
  renewAtMs: number;
}

export class PageSources implements Sources {
  nowMs = 0;
  readonly #client: KubernetesClient;
  readonly #onChange: () => void;
  readonly #watches: WatchGroup;
  readonly #sources = new Map<string, Source>();
  readonly #answers = new Map<string, Answer>();
  readonly #used = new Set<string>();

  constructor(client: KubernetesClient, onChange: () => void) {
    this.#client = client;
    this.#onChange = onChange;
    this.#watches = new WatchGroup(client);
  }

  async build<T>(page: (sources: Sources) => T | Promise<T>): Promise<T> {
    this.nowMs = Date.now();
    this.#used.clear();
    const content = await page(this);
    this.#stopUnused();
    return content;
  }

  close(): void {
    this.#used.clear();
    this.#stopUnused();
  }

  list<T extends KubernetesObject>(type: ResourceType<T>, selection: Selection): Listing<T> {
    const key = JSON.stringify([type.group, type.plural, selection]);
    this.#used.add(key);
    let source = this.#sources.get(key);
    if (source === undefined || this.nowMs >= (source.retryAtMs ?? Number.POSITIVE_INFINITY)) {
      source = this.#start(type, selection, source?.refusal);
      this.#sources.set(key, source);
    }
    const { store } = source.watch;
    // A user may be allowed to list, but not to watch. So only an open watch ends a refusal.
    if (store.isFresh()) source.refusal = undefined;
    if (source.refusal !== undefined) return source.refusal;
    return store.isSynced ? { state: 'ready', data: store.list() as T[] } : { state: 'loading' };
  }

  ask<T>(key: string, question: (client: KubernetesClient) => Promise<T>, renewMs = RENEW_MS): T | undefined {
    const answer = this.#answers.get(key) ?? { renewAtMs: 0 };
    this.#answers.set(key, answer);
    if (this.nowMs >= answer.renewAtMs) {
      answer.renewAtMs = this.nowMs + renewMs;
      question(this.#client).then(
        (value) => {
          if (isDeepStrictEqual(answer.value, value)) return;
          answer.value = value;
          this.#onChange();
        },
        () => {
          answer.renewAtMs = Date.now() + RETRY_MS;
        },
      );
    }
    return answer.value as T | undefined;
  }

  /** Why the page may be out of date, if it may. Call it about once a second. */
  findOutage(): string | undefined {
    let outage: string | undefined;
    for (const { watch, refusal, staleTimer } of this.#sources.values()) {
      const { store, error } = watch;
      // A long first list is no outage.
      const isHealthy = refusal !== undefined || store.isFresh() || (!store.isSynced && error === undefined);
      staleTimer.recordCheck(isHealthy);
      if (isHealthy) watch.error = undefined;
      else if (staleTimer.msSinceFresh() >= OUTAGE_AFTER_MS) outage ??= describeOutage(error);
    }
    return outage;
  }

  #start<T extends KubernetesObject>(type: ResourceType<T>, selection: Selection, refusal: Source['refusal']): Source {
    const store = new ObjectStore<T>({ trim: trimOf(type) });
    store.onChange(this.#onChange);
    const onWatchError = (error: ApiError): void => {
      if (!isApiError(error, 'forbidden', 'notFound')) return;
      source.refusal = toRefusal(type, error);
      source.retryAtMs = Date.now() + RENEW_MS;
      void watch.stop();
      this.#onChange();
    };
    const client: Pick<KubernetesClient, 'list' | 'watch' | 'latestVersion'> = {
      // This spares etcd, and the watch that follows catches up. A relist must not go back in time.
      list: (listed, options) => this.#client.list(listed, { ...options, mayBeStale: !store.isSynced }),
      latestVersion: (...args) => this.#client.latestVersion(...args),
      watch: (...args) => {
        // An empty list changes no object, so the store has not reported it.
        this.#onChange();
        return this.#client.watch(...args);
      },
    };
    const watch = this.#watches.add(type, store, { client, onWatchError, start: 'list', ...selection });
    const source: Source = { watch, refusal, staleTimer: new StaleTimer() };
    return source;
  }

  #stopUnused(): void {
    for (const [key, { watch }] of this.#sources) {
      if (this.#used.has(key)) continue;
      void watch.stop();
      this.#sources.delete(key);
    }
    // An answer that is still asked for has been renewed by now. Each crash of a container leaves a log behind.
    for (const [key, { renewAtMs }] of this.#answers) if (this.nowMs > renewAtMs + RENEW_MS) this.#answers.delete(key);
  }
}

const toRefusal = ({ kind }: ResourceType, error: ApiError): Source['refusal'] =>
  error.reason === 'forbidden'
    ? { state: 'refused', reason: 'forbidden', message: printable(error.message) }
    : { state: 'refused', reason: 'notInstalled', message: `The ${kind} CRD is not installed in this cluster` };

function describeOutage(error: ApiError | undefined): string {
  if (error?.reason === 'unauthorized') return 'The Kubernetes API server rejects your credentials';
  return `The Kubernetes API server does not respond${error ? `: ${printable(error.message)}` : ''}`;
}
