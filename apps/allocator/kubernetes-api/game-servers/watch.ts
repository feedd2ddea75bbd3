/** Serves a watch of GameServers from watches of their pods. It can be resumed at any replica. */
import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { pause } from '../../../../kubernetes/deadline.ts';
import { isTransportError } from '../../../../kubernetes/errors.ts';
import { omitManagedFields } from '../../../../kubernetes/managed-fields.ts';
import { pods } from '../../../../kubernetes/resource-types.ts';
import { INITIAL_EVENTS_END } from '../../../../kubernetes/watch-stream.ts';
import { toFailure } from '../status.ts';
import { listExisting, type Read, readCount, readLatestVersions, readServers, selectPods } from './list.ts';
import { type GameServer, toGameServer } from './object.ts';
import { formatVersions, parseVersions, type Versions } from './versions.ts';

/** The API server's default. */
const MAX_SECONDS = 1_800;
const NAMESPACE_POLL_MS = 5_000;

/** As the API server reads a boolean. It has authorized the request as a watch or as a list by this rule. */
export const isOn = (query: URLSearchParams, parameter: string): boolean =>
  !/^(0|false)$/i.test(query.get(parameter) ?? '0');

export class ServerWatch {
  readonly #read: Read;
  readonly #out: Writable;
  readonly #seconds: number;
  readonly #ended = new AbortController();
  /** With a selector, the servers that the client has, by UID. Only these tell whether a change brings one in or takes it out. */
  readonly #shown = new Map<string | undefined, GameServer>();
  #versions: Versions = new Map();

  /** @throws ConnectError */
  constructor(read: Read, out: Writable) {
    this.#read = { ...read, signal: AbortSignal.any([read.signal, this.#ended.signal]) };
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
    } catch (error) {
      if (!signal.aborted && !isTransportError(error)) this.#write('ERROR', toFailure(error)[1]);
    }
    clearTimeout(timer);
    this.#ended.abort();
    this.#out.end();
  }

  async #start(): Promise<void> {
    const { query, namespaces, filter, format } = this.#read;
    const from = query.get('resourceVersion')?.replace(/^0$/, '');
    const isWatchList = isOn(query, 'sendInitialEvents');
    const sendsAll = query.has('sendInitialEvents') ? isWatchList : !from;
    this.#versions = from && !sendsAll ? parseVersions(from, namespaces) : await readLatestVersions(this.#read);
    if (!sendsAll && !filter.isSelective) return;
    for await (const [server] of readServers(this.#read, this.#versions)) {
      if (filter.isSelective) this.#shown.set(server.metadata.uid, server);
      if (sendsAll) await this.#send('ADDED', format.one(server));
    }
    if (isWatchList) await this.#sendBookmark({ [INITIAL_EVENTS_END]: 'true' });
  }

  /** Also ends with the watch. Once a namespace is back, the client's version has expired, so it lists again. */
  async #waitForReturn(deleted: string[]): Promise<void> {
    const { client, signal } = this.#read;
    while (await pause(NAMESPACE_POLL_MS, signal)) if ((await listExisting(client, deleted, signal)).length > 0) return;
  }

  async #follow(namespace: string): Promise<void> {
    const { client, listName, format, signal } = this.#read;
    const events = client.watch(pods, {
      ...{ ...selectPods(this.#read, namespace), resourceVersion: this.#versions.get(namespace) },
      ...{ timeoutSeconds: this.#seconds, trimLine: omitManagedFields, signal },
    });
    for await (const event of events) {
      signal.throwIfAborted();
      if (event.type === 'BOOKMARK') {
        this.#versions.set(namespace, event.resourceVersion);
        await this.#sendBookmark();
        continue;
      }
      this.#versions.set(namespace, event.object.metadata.resourceVersion ?? '');
      const [type, server] = this.#select(event.type, toGameServer(event.object, listName)) ?? [];
      if (type === undefined || server === undefined) continue;
      const metadata = { ...server.metadata, resourceVersion: formatVersions(this.#versions) };
      await this.#send(type, format.one({ ...server, metadata }));
    }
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

  async #sendBookmark(annotations?: object): Promise<void> {
    const { query, format } = this.#read;
    if (isOn(query, 'allowWatchBookmarks'))
      await this.#send('BOOKMARK', format.bookmark({ resourceVersion: formatVersions(this.#versions), annotations }));
  }

  /** Waits for a slow client, which the API server then treats as it treats its own. */
  async #send(type: string, object: object): Promise<void> {
    if (!this.#write(type, object)) await once(this.#out, 'drain', { signal: this.#read.signal });
  }

  #write(type: string, object: object): boolean {
    return this.#out.write(`${JSON.stringify({ type, object })}\n`);
  }
}
