/** Decodes a watch response into events. Reads only as fast as the consumer iterates. */

import type { KubernetesObject } from '../crds/kubernetes.ts';
import { errorFromInvalidBody, errorFromStatus, type KubernetesStatus } from './error-classification.ts';
import { checkSize } from './response-limits.ts';

export type WatchEvent<T> =
  | { type: 'ADDED' | 'MODIFIED' | 'DELETED'; object: T }
  /** All changes up to this resourceVersion were sent. `initialEnd` ends the initial events of a watch-list. */
  | { type: 'BOOKMARK'; resourceVersion: string; initialEnd: boolean };

export const INITIAL_EVENTS_END = 'k8s.io/initial-events-end';
const NEWLINE = 0x0a;

/**
 * `trimLine` can remove text that is not worth parsing.
 * @throws ApiError for an ERROR event (including 410) or a malformed line. Either one ends the watch.
 */
export async function* readEvents<T extends KubernetesObject>(
  chunks: AsyncIterable<Buffer>,
  trimLine = (line: string): string => line,
  maxLineBytes?: number,
): AsyncGenerator<WatchEvent<T>> {
  for await (const line of readLines(chunks, maxLineBytes)) {
    if (line.length > 0) yield decodeEvent<T>(trimLine(line));
  }
}

/** Yields lines without their newline. Drops an unterminated last line, because the stream was interrupted. */
export async function* readLines(
  chunks: AsyncIterable<Buffer>,
  maxBytes = Number.POSITIVE_INFINITY,
): AsyncGenerator<string> {
  let unfinished: Buffer[] = [];
  let bytes = 0;
  const append = (part: Buffer): void => {
    bytes += part.length;
    checkSize('a watch event', bytes, maxBytes);
    unfinished.push(part);
  };
  for await (const chunk of chunks) {
    let from = 0;
    for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, from)) {
      append(chunk.subarray(from, end));
      yield Buffer.concat(unfinished).toString('utf8');
      unfinished = [];
      bytes = 0;
      from = end + 1;
    }
    // Copy the remainder so that it does not keep a large chunk in memory.
    if (from < chunk.length) append(Buffer.from(chunk.subarray(from)));
  }
}

function decodeEvent<T extends KubernetesObject>(line: string): WatchEvent<T> {
  const event = parseLine(line);
  switch (event.type) {
    case 'ADDED':
    case 'MODIFIED':
    case 'DELETED':
      return { type: event.type, object: event.object as T };
    case 'BOOKMARK':
      return decodeBookmark(event.object as KubernetesObject);
    case 'ERROR': {
      const status = event.object as KubernetesStatus;
      throw errorFromStatus(status, status.code ?? 500);
    }
    default:
      throw errorFromInvalidBody(undefined, 'a watch');
  }
}

function parseLine(line: string): { type?: string; object?: unknown } {
  try {
    return JSON.parse(line) as { type?: string; object?: unknown };
  } catch (error) {
    throw errorFromInvalidBody(error, 'a watch');
  }
}

function decodeBookmark(object: KubernetesObject): WatchEvent<never> {
  return {
    type: 'BOOKMARK',
    resourceVersion: object.metadata.resourceVersion ?? '0',
    initialEnd: object.metadata.annotations?.[INITIAL_EVENTS_END] === 'true',
  };
}
