/**
 * Limits what is read from another cluster, whose server could otherwise fill the controller's memory. The client neither
 * asks for compression nor decompresses, so a response is never larger than the bytes that are counted.
 */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { ApiError } from './errors.ts';

export interface ResponseLimits {
  /** One response, such as a page of a list. */
  bodyBytes: number;
  /** One event of a watch. */
  eventBytes: number;
  /** The JSON of all objects of one list, and of those that one watch has delivered and not deleted. */
  collectionBytes: number;
  pages: number;
}

const MEBIBYTE = 1024 * 1024;

export const NAMESPACE_LIMITS: ResponseLimits = {
  bodyBytes: 64 * MEBIBYTE,
  // By default, etcd stores no object above 1.5 MiB.
  eventBytes: 8 * MEBIBYTE,
  collectionBytes: 256 * MEBIBYTE,
  pages: 1_000,
};
/** For a client that lists all pods of a cluster, and keeps a few fields of each. 150,000 pods of 23 KB take 3.2 GiB. */
export const CLUSTER_LIMITS: ResponseLimits = { ...NAMESPACE_LIMITS, collectionBytes: 4096 * MEBIBYTE };

const MAX_ERROR_BYTES = MEBIBYTE;
/** Even an empty object takes memory in a store and its indexes. */
const MIN_OBJECT_BYTES = 2_048;
/** The next attempt most likely downloads as much again. */
const RETRY_AFTER_MS = 60_000;

export const tooLarge = (what: string, limit: string): ApiError =>
  new ApiError(`${what} exceeds the limit of ${limit}`, {
    reason: 'tooLarge',
    sent: true,
    retryAfterMs: RETRY_AFTER_MS,
  });

/** @throws ApiError (tooLarge). */
export function checkSize(what: string, bytes: number, maxBytes: number): void {
  if (bytes > maxBytes) throw tooLarge(what, `${maxBytes / MEBIBYTE} MiB`);
}

export const sizeOf = (object: unknown): number => Math.max(MIN_OBJECT_BYTES, JSON.stringify(object).length);

/** The body of an error is dropped if it is too long, because its status code says enough. @throws ApiError (tooLarge). */
export async function readBody(
  status: number,
  body: AsyncIterable<Buffer>,
  { bodyBytes }: ResponseLimits,
): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (status >= 300 && bytes > MAX_ERROR_BYTES) return '';
    checkSize('a response', bytes, bodyBytes);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}

/** Adds up the objects of one collection across resumed watches, as a store does. */
export class WatchedSize {
  readonly #sizes = new Map<string, number>();
  #total = 0;

  /** @throws ApiError (tooLarge). */
  async *limit<Event extends { type: string; object?: KubernetesObject }>(
    events: AsyncIterable<Event>,
    what: string,
    maxBytes: number,
  ): AsyncGenerator<Event> {
    for await (const event of events) {
      if (event.object !== undefined) {
        const { namespace, name, uid } = event.object.metadata;
        const key = JSON.stringify([namespace, name, uid]);
        const size = event.type === 'DELETED' ? 0 : sizeOf(event.object);
        this.#total += size - (this.#sizes.get(key) ?? 0);
        if (size === 0) this.#sizes.delete(key);
        else this.#sizes.set(key, size);
        checkSize(what, this.#total, maxBytes);
      }
      yield event;
    }
  }
}
