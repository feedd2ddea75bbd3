/**
 * The counters and lists as the game sees them. A call that takes room waits for its patch, so that only the stored pod gives
 * out a seat. Any other takes effect here at once. Until the pod has those, they are the difference to the pod's last known
 * values, so a seat that an allocation has taken meanwhile is never overwritten.
 */
import { isDeepStrictEqual } from 'node:util';
import { create } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import {
  type Actions,
  applyActions,
  buildValuesPatch,
  type Counter,
  entryOf,
  type List,
  mapEntries,
  readValues,
  type Values,
} from '../../core/claims/values.ts';
import { MAX_LIST_CAPACITY, MAX_VALUES_BYTES } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { invalid, quote } from '../agones-protocol/refusals.ts';
import type * as messages from './generated/values_pb.ts';
import { CounterSchema, ListSchema } from './generated/values_pb.ts';

export const toCounter = (name: string, { count, capacity }: Counter): messages.Counter =>
  create(CounterSchema, { name, count: BigInt(count), capacity: BigInt(capacity) });

export const toList = (name: string, { capacity, values }: List): messages.List =>
  create(ListSchema, { name, capacity: BigInt(capacity), values });

const isSame = (left: Values, right: Values): boolean =>
  isDeepStrictEqual([left.counters, left.lists], [right.counters, right.lists]);

const countBytes = ({ counters, lists }: Values): number => Buffer.byteLength(JSON.stringify({ counters, lists }));

function subtract(from: readonly string[], other: readonly string[]): string[] {
  const removed = new Set(other);
  return from.filter((value) => !removed.has(value));
}

function findChanges(before: Values, after: Values): Actions {
  const counters = mapEntries(after.counters, (counter, key) => {
    const { count, capacity } = entryOf(before.counters, key) ?? counter;
    return {
      capacity: capacity === counter.capacity ? undefined : counter.capacity,
      change: counter.count - Math.min(count, counter.capacity),
    };
  });
  const lists = mapEntries(after.lists, (list, key) => {
    const { values, capacity } = entryOf(before.lists, key) ?? list;
    return {
      capacity: capacity === list.capacity ? undefined : list.capacity,
      add: subtract(list.values, values),
      remove: subtract(values, list.values),
    };
  });
  return { counters, lists };
}

function requireEntry<T>(entry: T | undefined, name: string, field: Field): T {
  if (entry !== undefined) return entry;
  throw new ConnectError(`name: this server has no ${quote(name)}. Declare it in spec.fleet.${field}`, Code.NotFound);
}

const outOfRange = (message: string): ConnectError => new ConnectError(message, Code.OutOfRange);

type Field = 'counters' | 'lists';

interface Call extends PromiseWithResolvers<Values> {
  field: Field;
  name: string;
  /** What allocations have done since the call, which it must not overwrite. */
  unseen: Actions[];
  /** Returns the new entry. @throws ConnectError */
  change(values: Values, unseen: readonly Actions[]): Counter | List;
}

export const getCounter = ({ counters }: Values, name: string): Counter =>
  requireEntry(entryOf(counters, name), name, 'counters');

export const getList = ({ lists }: Values, name: string): List => requireEntry(entryOf(lists, name), name, 'lists');

const withEntry = (values: Values, { field, name }: Call, entry: Counter | List | undefined): Values => ({
  ...values,
  [field]: { ...values[field], [name]: entry },
});

/** Returns the values after the call, or its refusal. */
function applyCall(values: Values, call: Call): Values | ConnectError {
  try {
    const next = withEntry(values, call, call.change(values, call.unseen));
    const bytes = countBytes(next);
    if (bytes <= MAX_VALUES_BYTES || bytes <= countBytes(values)) return next;
    return outOfRange(`A server's counters and lists may have at most ${MAX_VALUES_BYTES} bytes together`);
  } catch (error) {
    return ConnectError.from(error);
  }
}

function takesRoom(before: Values, after: Values, { field, name }: Call): boolean {
  const [from, to] = [before[field][name]!, after[field][name]!];
  if (to.capacity < from.capacity) return true;
  return 'count' in to ? to.count > (from as Counter).count : subtract(to.values, (from as List).values).length > 0;
}

const answer = (call: Call, result: Values | ConnectError): void =>
  result instanceof ConnectError ? call.reject(result) : call.resolve(result);

/** The calls of the game fail with ConnectError. A change resolves with the values after it. */
export class GameValues {
  /** The pod's. */
  #known: Values;
  #current: Values;
  /** In the game's order: the calls that take room, and those that follow one with the same key. */
  #waiting: Call[] = [];
  /** A write that the pod may have got, or may still get, at this version. Its calls get these results if it does. */
  #sent: { values: Values; resourceVersion: string | undefined; results: Map<Call, Values | ConnectError> } | undefined;
  /** It starts from the time, so that a restarted sidecar does not take an earlier write for its own. */
  #lastWrite: number;

  constructor(pod: Pod, nowMs: number) {
    this.#known = readValues(pod);
    this.#current = this.#known;
    this.#lastWrite = nowMs;
  }

  get current(): Values {
    return this.#current;
  }

  get isAwaited(): boolean {
    return this.#waiting.length > 0;
  }

  /** A write under way counts, because the game may have undone it since. */
  get isWritten(): boolean {
    return this.#current === this.#known && this.#sent === undefined && !this.isAwaited;
  }

  updateCounter({ name, count, capacity, countDiff }: messages.CounterUpdate): Promise<Values> {
    return this.#call('counters', name, (values, unseen) => {
      const counter = getCounter(values, name);
      const limit = Number(capacity ?? counter.capacity);
      if (limit < 0 || limit > Number.MAX_SAFE_INTEGER)
        throw outOfRange(`capacity: must be between 0 and ${Number.MAX_SAFE_INTEGER}`);
      const others = unseen.reduce((sum, { counters }) => sum + (entryOf(counters, name)?.change ?? 0), 0);
      const from =
        count === undefined
          ? Math.min(counter.count, limit)
          : Math.max(Number(count) + others, Math.min(Number(count), 0));
      const next = BigInt(from) + countDiff;
      if (next < 0n || next > limit) throw outOfRange(`count: ${next} is not between 0 and the capacity, ${limit}`);
      return { count: Number(next), capacity: limit };
    });
  }

  /** `fields` are those of `update` to take. */
  updateList(update: messages.List, fields: readonly string[]): Promise<Values> {
    return this.#call('lists', update.name, (current, unseen) => {
      const list = getList(current, update.name);
      const unknown = fields.find((field) => !['name', 'capacity', 'values'].includes(field));
      if (unknown !== undefined) throw invalid('update_mask', `${quote(unknown)} is not capacity or values`);
      const capacity = fields.includes('capacity') ? Number(update.capacity) : list.capacity;
      if (capacity < 0 || capacity > MAX_LIST_CAPACITY)
        throw outOfRange(`capacity: must be between 0 and ${MAX_LIST_CAPACITY}`);
      if (!fields.includes('values')) return { capacity, values: list.values.slice(0, capacity) };
      const others = unseen.flatMap(({ lists }) => entryOf(lists, update.name)?.add ?? []);
      const values = [...new Set([...[...new Set(update.values)].slice(0, capacity), ...others])];
      if (values.length > capacity) throw outOfRange('values: an allocation has taken the room for them');
      return { capacity, values };
    });
  }

  addListValue(name: string, value: string): Promise<Values> {
    return this.#call('lists', name, (current) => {
      const { capacity, values } = getList(current, name);
      if (values.includes(value)) throw new ConnectError(`value: the list has ${quote(value)}`, Code.AlreadyExists);
      if (values.length >= capacity) throw outOfRange(`value: the list is at its capacity, ${capacity}`);
      return { capacity, values: [...values, value] };
    });
  }

  removeListValue(name: string, value: string): Promise<Values> {
    return this.#call('lists', name, (current) => {
      const { capacity, values } = getList(current, name);
      if (!values.includes(value)) throw new ConnectError(`value: the list lacks ${quote(value)}`, Code.NotFound);
      return { capacity, values: subtract(values, [value]) };
    });
  }

  /** `pod` must not be older than the last one, unless it is from the files. */
  observe(pod: Pod): void {
    const [values, sent] = [readValues(pod), this.#sent];
    if (pod.metadata.resourceVersion === undefined && (values.version ?? 0) <= (this.#known.version ?? 0)) return;
    if (sent !== undefined && sent.resourceVersion === pod.metadata.resourceVersion) return;
    const written = sent?.values.write === values.write ? sent : undefined;
    const base = written?.values ?? this.#known;
    for (const [call, result] of written?.results ?? []) {
      this.#current = withEntry(this.#current, call, entryOf<Counter | List>(base[call.field], call.name));
      answer(call, result);
    }
    const left = this.#waiting.splice(0).filter((call) => !written?.results.has(call));
    const unseen = isSame(base, values) ? undefined : findChanges(base, values);
    this.#sent = undefined;
    this.#known = values;
    // Changes do not record the order of a list.
    this.#take(unseen === undefined ? this.#current : applyActions(values, findChanges(base, this.#current)));
    for (const call of left) {
      if (unseen !== undefined) call.unseen.push(unseen);
      this.#start(call);
    }
  }

  /** The annotations for a patch of this version. They stay the same until the version changes, because any copy may apply. */
  planWrite(pod: Pod): Record<string, string> {
    if (this.isWritten) return {};
    if (this.#sent === undefined) {
      const results = new Map<Call, Values | ConnectError>();
      let values = this.#current;
      for (const call of this.#waiting) {
        const result = applyCall(values, call);
        results.set(call, result);
        if (!(result instanceof ConnectError)) values = result;
      }
      const { resourceVersion } = pod.metadata;
      this.#sent = { resourceVersion, results, values: { ...values, write: String(++this.#lastWrite) } };
    }
    return buildValuesPatch(pod, this.#sent.values);
  }

  /** Refuses the calls that need the API server. If their patch still arrives, the next write undoes it. */
  refuseWaiting(problem: string): void {
    this.#sent?.results.clear();
    const refusal = new ConnectError(
      `This change takes room, and cannot be written to the pod: ${problem}`,
      Code.Unavailable,
    );
    for (const call of this.#waiting.splice(0)) this.#start(call, refusal);
  }

  #call(field: Field, name: string, change: Call['change']): Promise<Values> {
    const call = { field, name, change, unseen: [], ...Promise.withResolvers<Values>() };
    this.#start(call);
    return call.promise;
  }

  /** `refusal` takes the place of a wait. */
  #start(call: Call, refusal?: ConnectError): void {
    const isBehind = this.#waiting.some(({ field, name }) => field === call.field && name === call.name);
    const result = isBehind ? undefined : applyCall(this.#current, call);
    if (result instanceof ConnectError) call.reject(result);
    else if (result !== undefined && !takesRoom(this.#current, result, call)) {
      this.#take(result);
      call.resolve(result);
    } else if (refusal !== undefined) call.reject(refusal);
    else this.#waiting.push(call);
  }

  #take(values: Values): void {
    this.#current = isSame(values, this.#known) ? this.#known : values;
  }
}
