/**
 * A Kubernetes client for plain JSON objects, like client-go's dynamic client. Every request has a timeout, and every
 * failure is an ApiError.
 */

import type { LookupFunction } from 'node:net';
import { FIELD_MANAGER } from '../crds/api.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { type CallOptions, RestClient, type ThrottleListener } from './calls.ts';
import type { Clocks } from './clocks.ts';
import type { KubeconfigSource } from './credentials.ts';
import { errorFromInvalidBody } from './error-classification.ts';
import type { ExecOptions, ExecResult } from './exec.ts';
import type { ExecSession, ExecSessionOptions } from './exec-session.ts';
import { stringifyLikeGo } from './json-text.ts';
import { contentTypeOf, type Patch, serializePatch } from './patches.ts';
import {
  apiVersionOf,
  collectionPath,
  nodes,
  type ObjectRef,
  objectPath,
  pods,
  type ResourceType,
  type Subresource,
} from './resource-types.ts';
import { checkSize, type ResponseLimits, sizeOf, tooLarge, WatchedSize } from './response-limits.ts';
import { TokenBucket } from './token-bucket.ts';
import { type HttpRequest, Transport } from './transport.ts';
import { readEvents, type WatchEvent } from './watch-stream.ts';

interface KubernetesClientOptions extends KubeconfigSource {
  /** `holdfast/<version>`. Identifies the controller's writes in the audit log. */
  userAgent?: string;
  fieldManager?: string;
  /** Pool size for non-watch requests. Defaults to 24. */
  connections?: number;
  /** For a command: reads start sooner, and ignore `lookup`. */
  isShortLived?: boolean;
  /** Client-side rate limit for writes. Unlimited by default. */
  writes?: { qps: number; burst: number };
  onThrottle?: ThrottleListener;
  /** Called for every response, also that of a watch. */
  onServerTime?: Clocks['onServerTime'];
  /** Resolves the name of the proxy, or else of the server, for each new connection except those of `exec`. */
  lookup?: LookupFunction;
  /** For another cluster. Unlimited by default. */
  responseLimits?: ResponseLimits;
}

export interface WriteOptions extends CallOptions {
  /** Server-side dry run: the request is validated but not persisted. */
  dryRun?: boolean;
  /** Defaults to that of the client. */
  fieldManager?: string;
}

export interface Selection {
  /** Defaults to all namespaces. */
  namespace?: string;
  labelSelector?: string;
  fieldSelector?: string;
}

export interface ListOptions<T> extends CallOptions, Selection {
  /** Applied to each page as it arrives, so that a large list is never held in full. */
  mapItem?: (object: T) => T;
  /** Lets the API server answer from its watch cache, which may lag. It then sends all items in one page. */
  mayBeStale?: boolean;
}

interface ObjectList<T> {
  items: T[];
  /** Can be newer than every item, so it must not be used as a fence (a minimum resourceVersion to wait for). */
  resourceVersion: string;
}

export interface ObjectPage<T> extends ObjectList<T> {
  /** The continue token, unless this is the last page. */
  next?: string;
}

interface PageOptions extends Omit<ListOptions<never>, 'mapItem'> {
  limit?: number;
  /** Lists the objects as they were at this resourceVersion. */
  atVersion?: string;
  /** From the previous page. */
  next?: string;
}

interface LatestOptions extends Pick<Selection, 'fieldSelector'> {
  namespace?: string;
  signal?: AbortSignal;
}

export interface DeleteOptions extends CallOptions {
  uid?: string;
  resourceVersion?: string;
  gracePeriodSeconds?: number;
  propagationPolicy?: 'Background' | 'Foreground' | 'Orphan';
  dryRun?: boolean;
}

interface LogOptions extends CallOptions {
  container: string;
  tailLines: number;
  limitBytes: number;
  /** The log of the run before the last restart. */
  previous?: boolean;
  /** Returns only at `limitBytes`, or once the container has exited. */
  follow?: boolean;
}

export interface WatchOptions extends Selection {
  signal: AbortSignal;
  /** Resumes after this version. If unset, the server chooses where to start. */
  resourceVersion?: string;
  /** Watch-list: streams all existing objects as ADDED, then a bookmark with `initialEnd`. */
  sendInitialEvents?: boolean;
  /** The server closes the watch normally after this long. */
  timeoutSeconds: number;
  /** Called for each received chunk, before parsing. */
  onBytes?: () => void;
  /** Rewrites the JSON of each event before it is parsed. */
  trimLine?: (json: string) => string;
}

/** All cluster and network failures are thrown as ApiError. */
export interface KubernetesClient {
  /** A consistent read. */
  get<T extends KubernetesObject>(type: ResourceType<T>, ref: ObjectRef, options?: CallOptions): Promise<T>;
  /** A consistent read of all pages. Fills in the apiVersion and kind that the server omits from items. */
  list<T extends KubernetesObject>(type: ResourceType<T>, options?: ListOptions<T>): Promise<ObjectList<T>>;
  /** One page of `list`. All pages of a list show the same resourceVersion. */
  listPage<T extends KubernetesObject>(type: ResourceType<T>, options: PageOptions): Promise<ObjectPage<T>>;
  /** Reads the table that `kubectl get` prints, which spares the API server from encoding the objects. It may lag. */
  listNames<T extends KubernetesObject>(type: ResourceType<T>, options: CallOptions & Selection): Promise<string[]>;
  /** Returns the collection's current resourceVersion, from a consistent read on the watch connections. */
  latestVersion<T extends KubernetesObject>(type: ResourceType<T>, options?: LatestOptions): Promise<string>;
  create<T extends KubernetesObject>(type: ResourceType<T>, object: T, options?: WriteOptions): Promise<T>;
  patch<T extends KubernetesObject>(
    type: ResourceType<T>,
    ref: ObjectRef,
    patch: Patch,
    options?: WriteOptions & { subresource?: Subresource },
  ): Promise<T>;
  /** PUT on `/status`; `metadata.resourceVersion` of the object is the precondition. */
  replaceStatus<T extends KubernetesObject>(type: ResourceType<T>, object: T, options?: WriteOptions): Promise<T>;
  /**
   * Returns the deleted or terminating object, with the resourceVersion of the matching watch event. Returns undefined
   * if the server responds with a Status, as it does for kinds without graceful deletion.
   */
  delete<T extends KubernetesObject>(
    type: ResourceType<T>,
    ref: ObjectRef,
    options?: DeleteOptions,
  ): Promise<T | undefined>;
  /** Reads a container's log. Fails if the kubelet is unreachable. */
  readLog(pod: ObjectRef, options: LogOptions): Promise<string>;
  /** Reads a kubelet's `/configz`, which needs `get` on `nodes/proxy`. Fails if the kubelet is unreachable. */
  readKubeletConfig(node: string, options?: CallOptions): Promise<unknown>;
  /** Runs a command in a container. Fails if it cannot start or exceeds a limit, but not on a non-zero exit code. */
  exec(pod: ObjectRef, options: ExecOptions): Promise<ExecResult>;
  /** Starts an interactive command in a container. The session outlasts `close`. */
  openExec(pod: ObjectRef, options: ExecSessionOptions): Promise<ExecSession>;
  /** Yields events until the server closes the watch, the caller stops iterating or the signal is aborted. */
  watch<T extends KubernetesObject>(type: ResourceType<T>, options: WatchOptions): AsyncGenerator<WatchEvent<T>>;
  /** Returns whether the server responds on the watch connections. Never throws. */
  probe(timeoutMs: number, signal?: AbortSignal): Promise<boolean>;
  /** Closes all pooled connections, including those in use. To end an `exec`, abort its signal. */
  close(): Promise<void>;
}

const PAGE_SIZE = 500;
const AS_TABLE = 'application/json;as=Table;g=meta.k8s.io;v=v1';
const OPEN_WATCH_TIMEOUT_MS = 15_000;
/**
 * A healthy watch can be silent until the server ends it, because the server sends no bookmark while its cache of the
 * resource is still at the version where the watch began. Only a silence this much longer shows a dead stream.
 */
const WATCH_END_MARGIN_MS = 30_000;
/** Kept short because resuming a watch waits for this request. */
const LATEST_VERSION_TIMEOUT_MS = 5_000;

/** The client loads credentials and connects on the first request. */
export function createKubernetesClient(options: KubernetesClientOptions = {}): KubernetesClient {
  const { userAgent = 'holdfast/dev', connections = 24, fieldManager = FIELD_MANAGER, writes } = options;
  const transport = new Transport({ ...options, userAgent, connections });
  const restClient = new RestClient(transport, writes && new TokenBucket(writes), options.onThrottle);
  return new HttpKubernetesClient(transport, restClient, fieldManager, options.responseLimits);
}

class HttpKubernetesClient implements KubernetesClient {
  readonly #transport: Transport;
  readonly #restClient: RestClient;
  readonly #fieldManager: string;
  readonly #limits: ResponseLimits | undefined;
  /** By `collectionKey`. */
  readonly #watched = new Map<string, WatchedSize>();

  constructor(transport: Transport, restClient: RestClient, fieldManager: string, limits?: ResponseLimits) {
    this.#limits = limits;
    this.#transport = transport;
    this.#restClient = restClient;
    this.#fieldManager = fieldManager;
  }

  get<T extends KubernetesObject>(type: ResourceType<T>, ref: ObjectRef, options: CallOptions = {}): Promise<T> {
    return this.#send({ method: 'GET', path: objectPath(type, ref) }, options);
  }

  async list<T extends KubernetesObject>(type: ResourceType<T>, options: ListOptions<T> = {}): Promise<ObjectList<T>> {
    const { mapItem = (object) => object } = options;
    const items: T[] = [];
    const what = `the list of ${type.plural}`;
    let bytes = 0;
    let next: string | undefined;
    this.#watched.delete(collectionKey(type, options));
    for (let pages = 1; ; pages += 1) {
      const page = await this.listPage(type, { ...options, next });
      if (this.#limits !== undefined) {
        if (pages > this.#limits.pages) throw tooLarge(what, `${this.#limits.pages} pages`);
        for (const item of page.items) bytes += sizeOf(item);
        checkSize(what, bytes, this.#limits.collectionBytes);
      }
      for (const item of page.items) items.push(mapItem(item));
      if (page.next === undefined) return { items, resourceVersion: page.resourceVersion };
      next = page.next;
    }
  }

  async listPage<T extends KubernetesObject>(type: ResourceType<T>, options: PageOptions): Promise<ObjectPage<T>> {
    const query = new URLSearchParams({ limit: String(options.limit ?? PAGE_SIZE), ...selectors(options) });
    if (options.next !== undefined) query.set('continue', options.next);
    else if (options.atVersion !== undefined) {
      query.set('resourceVersion', options.atVersion);
      query.set('resourceVersionMatch', 'Exact');
    } else if (options.mayBeStale) query.set('resourceVersion', '0');
    const path = collectionPath(type, options.namespace);
    const { items, metadata } = await this.#send<ListPage<T>>({ method: 'GET', path, query }, options);
    return {
      items: (items ?? []).map((item) => ({ apiVersion: apiVersionOf(type), kind: type.kind, ...item })),
      resourceVersion: metadata.resourceVersion,
      next: metadata.continue || undefined,
    };
  }

  async listNames<T extends KubernetesObject>(
    type: ResourceType<T>,
    options: CallOptions & Selection,
  ): Promise<string[]> {
    const query = new URLSearchParams({ includeObject: 'None', resourceVersion: '0', ...selectors(options) });
    const request = { method: 'GET', path: collectionPath(type, options.namespace), query, accept: AS_TABLE } as const;
    const { columnDefinitions, rows } = await this.#send<Table>(request, options);
    const column = columnDefinitions?.findIndex(({ format }) => format === 'name') ?? -1;
    if (column === -1) throw errorFromInvalidBody(undefined, `GET ${request.path}`);
    return (rows ?? []).map(({ cells }) => String(cells[column]));
  }

  async latestVersion<T extends KubernetesObject>(
    type: ResourceType<T>,
    { namespace, fieldSelector, signal }: LatestOptions = {},
  ): Promise<string> {
    const request = {
      method: 'GET',
      path: collectionPath(type, namespace),
      query: new URLSearchParams({ limit: '1', ...(fieldSelector && { fieldSelector }) }),
    } as const;
    const options = { signal, pool: 'watches', timeoutMs: LATEST_VERSION_TIMEOUT_MS } as const;
    const page = await this.#send<ListPage<T>>(request, {
      ...options,
      notAfter: performance.now() + LATEST_VERSION_TIMEOUT_MS,
    });
    return page.metadata.resourceVersion;
  }

  create<T extends KubernetesObject>(type: ResourceType<T>, object: T, options: WriteOptions = {}): Promise<T> {
    const path = collectionPath(type, object.metadata.namespace);
    return this.#send(this.#buildWrite('POST', path, stringifyLikeGo(object), options), options);
  }

  patch<T extends KubernetesObject>(
    type: ResourceType<T>,
    ref: ObjectRef,
    patch: Patch,
    options: WriteOptions & { subresource?: Subresource } = {},
  ): Promise<T> {
    const path = objectPath(type, ref, options.subresource);
    const request = this.#buildWrite('PATCH', path, serializePatch(patch), options);
    if (patch.kind === 'apply') request.query?.set('force', String(patch.force));
    return this.#send({ ...request, contentType: contentTypeOf(patch) }, options);
  }

  replaceStatus<T extends KubernetesObject>(type: ResourceType<T>, object: T, options: WriteOptions = {}): Promise<T> {
    const path = objectPath(type, object.metadata, 'status');
    return this.#send(this.#buildWrite('PUT', path, JSON.stringify(object), options), options);
  }

  async delete<T extends KubernetesObject>(
    type: ResourceType<T>,
    ref: ObjectRef,
    options: DeleteOptions = {},
  ): Promise<T | undefined> {
    const { uid, resourceVersion, gracePeriodSeconds, propagationPolicy, dryRun } = options;
    const body = JSON.stringify({
      apiVersion: 'v1',
      kind: 'DeleteOptions',
      preconditions: uid === undefined && resourceVersion === undefined ? undefined : { uid, resourceVersion },
      gracePeriodSeconds,
      propagationPolicy,
      dryRun: dryRun ? ['All'] : undefined,
    });
    const response = await this.#send<T>({ method: 'DELETE', path: objectPath(type, ref), body }, options);
    return response.kind === 'Status' ? undefined : response;
  }

  readLog(
    pod: ObjectRef,
    { container, tailLines, limitBytes, previous, follow, ...options }: LogOptions,
  ): Promise<string> {
    const limits = { tailLines: String(tailLines), limitBytes: String(limitBytes) };
    const query = new URLSearchParams({
      container,
      ...limits,
      ...(previous && { previous: 'true' }),
      ...(follow && { follow: 'true' }),
    });
    return this.#restClient.sendForText({ method: 'GET', path: objectPath(pods, pod, 'log'), query }, options);
  }

  readKubeletConfig(name: string, options: CallOptions = {}): Promise<unknown> {
    return this.#send({ method: 'GET', path: `${objectPath(nodes, { name })}/proxy/configz` }, options);
  }

  exec(pod: ObjectRef, options: ExecOptions): Promise<ExecResult> {
    return this.#transport.exec(objectPath(pods, pod, 'exec'), options);
  }

  openExec(pod: ObjectRef, options: ExecSessionOptions): Promise<ExecSession> {
    return this.#transport.openExec(objectPath(pods, pod, 'exec'), options);
  }

  watch<T extends KubernetesObject>(type: ResourceType<T>, options: WatchOptions): AsyncGenerator<WatchEvent<T>> {
    const query = watchQuery(options);
    const idleTimeoutMs = options.timeoutSeconds * 1000 + WATCH_END_MARGIN_MS;
    const request: HttpRequest = { method: 'GET', path: collectionPath(type, options.namespace), query, idleTimeoutMs };
    const limits = { openTimeoutMs: OPEN_WATCH_TIMEOUT_MS, signal: options.signal, onBytes: options.onBytes };
    const events = readEvents<T>(this.#transport.stream(request, limits), options.trimLine, this.#limits?.eventBytes);
    if (this.#limits === undefined) return events;
    const key = collectionKey(type, options);
    const size = (options.resourceVersion === undefined ? undefined : this.#watched.get(key)) ?? new WatchedSize();
    this.#watched.set(key, size);
    return size.limit(events, `the list of ${type.plural}`, this.#limits.collectionBytes);
  }

  async probe(timeoutMs: number, signal?: AbortSignal): Promise<boolean> {
    try {
      await this.#transport.send({ method: 'GET', path: '/version' }, { timeoutMs, signal, pool: 'watches' });
      return true;
    } catch {
      return false;
    }
  }

  close(): Promise<void> {
    return this.#transport.close();
  }

  #buildWrite(method: 'POST' | 'PUT' | 'PATCH', path: string, body: string, options: WriteOptions): HttpRequest {
    const query = new URLSearchParams({ fieldManager: options.fieldManager ?? this.#fieldManager });
    if (options.dryRun) query.set('dryRun', 'All');
    return { method, path, query, body };
  }

  async #send<T>(request: HttpRequest, options: CallOptions): Promise<T> {
    return (await this.#restClient.send(request, options)) as T;
  }
}

interface ListPage<T> {
  items?: T[];
  metadata: { continue?: string; resourceVersion: string };
}

interface Table {
  columnDefinitions?: { format: string }[];
  rows?: { cells: unknown[] }[];
}

const collectionKey = (type: ResourceType, { namespace, labelSelector, fieldSelector }: Selection): string =>
  [collectionPath(type, namespace), labelSelector, fieldSelector].join(' ');

function selectors(selection: Selection): Record<string, string> {
  const { labelSelector, fieldSelector } = selection;
  return { ...(labelSelector ? { labelSelector } : {}), ...(fieldSelector ? { fieldSelector } : {}) };
}

function watchQuery(options: WatchOptions): URLSearchParams {
  return new URLSearchParams({
    watch: 'true',
    allowWatchBookmarks: 'true',
    timeoutSeconds: String(options.timeoutSeconds),
    ...selectors(options),
    ...(options.resourceVersion === undefined ? {} : { resourceVersion: options.resourceVersion }),
    ...(options.sendInitialEvents ? { sendInitialEvents: 'true', resourceVersionMatch: 'NotOlderThan' } : {}),
  });
}
