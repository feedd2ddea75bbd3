/**
 * Consistent lists that concurrent callers share. Otherwise a hundred workloads that each list their namespace would hold
 * a hundred copies of it. A caller never gets a list that was sent before its call, because that could miss its own writes.
 */
import type { KubernetesObject, ObjectMeta } from '../crds/kubernetes.ts';
import type { KubernetesClient } from './client.ts';
import { untilAborted } from './deadline.ts';
import { errorBeforeSending } from './error-classification.ts';
import type { ResourceType } from './resource-types.ts';
import { shareEqualParts } from './share-parts.ts';

type Client = Pick<KubernetesClient, 'list'>;

interface SharedListOptions {
  namespace: string | undefined;
  labelSelector: string;
  signal: AbortSignal;
}

interface SharedRequest {
  items: Promise<KubernetesObject[]>;
  /** Aborts when no caller waits any more. */
  abandoned: AbortController;
  callers: number;
  isSent: boolean;
}

/** The newest request for each collection and selector. It is sent when the one before it has ended. */
const newestRequests = new WeakMap<Client, Map<string, SharedRequest>>();

/** The items have no managed fields, and must not be mutated. @throws ApiError, as `client.list` does. */
export async function listShared<T extends KubernetesObject>(
  client: Client,
  type: ResourceType<T>,
  { signal, ...selection }: SharedListOptions,
): Promise<T[]> {
  const requests = newestRequests.get(client) ?? new Map<string, SharedRequest>();
  newestRequests.set(client, requests);
  const key = JSON.stringify([type.group, type.plural, selection.namespace, selection.labelSelector]);
  const request = joinOrAppend(requests, key, (abandoned) =>
    client.list(type, { ...selection, signal: abandoned, mapItem: createCompactor<T>() }),
  );
  request.callers += 1;
  try {
    return [...(await untilAborted(request.items, signal))] as T[];
  } catch (error) {
    throw signal.aborted ? errorBeforeSending('the request was cancelled') : error;
  } finally {
    request.callers -= 1;
    if (request.callers === 0) request.abandoned.abort();
  }
}

/**
 * Whole, the pods of a large namespace would take several times the memory of the cache. A list is sorted by name, so
 * the previous item is nearly always of the same workload.
 */
function createCompactor<T extends KubernetesObject>(): (object: T) => T {
  let previous: T | undefined;
  return (object) => {
    const { managedFields: _, ...metadata }: ObjectMeta & { managedFields?: unknown } = object.metadata;
    const compact = { ...object, metadata };
    if (previous !== undefined) shareEqualParts(compact, previous);
    previous = compact;
    return compact;
  };
}

function joinOrAppend(
  requests: Map<string, SharedRequest>,
  key: string,
  list: (abandoned: AbortSignal) => Promise<{ items: KubernetesObject[] }>,
): SharedRequest {
  const newest = requests.get(key);
  if (newest !== undefined && !newest.isSent && !newest.abandoned.signal.aborted) return newest;
  const send = async (): Promise<KubernetesObject[]> => {
    request.isSent = true;
    try {
      return (await list(request.abandoned.signal)).items;
    } finally {
      if (requests.get(key) === request) requests.delete(key);
    }
  };
  const items = Promise.allSettled([newest?.items]).then(send);
  const request: SharedRequest = { items, abandoned: new AbortController(), callers: 0, isSent: false };
  requests.set(key, request);
  return request;
}
