/** The caches of the objects that act on the readiness of pods. See core/pods/in-place/gate-need.ts. */
import { isDeepStrictEqual } from 'node:util';
import { listReadyReaders, type ReadyReader } from '../../core/pods/in-place/gate-need.ts';
import type { Service } from '../../crds/gateway.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { ReaderStores } from '../ports.ts';

/** Far longer than the controller of EndpointSlices and kube-proxy take to follow a Service. */
const FORMER_SERVICE_MS = 10_000;

/** Lists the Services as they were before their recent edits. Proxies still route to the pods that one has just dropped. */
export function trackFormerServices(
  services: StoreReader<Service>,
  nowMs: () => number,
): ReaderStores['listFormerServices'] {
  const former: { service: Service; untilMs: number }[] = [];
  const expire = (): void => {
    while (former[0] !== undefined && former[0].untilMs <= nowMs()) former.shift();
  };
  services.onChange((change) => {
    if (change.kind !== 'modified' || isDeepStrictEqual(change.previous.spec, change.object.spec)) return;
    expire();
    former.push({ service: change.previous, untilMs: nowMs() + FORMER_SERVICE_MS });
  });
  return (namespace) => {
    expire();
    return former.flatMap(({ service }) => (service.metadata.namespace === namespace ? service : []));
  };
}

/** Reads the caches at the first call, because most plans begin no restart. */
export function createReaderLister(
  stores: ReaderStores | undefined,
  namespace: string,
): () => readonly ReadyReader[] | undefined {
  let readers: ReadyReader[] | undefined;
  return () => {
    if (!stores?.services.in(namespace).isFresh() || !stores.budgets.in(namespace).isFresh()) return undefined;
    readers ??= listReadyReaders(
      [...stores.services.in(namespace).list(), ...stores.listFormerServices(namespace)],
      stores.budgets.in(namespace).list(),
    );
    return readers;
  };
}
