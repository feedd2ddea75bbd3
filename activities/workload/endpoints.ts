/** Knows which pods the EndpointSlices list as ready, and when each has left them. A slice does not say when it was written. */
import { MAX_SYNC_SECONDS } from '../../core/services/proxy-lag.ts';
import { deleteExpired } from '../../core/util/expiry.ts';
import { SERVICE_NAME_LABEL } from '../../core/well-known-keys.ts';
import type { Departure } from '../../core/workload/plan/types.ts';
import type { EndpointSlice } from '../../crds/gateway.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';

/** Far longer than a drain. After it, the pod's own conditions show that the drain is over. */
const KEEP_MS = 2 * MAX_SYNC_SECONDS * 1_000;

/** Every replica caches the slices of the whole cluster, so the UIDs of the ready pods are one string. */
export interface ReadyPods extends KubernetesObject {
  service?: string;
  uids?: string;
}

export function trimSlice(slice: EndpointSlice & ReadyPods): ReadyPods {
  if (slice.uids !== undefined) return slice;
  const { name, namespace, uid, resourceVersion, labels } = slice.metadata;
  const ready = (slice.endpoints ?? []).filter(({ conditions }) => conditions?.ready !== false);
  const uids = ready.flatMap(({ targetRef }) => targetRef?.uid ?? []).join();
  return { metadata: { name, namespace, uid, resourceVersion }, service: labels?.[SERVICE_NAME_LABEL], uids };
}

export const SLICE_INDEXES = { service: ({ service }: ReadyPods): string[] => (service ? [service] : []) };

export class Endpoints {
  readonly #slices: StoreReader<ReadyPods>;
  /** By namespace and UID, oldest first. */
  readonly #leftAtMs = new Map<string, number>();
  /** A pod that the first list lacks may have left just before it. */
  #listedAtMs: number | undefined;

  constructor(slices: StoreReader<ReadyPods>, pods: StoreReader<Pod>, nowMs: () => number) {
    this.#slices = slices;
    slices.onChange((change) => {
      this.#listedAtMs ??= nowMs();
      if (change.kind === 'added') return;
      const { namespace } = change.object.metadata;
      const [before, after] =
        change.kind === 'modified' ? [change.previous.uids, change.object.uids] : [change.object.uids];
      for (const uid of before?.split(',') ?? [])
        if (pods.in(namespace).getByUid(uid) && !after?.includes(uid)) this.#record(`${namespace}/${uid}`, nowMs());
    });
  }

  /** Undefined while the cache may be out of date. */
  readonly findDeparture = (
    { metadata: { namespace, uid = '' } }: Pod,
    services: readonly string[],
  ): Departure | undefined => {
    const slices = this.#slices.in(namespace);
    if (!slices.isFresh()) return undefined;
    const isListed = services.some((name) => slices.byIndex('service', name).some(({ uids }) => uids?.includes(uid)));
    const leftAtMs = isListed ? Number.POSITIVE_INFINITY : this.#leftAtMs.get(`${namespace}/${uid}`);
    return { atMs: leftAtMs ?? this.#listedAtMs ?? 0, isSeen: leftAtMs !== undefined };
  };

  #record(key: string, nowMs: number): void {
    deleteExpired(this.#leftAtMs, nowMs - KEEP_MS);
    this.#leftAtMs.delete(key);
    this.#leftAtMs.set(key, nowMs);
  }
}
