/** Reads and changes the counters and lists of a pod. The allocator and the game's sidecar share these rules. */
import { VALUES_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { type Fields, fieldsOf, itemsOf, parseObject } from '../util/plain-json.ts';

export interface Counter {
  count: number;
  capacity: number;
}

export interface List {
  capacity: number;
  values: string[];
}

export interface Values {
  counters: Record<string, Counter>;
  lists: Record<string, List>;
  /** Names the sidecar's latest write, so that it can tell whether one without an answer has been applied. */
  write?: string;
  /** Grows with each write. The sidecar's files have no resourceVersion, so only this tells whether they are newer. */
  version?: number;
}

/** Changes that apply to any values, so they can be repeated after a conflict. */
export interface Actions {
  counters: Record<string, { capacity?: number; change: number }>;
  lists: Record<string, { capacity?: number; add: readonly string[]; remove: readonly string[] }>;
}

/** A key may be `constructor`. */
export const entryOf = <T>(entries: Record<string, T>, key: string): T | undefined =>
  Object.hasOwn(entries, key) ? entries[key] : undefined;

export const mapEntries = <T, U>(entries: Record<string, T>, change: (entry: T, key: string) => U): Record<string, U> =>
  Object.fromEntries(Object.entries(entries).map(([key, entry]) => [key, change(entry, key)]));

export const toAmount = (value: unknown): number => (Number.isSafeInteger(value) ? Math.max(0, Number(value)) : 0);

const readEntries = <T>(entries: unknown, read: (fields: Fields) => T): Record<string, T> =>
  mapEntries(fieldsOf(entries), (entry) => read(fieldsOf(entry)));

/** A pod's object is replaced when the pod changes. */
const known = new WeakMap<Pod, Values>();

/** Whoever may edit the pod can write any text there. */
export function readValues(pod: Pod): Values {
  const values = known.get(pod) ?? parseValues(pod.metadata.annotations?.[VALUES_ANNOTATION]);
  known.set(pod, values);
  return values;
}

function parseValues(text: string | undefined): Values {
  const { counters, lists, write, version } = parseObject(text) ?? {};
  return {
    counters: readEntries(counters, ({ count, capacity }) => ({
      count: toAmount(count),
      capacity: toAmount(capacity),
    })),
    lists: readEntries(lists, ({ capacity, values }) => ({
      capacity: toAmount(capacity),
      values: itemsOf(values).filter((value) => typeof value === 'string'),
    })),
    ...(typeof write === 'string' && { write }),
    ...(version !== undefined && { version: toAmount(version) }),
  };
}

export const formatValues = (values: Values): string => canonicalJson(values);

/** The annotation for a patch of this version of the pod. */
export const buildValuesPatch = (pod: Pod, values: Values): Record<string, string> => ({
  [VALUES_ANNOTATION]: formatValues({ ...values, version: (readValues(pod).version ?? 0) + 1 }),
});

/** As in Agones, a count stops at 0 and at its capacity, and a list drops what it has or cannot hold. Unknown keys are skipped. */
export function applyActions(values: Values, actions: Actions | undefined): Values {
  if (actions === undefined) return values;
  const counters = mapEntries(values.counters, (counter, key) => {
    const { capacity = counter.capacity, change = 0 } = entryOf(actions.counters, key) ?? {};
    return { capacity, count: Math.max(0, Math.min(capacity, Math.min(capacity, counter.count) + change)) };
  });
  const lists = mapEntries(values.lists, (list, key) => {
    const action = entryOf(actions.lists, key);
    if (action === undefined) return list;
    const { capacity = list.capacity, add, remove } = action;
    const removed = new Set(remove);
    const kept = [...new Set([...list.values, ...add])].filter((value) => !removed.has(value));
    return { capacity, values: kept.slice(0, capacity) };
  });
  return { ...values, counters, lists };
}

/** Whether `applyActions` would keep all that the actions add. A value that a list has already needs no room. */
export function hasRoomFor({ counters, lists }: Values, actions: Actions): boolean {
  for (const [key, { change, capacity }] of Object.entries(actions.counters)) {
    const counter = entryOf(counters, key);
    if (counter && change > 0 && counter.count + change > (capacity ?? counter.capacity)) return false;
  }
  for (const [key, { add, remove, capacity }] of Object.entries(actions.lists)) {
    const list = entryOf(lists, key);
    const limit = capacity ?? list?.capacity ?? 0;
    if (list === undefined || add.length === 0 || list.values.length + add.length <= limit) continue;
    // A full server is the usual case, and every request tries it.
    if (add.length === 1 && remove.length === 0 && !list.values.includes(add[0]!)) return false;
    if (new Set([...list.values, ...add]).difference(new Set(remove)).size > limit) return false;
  }
  return true;
}

export const withCounts = (values: Values, counts: Record<string, number> = {}): Values => ({
  ...values,
  counters: mapEntries(values.counters, ({ count, capacity }, key) => ({
    count: entryOf(counts, key) ?? count,
    capacity,
  })),
});

/** How many more the counter or the list can take. */
export const countAvailable = (entry: Counter | List): number =>
  entry.capacity - ('count' in entry ? entry.count : entry.values.length);
