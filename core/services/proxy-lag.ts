/** Decides how long a cluster's proxies may route to a pod that has left its EndpointSlices. See docs/adr/0011-in-place-completion.md. */
import type { Node } from '../../crds/kubernetes.ts';

export const MAX_SYNC_SECONDS = 60;
const GKE_SYNC_SECONDS = 10;

/**
 * kube-proxy rests for its `minSyncPeriod` after each sync of its rules. A pod that leaves during a sync waits for that one, the
 * rest and the next. This is the usual case, because the return of the pods before it starts a sync. Each sync gets half a second.
 */
const lagMsOf = (syncSeconds: number): number => syncSeconds * 1_000 + 1_000;

export const USUAL_PROXY_LAG_MS: number = lagMsOf(1);
/** Where a pod is not seen to leave its EndpointSlices, this covers their controller. */
export const SLICE_LAG_MS = 1_000;

const isGke = ({ metadata, status }: Node): boolean =>
  metadata.labels?.['cloud.google.com/gke-nodepool'] !== undefined ||
  status?.nodeInfo?.kubeletVersion?.includes('-gke.') === true;

/**
 * The client's node routes a request, so the slowest node counts. Dataplane V2 has no kube-proxy, but no documented field of a
 * Node shows it. `syncSeconds` is the administrator's setting.
 */
export function decideProxyLag(
  nodes: readonly Node[],
  syncSeconds?: number,
): { ms: number; source: 'setting' | 'gke' | 'default' } {
  if (syncSeconds) return { ms: lagMsOf(syncSeconds), source: 'setting' };
  return nodes.some(isGke)
    ? { ms: lagMsOf(GKE_SYNC_SECONDS), source: 'gke' }
    : { ms: USUAL_PROXY_LAG_MS, source: 'default' };
}
