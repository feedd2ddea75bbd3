/** The caches of the objects that act on the readiness of pods. See core/pods/in-place/gate-need.ts. */
import { listReadyReaders, type ReadyReader } from '../../core/pods/in-place/gate-need.ts';
import { NAMESPACE_INDEX, type ReaderStores } from '../ports.ts';

/** Reads the caches at the first call, because most plans begin no restart. */
export function createReaderLister(
  stores: ReaderStores | undefined,
  namespace: string,
): () => readonly ReadyReader[] | undefined {
  let readers: ReadyReader[] | undefined;
  return () => {
    if (!stores?.services.isFresh() || !stores.budgets.isFresh()) return undefined;
    readers ??= listReadyReaders(
      stores.services.byIndex(NAMESPACE_INDEX, namespace),
      stores.budgets.byIndex(NAMESPACE_INDEX, namespace),
    );
    return readers;
  };
}
