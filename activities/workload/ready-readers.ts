/** The caches of the objects that act on the readiness of pods. See core/pods/in-place/gate-need.ts. */
import { isDeepStrictEqual } from 'node:util';
import { listReadyReaders, type ReadyReader } from '../../core/pods/in-place/gate-need.ts';
import { decideProxyLag } from '../../core/services/proxy-lag.ts';
import { deleteExpired } from '../../core/util/expiry.ts';
import type { Service } from '../../crds/gateway.ts';
import type { Node } from '../../crds/kubernetes.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { ReaderStores } from '../ports.ts';

/** Far longer than the controller of EndpointSlices takes to follow a Service. */
const FORMER_SERVICE_MS = 8_000;

/** Every plan asks, so the nodes are read again only after a change. */
export function trackProxyLag(nodes: StoreReader<Node>, syncSeconds?: number): ReaderStores['getProxyLagMs'] {
  let lagMs: number | undefined;
  nodes.onChange(() => {
    lagMs = undefined;
  });
  return () => (lagMs ??= decideProxyLag(nodes.list(), syncSeconds).ms);
}

/** Lists the Services as they were before their recent edits. Proxies still route to the pods that one has just dropped. */
export function trackFormerServices(
  services: StoreReader<Service>,
  nowMs: () => number,
  getProxyLagMs: () => number,
): ReaderStores['listFormerServices'] {
  const editedAtMs = new Map<Service, number>();
  const expire = (): void => deleteExpired(editedAtMs, nowMs() - FORMER_SERVICE_MS - getProxyLagMs());
  services.onChange((change) => {
    if (change.kind !== 'modified' || isDeepStrictEqual(change.previous.spec, change.object.spec)) return;
    expire();
    editedAtMs.set(change.previous, nowMs());
  });
  return (namespace) => {
    expire();
    return [...editedAtMs.keys()].filter(({ metadata }) => metadata.namespace === namespace);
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
