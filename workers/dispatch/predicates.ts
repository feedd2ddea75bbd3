/** Filters for watch events. */
import type { StoreChange } from '../../kubernetes/store-reader.ts';

/** True for an addition, a deletion, and an update that changes the projection. */
export function hasChanged<T>(change: StoreChange<T>, projection: (object: T) => unknown): boolean {
  return change.kind !== 'modified' || projection(change.previous) !== projection(change.object);
}
