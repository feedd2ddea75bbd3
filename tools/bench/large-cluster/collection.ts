/** The objects of one resource in the simulated API server, with the history that watches need. */
import { EventEmitter, once } from 'node:events';

/** The JSON is made only when it is sent, because that of all pods would take gigabytes. */
export interface SimulatedObject {
  name: string;
  namespace?: string;
  labels: Record<string, string>;
  toJson(resourceVersion: number): string;
}

export type Filter = (object: SimulatedObject) => boolean;

interface Stored {
  object: SimulatedObject;
  version: number;
}

interface Change extends Stored {
  type: 'ADDED' | 'MODIFIED' | 'DELETED';
}

/** Longer than a client pauses within a list. */
const LIST_PAUSE_MS = 2_000;
const EXPIRED = JSON.stringify({ kind: 'Status', status: 'Failure', reason: 'Expired', code: 410 });

const formatEvent = (type: string, json: string): string => `{"type":"${type}","object":${json}}\n`;

const TERM = /^(?<not>!)?(?<key>[\w./-]+)(?:(?<operator>!?=)(?<value>[\w./-]+))?$/;

/** Undefined unless each term of the selector is `key`, `!key`, `key=value` or `key!=value`. */
export function parseFilter(namespace: string | undefined, labelSelector: string | null): Filter | undefined {
  const terms = (labelSelector ? labelSelector.split(',') : []).map((term) => TERM.exec(term)?.groups);
  if (!terms.every((term) => term !== undefined)) return undefined;
  return ({ namespace: own, labels }) =>
    (namespace === undefined || own === namespace) &&
    terms.every(({ not, key = '', operator, value }) =>
      operator === undefined ? key in labels === (not === undefined) : (labels[key] === value) === (operator === '='),
    );
}

export class Collection {
  /** By name, which is unique across namespaces here. */
  readonly #objects = new Map<string, Stored>();
  /** Indexed by resourceVersion, less one. */
  readonly #changes: Change[] = [];
  readonly #events = new EventEmitter().setMaxListeners(0);
  /** The paged lists that have begun. A continue token is an index into this and an offset. */
  readonly #lists: { items: Stored[]; version: number }[] = [];
  #expiries = 0;
  #lastListedAt = Number.NEGATIVE_INFINITY;

  get version(): number {
    return this.#changes.length;
  }

  /** True if part of a list was sent just now. */
  get isBeingListed(): boolean {
    return performance.now() - this.#lastListedAt < LIST_PAUSE_MS;
  }

  /** Adds the object, or gives it a new resourceVersion. Returns that version. */
  put(object: SimulatedObject): number {
    const stored = { object, version: this.version + 1 };
    const type = this.#objects.has(object.name) ? 'MODIFIED' : 'ADDED';
    this.#objects.set(object.name, stored);
    this.#record({ type, ...stored });
    return stored.version;
  }

  has({ name }: SimulatedObject): boolean {
    return this.#objects.has(name);
  }

  /** Returns the JSON of the object. */
  find(name: string): string | undefined {
    const stored = this.#objects.get(name);
    return stored?.object.toJson(stored.version);
  }

  /** Returns the JSON of a Table without objects, with rows as long as those of pods. */
  listTable(filter: Filter): string {
    const others = [
      '3/3',
      'Running',
      '0',
      '12d',
      '192.0.2.2',
      'node-1000.eu-west-1.compute.internal',
      '<none>',
      '<none>',
    ];
    const rows = this.#select(filter).map(({ object }) => ({ cells: [object.name, ...others], object: null }));
    return JSON.stringify({ columnDefinitions: [{ format: 'name' }], rows });
  }

  delete(object: SimulatedObject): void {
    this.#objects.delete(object.name);
    this.#record({ type: 'DELETED', object, version: this.version + 1 });
  }

  /** Ends every watch with 410 Gone, so that its client must list again. */
  expireWatches(): void {
    this.#expiries += 1;
    this.#events.emit('change');
  }

  /** Returns the JSON of one page. All pages of a list show the same moment. */
  listPage(filter: Filter, limit: number, token: string | null): string {
    if (token === null) this.#lists.push({ items: this.#select(filter), version: this.version });
    const [id = this.#lists.length - 1, from = 0] = token?.split('-').map(Number) ?? [];
    const { items, version } = this.#lists[id]!;
    if (token !== null) this.#lastListedAt = performance.now();
    const next = from + limit < items.length ? `${id}-${from + limit}` : undefined;
    const metadata = JSON.stringify({ resourceVersion: String(version), continue: next });
    const page = items.slice(from, from + limit).map((item) => item.object.toJson(item.version));
    return `{"metadata":${metadata},"items":[${page.join(',')}]}`;
  }

  /** Yields the lines of a watch after `version`, or those of a watch-list. */
  async *watch(filter: Filter, version: number | 'watch-list', signal: AbortSignal): AsyncGenerator<string> {
    let sent = version === 'watch-list' ? this.version : version;
    const expiries = this.#expiries;
    if (version === 'watch-list') yield* this.#listInitialEvents(filter);
    while (this.#expiries === expiries) {
      const change = this.#changes[sent];
      if (change === undefined) await once(this.#events, 'change', { signal });
      else if (filter(change.object)) yield formatEvent(change.type, change.object.toJson(change.version));
      sent = change?.version ?? sent;
    }
    yield formatEvent('ERROR', EXPIRED);
  }

  *#listInitialEvents(filter: Filter): Generator<string> {
    const metadata = { resourceVersion: String(this.version), annotations: { 'k8s.io/initial-events-end': 'true' } };
    for (const { object, version } of this.#select(filter)) {
      this.#lastListedAt = performance.now();
      yield formatEvent('ADDED', object.toJson(version));
    }
    yield formatEvent('BOOKMARK', JSON.stringify({ metadata }));
  }

  #select(filter: Filter): Stored[] {
    return [...this.#objects.values()].filter(({ object }) => filter(object));
  }

  #record(change: Change): void {
    this.#changes.push(change);
    this.#events.emit('change');
  }
}
