/** Reads a pod as the manual describes it, with no code of the product. */
import type { Pod } from '../../../../crds/kubernetes.ts';
import { claimsOf, stateOf } from '../invariants.ts';

export const LOCK = 'agones.dev/sdk-open';
export const WORLDS = ['w7', 'w8'];

export interface Values {
  /** Allocations take seats, and only the game changes the score. */
  counters: Record<'seats' | 'score', { count: number; capacity: number }>;
  lists: { players: { values: string[]; capacity: number } };
}

export const labelOf = ({ metadata }: Pod, key: string) => metadata.labels?.[key];

export const valuesOf = ({ metadata }: Pod) => JSON.parse(metadata.annotations!['holdfast.dev/values']!) as Values;

export const isShared = (pod: Pod) =>
  stateOf(pod) === 'claimed' && labelOf(pod, 'holdfast.dev/claim') === 'holdfast.shared';

/** The IDs of its claims and joins. */
export function idsOf(pod: Pod): string[] {
  const joins = stateOf(pod) === 'claimed' && !isShared(pod) && pod.metadata.annotations?.['holdfast.dev/joins'];
  return joins ? joins.split(' ').filter((id) => id !== '...') : [...claimsOf(pod).keys()];
}

const logOf = ({ metadata }: Pod): { epoch?: { id: string }; entries?: [id: string][] } =>
  JSON.parse(metadata.annotations?.['holdfast.dev/allocation-log'] ?? '{}');

export const epochOf = (pod: Pod) => logOf(pod).epoch?.id;

/**
 * The IDs that one patch has added, in the order of their allocations. A pod lists the ID of its claim first, even if that
 * was released and has joined again. Only the log has the turn of such a join.
 */
export function listAddedIds(before: Pod, after: Pod): string[] {
  const added = subtract(idsOf(after), idsOf(before));
  const [first = '', ...others] = added;
  if (stateOf(before) !== 'claimed' || others.length === 0 || first !== labelOf(before, 'holdfast.dev/claim'))
    return added;
  const turn = logOf(after)
    .entries!.slice(-added.length)
    .findIndex(([id]) => id === first);
  return others.toSpliced(turn, 0, first);
}

export const runsWorld = (pod: Pod, world: string) =>
  !pod.metadata.deletionTimestamp && [...claimsOf(pod).values()].some((data) => data?.includes(`"world":"${world}"`));

/** An item that `all` has twice, and `others` once, is left. */
export function subtract(all: readonly string[], others: readonly string[]): string[] {
  const left = [...others];
  return all.filter((item) => !left.includes(item) || !left.splice(left.indexOf(item), 1));
}
