/** Reports the mistakes that can be read from one object. */
import { isDeepStrictEqual } from 'node:util';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { Unsubscribe } from '../kubernetes/listeners.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';

/** Calls `warn` when a mistake appears or changes, and once for those that appeared while this replica did not lead. */
export function warnOnChange<T extends KubernetesObject, Mistake>(
  store: StoreReader<T>,
  find: (object: T) => (Mistake | undefined)[],
  warn: (object: T, mistake: Mistake) => void,
): Unsubscribe {
  const check = (object: T, previous?: T): void => {
    for (const mistake of find(object).filter((each) => each !== undefined))
      if (!previous || !find(previous).some((known) => isDeepStrictEqual(known, mistake))) warn(object, mistake);
  };
  for (const object of store.list()) check(object);
  return store.onChange((change) => {
    if (change.kind !== 'deleted') check(change.object, change.kind === 'modified' ? change.previous : undefined);
  });
}
