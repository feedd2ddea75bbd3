/**
 * What the leader sees in its caches, and an object's status does not show. It publishes that on
 * its Lease, which it renews anyway. See docs/adr/0042-one-verdict.md.
 */
import type { KubernetesObject } from '../../crds/kubernetes.ts';

export interface StaleStatus {
  /** `Contradicted`: the status counts pods that do not serve. `Draining`: an eviction has started a pod's pre-delete hook. */
  reason: 'Contradicted' | 'Draining';
  object: KubernetesObject;
}

export interface PublishedStaleStatuses {
  /** `all` if they are too many to name. */
  contradicted: ReadonlySet<string> | 'all';
  draining: ReadonlySet<string>;
}

export const NO_STALE_STATUSES: PublishedStaleStatuses = { contradicted: new Set(), draining: new Set() };

/** For each reason. The Lease is written every two seconds, and this keeps it under 20 KB. */
export const MAX_STALE_STATUSES = 1_000;

/** Every user may read the Lease, so it has no names. */
export const shortUidOf = ({ metadata }: KubernetesObject): string => metadata.uid?.slice(0, 8) ?? '';

/** Returns `<contradicted> <draining>`, or undefined if no status is stale. */
export function formatStaleStatuses(staleStatuses: readonly StaleStatus[]): string | undefined {
  if (staleStatuses.length === 0) return undefined;
  const keysOf = (wanted: StaleStatus['reason']): string[] =>
    staleStatuses.filter(({ reason }) => reason === wanted).map(({ object }) => shortUidOf(object));
  const contradicted = keysOf('Contradicted');
  const draining = keysOf('Draining').slice(0, MAX_STALE_STATUSES);
  return `${contradicted.length > MAX_STALE_STATUSES ? '*' : contradicted.join()} ${draining.join()}`;
}

export function parseStaleStatuses(text = ''): PublishedStaleStatuses {
  const [contradicted = '', draining = ''] = text.split(' ');
  const toSet = (keys: string): Set<string> => new Set(keys.split(',').filter(Boolean));
  return { contradicted: contradicted === '*' ? 'all' : toSet(contradicted), draining: toSet(draining) };
}
