/** What the named and held ordinals of a GameStatefulSet promise, worked out apart from the planner. */
import { firstOrdinals } from '../../core/pods/ordinals.ts';
import type { Allowance } from '../../core/rollout/types.ts';
import type { SpecAt } from './invariants.ts';

export interface Zones {
  held: readonly number[];
  /** Named since the last step that counts pods. */
  named: readonly number[];
  /** Named before that step. */
  earlier: readonly number[];
  /** A step says how many pods to update, and not how many to keep. */
  isSized: boolean;
}

export interface Released {
  /** The revision that each had while it was held. */
  earlier: ReadonlyMap<number, string>;
  course: Allowance['released'];
}

/** The replicas that stay, given the held ordinals that have had a pod. */
export function countKept(replicas: number, reserved: readonly number[], running: readonly number[]): number {
  const places = firstOrdinals(Math.max(0, ...running) + 1, new Set(reserved));
  return replicas === 0 ? 0 : Math.max(replicas, ...running.map((ordinal) => places.indexOf(ordinal) + 1));
}

export const earlierRevisionOf = ({ ordering }: SpecAt, ordinal: number): string | undefined =>
  ordering?.released?.earlier.get(ordinal);

/** The revision that an abort is returning this ordinal to, if it is a released one. */
export const returnOf = (spec: SpecAt, ordinal: number): string | undefined =>
  spec.ordering?.released?.course === 'return' ? earlierRevisionOf(spec, ordinal) : undefined;

export const holds = (spec: SpecAt, ordinal: number): boolean => spec.ordering?.zones?.held.includes(ordinal) === true;

export const names = ({ ordering }: SpecAt, ordinal: number): boolean =>
  [...(ordering?.zones?.named ?? []), ...(ordering?.zones?.earlier ?? [])].includes(ordinal);

/** The replicas, followed by the surge. No surge pod takes a held ordinal. */
export function listOrdinals({ replicas, maxSurge, ordering }: SpecAt): number[] {
  const held = ordering?.zones?.held ?? [];
  const all = firstOrdinals(replicas + maxSurge + held.length, new Set(ordering?.reserved));
  const surge = all.slice(replicas).filter((ordinal) => !held.includes(ordinal));
  return [...all.slice(0, replicas), ...surge.slice(0, maxSurge)];
}

/** The replicas that may be at the target revision. `revisionOf` tells that of a held ordinal. */
export function listCanary(spec: SpecAt, zones: Zones, revisionOf: (ordinal: number) => string): number[] {
  const replicas = listOrdinals(spec).slice(0, spec.replicas).reverse();
  const sitsOut = (ordinal: number) => holds(spec, ordinal) && revisionOf(ordinal) !== spec.target;
  const free = replicas.filter((ordinal) => !sitsOut(ordinal));
  const added = free.filter((ordinal) => zones.named.includes(ordinal));
  const first = free.filter((each) => zones.earlier.includes(each) || (holds(spec, each) && !added.includes(each)));
  const size = Math.max(0, spec.replicas - spec.partition - first.length);
  const next = (zones.isSized ? free : replicas).filter((ordinal) => !first.includes(ordinal)).slice(0, size);
  return [...added, ...first, ...next.filter((ordinal) => !sitsOut(ordinal))];
}
