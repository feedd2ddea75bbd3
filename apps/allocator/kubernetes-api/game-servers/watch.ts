/** Serves a watch of GameServers from the shared watches of their pods. It can be resumed at any replica. */
import { once } from 'node:events';
import type { Writable } from 'node:stream';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { pause } from '../../../../kubernetes/deadline.ts';
import { isTransportError } from '../../../../kubernetes/errors.ts';
import { INITIAL_EVENTS_END, type WatchEvent } from '../../../../kubernetes/watch-stream.ts';
import { toFailure } from '../status.ts';
import { listExisting, type Read, readCount, readLatestVersions, readServers } from './list.ts';
import { type GameServer, toGameServer } from './object.ts';
import { MAX_SECONDS, type SharedPodWatch, versionOfEvent } from './shared-pod-watch.ts';
import { formatVersions, parseVersions, type Versions } from './versions.ts';

/** A slow client must not hold up the others, so its watch ends beyond this. It can resume from its last event. */
const MAX_UNSENT_BYTES = 4 * 2 ** 20;
const NAMESPACE_POLL_MS = 5_000;

/** As the API server reads a boolean. It has authorized the request as a watch or as a list by this rule. */
export const isOn = (query: URLSearchParams, parameter: string): boolean =>
  !/^(0|false)$/i.test(query.get(parameter) ?? '0');

export class ServerWatch {
  readonly #read: Read;
  readonly #podWatches: ReadonlyMap<string, SharedPodWatch>;
  readonly #out: Writable;
  readonly #seconds: number;
  readonly #ended = new AbortController();
  /** With a selector, the servers that the client has, by UID. Only these tell whether a change brings one in or takes it out. */
  readonly #shown = new Map<string | undefined, GameServer>();
  #versions: Versions = new Map();

  /** @throws ConnectError */
  constructor(read: Read, podWatches: ReadonlyMap<string, SharedPodWatch>, out: Writable) {
    this.#read = { ...read, signal: AbortSignal.any([read.signal, this.#ended.signal]) };
    this.#podWatches = podWatches;
    this.#out = out;
    this.#seconds = Math.min(readCount(read.query, 'timeoutSeconds') || MAX_SECONDS, MAX_SECONDS);
  }

  /** Never rejects. After a broken connection the client can resume, so only other failures are sent as an error. */
  async run(deletedNamespaces: string[]): Promise<void> {
    const { signal, namespaces } = this.#read;
    const timer = setTimeout(() => this.#ended.abort(), this.#seconds * 1000);
    try {
      await this.#start();
      signal.throwIfAborted();
      await Promise.race([
        this.#waitForReturn(deletedNamespaces),
        ...namespaces.map((namespace) => this.#follow(namespace)),
      ]);
      // As the API server does, so that a client whose servers never change resumes from a recent version.
      this.#writeBookmark();
    } catch (error) {
      if (!signal.aborted && !isTransportError(error)) this.#write('ERROR', toFailure(error)[1]);
    }
    clearTimeout(timer);
    this.#ended.abort();
    this.#out.end();
  }

  async #start(): Promise<void> {
    const { query, namespaces, filter, format, signal } = this.#read;
    const from = query.get('resourceVersion')?.replace(/^0$/, '');
    const isWatchList = isOn(query, 'sendInitialEvents');
    const sendsAll = query.has('sendInitialEvents') ? isWatchList : !from;
    this.#versions = from && !sendsAll ? parseVersions(from, namespaces) : await readLatestVersions(this.#read);
    if (!sendsAll && !filter.isSelective) return;
    for await (const [server] of readServers(this.#read, this.#versions)) {
      if (filter.isSelective) this.#shown.set(server.metadata.uid, server);
      if (sendsAll && !this.#write('ADDED', format.one(server))) await once(this.#out, 'drain', { signal });
    }
    if (isWatchList) this.#writeBookmark({ [INITIAL_EVENTS_END]: 'true' });
  }

  /** Also ends with the watch. Once a namespace is back, the client's version has expired, so it lists again. */
  async #waitForReturn(deleted: string[]): Promise<void> {
    const { client, signal } = this.#read;
    while (await pause(NAMESPACE_POLL_MS, signal)) if ((await listExisting(client, deleted, signal)).length > 0) return;
  }

  #follow(namespace: string): Promise<void> {
    const onEvent = (event: WatchEvent<Pod>): void => {
      this.#versions.set(namespace, versionOfEvent(event));
      if (event.type === 'BOOKMARK') this.#writeBookmark();
      else this.#writeChange(event);
      if (this.#out.writableLength > MAX_UNSENT_BYTES) this.#ended.abort();
    };
    return this.#podWatches.get(namespace)!.follow(this.#versions.get(namespace)!, onEvent, this.#read.signal);
  }

  #writeChange(event: { type: string; object: Pod }): void {
    const { listName, format } = this.#read;
    const [type, server] = this.#select(event.type, toGameServer(event.object, listName)) ?? [];
    if (type === undefined || server === undefined) return;
    const metadata = { ...server.metadata, resourceVersion: formatVersions(this.#versions) };
    this.#write(type, format.one({ ...server, metadata }));
  }

  /** As in Kubernetes, a server that stops matching is deleted, in the last state that matched. */
  #select(type: string, server: GameServer): [type: string, GameServer] | undefined {
    const { filter } = this.#read;
    if (!filter.isSelective) return [type, server];
    const { uid } = server.metadata;
    const before = this.#shown.get(uid);
    if (type !== 'DELETED' && filter.matches(server)) {
      this.#shown.set(uid, server);
      return [before ? 'MODIFIED' : 'ADDED', server];
    }
    this.#shown.delete(uid);
    return before && ['DELETED', before];
  }

  #writeBookmark(annotations?: object): void {
    const { query, format } = this.#read;
    if (isOn(query, 'allowWatchBookmarks'))
      this.#write('BOOKMARK', format.bookmark({ resourceVersion: formatVersions(this.#versions), annotations }));
  }

  #write(type: string, object: object): boolean {
    return this.#out.write(`${JSON.stringify({ type, object })}\n`);
  }
}
