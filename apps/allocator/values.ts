/** Reads what a request says about the fleet's counters and lists. The list `listName` is not one of them: it shows the claims. */

import { findValuesAfter } from '../../core/claims/matches.ts';
import { type Candidate, hasCandidate, type Preferences } from '../../core/claims/pick.ts';
import {
  type Actions,
  countAvailable,
  entryOf,
  hasRoomFor,
  mapEntries,
  readValues,
  type Values,
} from '../../core/claims/values.ts';
import { MAX_LIST_CAPACITY } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { invalid, quote, readAmount } from '../agones-protocol/refusals.ts';
import {
  type AllocationRequest,
  type CounterAction,
  type GameServerSelector,
  Priority_Order,
  Priority_Type,
} from './generated/allocation_pb.ts';

const SIGNS: Record<string, number> = { Increment: 1, Decrement: -1 };
/** Each is computed for every match. */
const MAX_PRIORITIES = 50;

const without = <T>(entries: Record<string, T>, name: string): Record<string, T> =>
  Object.fromEntries(Object.entries(entries).filter(([key]) => key !== name));

/** Each key of each selector asks, and the actions under way may be large. A candidate lasts for one choice. */
const knownValues = new WeakMap<Candidate, Values>();

/** The seats that patches under way will take count as taken. */
function valuesOf(candidate: Candidate): Values {
  const { pod, reserved } = candidate;
  if (reserved.length === 0) return readValues(pod);
  const values = knownValues.get(candidate) ?? findValuesAfter(pod, reserved);
  knownValues.set(candidate, values);
  return values;
}

/** A maximum of 0 is none. */
export const isWithin = (amount: number, min: bigint, max: bigint): boolean =>
  amount >= min && (max === 0n || amount <= max);

function requireRange(min: bigint, max: bigint, field: string, name: 'Count' | 'Available'): void {
  if (min < 0n) throw invalid(`${field}.min${name}`, 'must not be negative');
  if (max !== 0n && max < min) throw invalid(`${field}.max${name}`, `must be 0, or at least min${name}`);
}

/** A server without the key does not match. @throws ConnectError */
export function readValueSelectors(
  selector: GameServerSelector,
  field: string,
  listName: string,
): ((candidate: Candidate) => boolean)[] {
  const counters = Object.entries(selector.counters).map(
    ([key, { minCount, maxCount, minAvailable, maxAvailable }]) => {
      requireRange(minCount, maxCount, `${field}.counters[${quote(key)}]`, 'Count');
      requireRange(minAvailable, maxAvailable, `${field}.counters[${quote(key)}]`, 'Available');
      return (candidate: Candidate): boolean => {
        const counter = entryOf(valuesOf(candidate).counters, key);
        if (counter === undefined) return false;
        return (
          isWithin(counter.count, minCount, maxCount) && isWithin(countAvailable(counter), minAvailable, maxAvailable)
        );
      };
    },
  );
  const lists = Object.entries(without(selector.lists, listName)).map(([key, each]) => {
    const { containsValue, minAvailable, maxAvailable } = each;
    requireRange(minAvailable, maxAvailable, `${field}.lists[${quote(key)}]`, 'Available');
    return (candidate: Candidate): boolean => {
      const list = entryOf(valuesOf(candidate).lists, key);
      if (list === undefined || (containsValue !== '' && !list.values.includes(containsValue))) return false;
      return isWithin(countAvailable(list), minAvailable, maxAvailable);
    };
  });
  return [...counters, ...lists];
}

/** Agones hands out a full server, and drops the seat. */
export const readImpliedRoom = (actions: Actions | undefined): ((candidate: Candidate) => boolean)[] =>
  actions === undefined ? [] : [(candidate) => hasRoomFor(valuesOf(candidate), actions)];

function readCounterAction({ action, amount, capacity }: CounterAction, key: string): Actions['counters'][string] {
  const field = `counters[${quote(key)}]`;
  const sign = entryOf(SIGNS, action ?? '');
  if (sign === undefined && (action ?? amount) !== undefined)
    throw invalid(`${field}.action`, 'must be Increment or Decrement');
  if (sign !== undefined && amount === undefined) throw invalid(`${field}.amount`, 'is required with an action');
  return {
    change: (sign ?? 0) * readAmount(amount ?? 0n, `${field}.amount`),
    capacity: capacity === undefined ? undefined : readAmount(capacity, `${field}.capacity`),
  };
}

/** @throws ConnectError */
export function readActions(request: AllocationRequest, listName: string): Actions | undefined {
  const counters = mapEntries(request.counters, readCounterAction);
  const lists = mapEntries(without(request.lists, listName), ({ addValues, deleteValues, capacity }, key) => ({
    add: addValues,
    remove: deleteValues,
    capacity:
      capacity === undefined ? undefined : readAmount(capacity, `lists[${quote(key)}].capacity`, MAX_LIST_CAPACITY),
  }));
  return Object.keys({ ...counters, ...lists }).length === 0 ? undefined : { counters, lists };
}

/**
 * A server without the key skips the action, as during a rollout that adds it. If none has it, nothing would ever be counted.
 * Only offered and claimed servers are known here, so a request that no server can take may be for a fleet that is empty for now.
 */
export function requireDeclared(request: Preferences & { actions?: Actions }, pods: readonly Pod[]): void {
  for (const field of ['counters', 'lists'] as const)
    for (const key of Object.keys(request.actions?.[field] ?? {}))
      if (!pods.some((pod) => Object.hasOwn(readValues(pod)[field], key)) && hasCandidate(request, pods))
        throw invalid(`${field}[${quote(key)}]`, `no server has this key. Declare it in spec.fleet.${field}`);
}

/** A priority sorts by free room, and a server without its key goes last. @throws ConnectError */
export function readPriorities(
  { priorities }: AllocationRequest,
  listName: string,
): Pick<Preferences, 'priorities' | 'spreadsPods'> {
  if (priorities.length > MAX_PRIORITIES) throw invalid('priorities', `a request may have at most ${MAX_PRIORITIES}`);
  const isOfClaims = ({ type, key }: (typeof priorities)[number]): boolean =>
    type === Priority_Type.List && key === listName;
  const ranks = priorities.flatMap((priority, index) => {
    const { type, key, order } = priority;
    if (key === '') throw invalid(`priorities[${index}].key`, 'is required');
    const rank = (candidate: Candidate): number => {
      const { counters, lists } = valuesOf(candidate);
      const entry = type === Priority_Type.List ? entryOf(lists, key) : entryOf(counters, key);
      if (entry === undefined) return Number.POSITIVE_INFINITY;
      return order === Priority_Order.Descending ? -countAvailable(entry) : countAvailable(entry);
    };
    return isOfClaims(priority) ? [] : [rank];
  });
  return { priorities: ranks, spreadsPods: priorities.find(isOfClaims)?.order === Priority_Order.Descending };
}
