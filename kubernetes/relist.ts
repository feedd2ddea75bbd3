/**
 * Lists a large collection again, in pages, while its reflector already watches. After an expired watch, such a list can take
 * a minute or more, and a fleet that waited for it could run out of free servers.
 *
 * Until the last page, the store gets every new change, but may lack those of the gap between the two watches. Work that
 * concludes something from all objects must wait for that page.
 */
import { performance } from 'node:perf_hooks';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { Backoff } from './backoff.ts';
import type { KubernetesClient, ObjectPage, Selection } from './client.ts';
import { pause } from './deadline.ts';
import { type ApiError, isApiError } from './errors.ts';
import { findObject } from './find-object.ts';
import { omitManagedFields } from './managed-fields.ts';
import type { Refill } from './refill.ts';
import type { ResourceType } from './resource-types.ts';
import type { StoreFeed } from './store-feed.ts';

export interface RelistOptions<T extends KubernetesObject> {
  client: Pick<KubernetesClient, 'get' | 'listPage' | 'listNames'>;
  type: ResourceType<T>;
  store: StoreFeed<T>;
  selection: Selection;
  /**
   * Returns a selection in the object's namespace that the object matches, if its leaving that selection is urgent.
   * Each different selection costs a request.
   */
  urgentSelectionOf(object: T): Selection | undefined;
  /** Called for a failure that does not end the list. */
  onError(error: ApiError): void;
}

export interface Relist {
  /** The watch must begin at this resourceVersion. */
  version: string;
  /** Rejects if the list has expired or was aborted. The store then needs another list. */
  done: Promise<void>;
}

/** After a long gap so much has changed that pages are the faster way. */
const URGENT_CHECK_MS = 10_000;
/** The watch is not read while a page is parsed. */
const PAGE_SIZE = 100;
const CONCURRENT_READS = 8;

/** Returns after the first page. @throws ApiError if that fails. */
export async function startRelist<T extends KubernetesObject>(
  options: RelistOptions<T>,
  signal: AbortSignal,
): Promise<Relist> {
  const { store } = options;
  const { items, resourceVersion: version, next: second } = await readPage(options, undefined, signal);
  const refill = store.beginRefill(version);
  refill.addPage(items);
  const listTheRest = async (): Promise<void> => {
    if (second !== undefined) await correctUrgentChanges(options, refill, signal);
    for (let next = second; next !== undefined;) {
      const before = performance.eventLoopUtilization();
      const page = await readPageWithRetries(options, next, signal);
      refill.addPage(page.items);
      next = page.next;
      // Leaves half of the time to other work. Without that, the watches fall behind until they count as unhealthy.
      const { active, idle } = performance.eventLoopUtilization(before);
      if (next !== undefined && active > idle) await pause(active - idle, signal);
    }
    refill.finish();
  };
  return { version, done: listTheRest() };
}

/** A list of names takes a small share of the time of the pages. It only saves time, so its failure ends nothing. */
async function correctUrgentChanges<T extends KubernetesObject>(
  options: RelistOptions<T>,
  refill: Refill<T>,
  stopped: AbortSignal,
): Promise<void> {
  const { client, type } = options;
  const signal = AbortSignal.any([stopped, AbortSignal.timeout(URGENT_CHECK_MS)]);
  const groups = Map.groupBy(refill.listUnconfirmed(), (object) => JSON.stringify(options.urgentSelectionOf(object)));
  try {
    for (const objects of groups.values()) {
      const selection = options.urgentSelectionOf(objects[0]!);
      if (selection === undefined) continue;
      const names = new Set(await client.listNames(type, { ...selection, signal }));
      const changed = objects.filter((object) => !names.has(object.metadata.name) && refill.isUnconfirmed(object));
      while (changed.length > 0) {
        const cached = changed.splice(0, CONCURRENT_READS);
        const read = await Promise.all(cached.map(({ metadata }) => findObject(client, type, metadata, { signal })));
        refill.correct(
          cached,
          read.filter((object) => object !== undefined),
        );
      }
    }
  } catch (error) {
    if (!isApiError(error)) throw error;
    if (!signal.aborted) options.onError(error);
  }
}

function readPage<T extends KubernetesObject>(
  { client, type, selection }: RelistOptions<T>,
  next: string | undefined,
  signal: AbortSignal,
): Promise<ObjectPage<T>> {
  return client.listPage(type, { ...selection, limit: PAGE_SIZE, next, signal, trimBody: omitManagedFields });
}

/** Retries for as long as the continue token is valid, which outlasts a restart of the API server. */
async function readPageWithRetries<T extends KubernetesObject>(
  options: RelistOptions<T>,
  next: string,
  signal: AbortSignal,
): Promise<ObjectPage<T>> {
  const backoff = new Backoff({ firstMs: 250, maxMs: 5_000 });
  for (;;) {
    try {
      return await readPage(options, next, signal);
    } catch (error) {
      const isFinal = signal.aborted || isApiError(error, 'gone', 'expired', 'badRequest');
      if (isFinal || !isApiError(error)) throw error;
      options.onError(error);
      await pause(backoff.next(), signal);
    }
  }
}
