/** Decides which writes bring the ComputeDisks up to date, and when. */
import type { ComputeDisk } from '../../../crds/compute/compute-disk.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { keyOf } from './compute-disks.ts';

/**
 * ComputeNodes, claims and node reports arrive through separate watches, so a disk looks unused for a moment while its
 * VM is created or deleted. A description is written only once it has lasted for this long.
 */
export const SETTLE_MS = 5_000;

/** The ComputeDisks that should exist, by key, and since when each has had its spec. */
export type Wanted = ReadonlyMap<string, { object: ComputeDisk; sinceMs: number }>;

export interface DiskWrite {
  verb: 'create' | 'update' | 'delete';
  object: ComputeDisk;
}

export const hasSameSpec = (a: ComputeDisk, b: ComputeDisk): boolean => canonicalJson(a.spec) === canonicalJson(b.spec);

export function trackWanted(previous: Wanted, objects: readonly ComputeDisk[], nowMs: number): Wanted {
  return new Map(
    objects.map((object) => {
      const before = previous.get(keyOf(object));
      return [keyOf(object), before && hasSameSpec(before.object, object) ? before : { object, sinceMs: nowMs }];
    }),
  );
}

export interface WriteInput {
  wanted: Wanted;
  existing: readonly ComputeDisk[];
  /** True if the object's disk may still be there and unused, although its cluster or node does not report it now. */
  isUnobservable(object: ComputeDisk): boolean;
  nowMs: number;
}

export function planWrites({ wanted, existing, isUnobservable, nowMs }: WriteInput): DiskWrite[] {
  const byKey = new Map(existing.map((object) => [keyOf(object), object]));
  const deletes = existing
    .filter((object) => !wanted.has(keyOf(object)) && !object.metadata.deletionTimestamp && !isUnobservable(object))
    .map((object): DiskWrite => ({ verb: 'delete', object }));
  const others = [...wanted].flatMap(([key, { object, sinceMs }]): DiskWrite[] => {
    const current = byKey.get(key);
    if (nowMs - sinceMs < SETTLE_MS || (current !== undefined && hasSameSpec(current, object))) return [];
    return [{ verb: current === undefined ? 'create' : 'update', object }];
  });
  return [...deletes, ...others];
}
