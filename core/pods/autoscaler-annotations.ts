/** The pod annotations that keep a node autoscaler away, and the record of those that Holdfast maintains on a pod. */
import { AUTOSCALER_ANNOTATIONS } from '../../crds/api.ts';
import type { Pod, PodSpec } from '../../crds/kubernetes.ts';
import { DO_NOT_DISRUPT_ANNOTATION, KARPENTER_TAINT, SAFE_TO_EVICT_ANNOTATION } from '../well-known-keys.ts';
import { tolerates } from './node-taints.ts';

/** The values for a pod that may have players. */
export const KEEP_NODE: Readonly<Record<string, string>> = {
  [SAFE_TO_EVICT_ANNOTATION]: 'false',
  [DO_NOT_DISRUPT_ANNOTATION]: 'true',
};

/** Karpenter never evicts such a pod, so neither a webhook nor a budget is asked before its node is deleted. */
export const isSkippedByKarpenter = (spec: PodSpec | undefined): boolean =>
  tolerates(spec?.tolerations, { key: KARPENTER_TAINT, effect: 'NoSchedule' });

export const keepNodeWith = (keys: readonly string[]): Record<string, string> =>
  Object.fromEntries(Object.entries(KEEP_NODE).filter(([key]) => keys.includes(key)));

/** The value of `AUTOSCALER_ANNOTATIONS`, or null to remove it. It is JSON so that a claimant can merge it into its patch. */
export const formatManagedKeys = (keys: readonly string[]): string | null =>
  keys.length === 0 ? null : JSON.stringify(keepNodeWith(keys));

/** Searches the text as the admission policy does, which cannot parse JSON. */
export function managedKeysOf({ metadata }: Pod): string[] {
  const record = metadata.annotations?.[AUTOSCALER_ANNOTATIONS];
  return record === undefined ? [] : Object.keys(KEEP_NODE).filter((key) => record.includes(`"${key}"`));
}

/** Adds to the annotations that a new template writes in place, so that Holdfast stops maintaining those. */
export function withManagedKeysDisowned(pod: Pod, written: Record<string, string | null>): typeof written {
  const managed = managedKeysOf(pod);
  const kept = managed.filter((key) => !(key in written));
  return kept.length === managed.length ? written : { ...written, [AUTOSCALER_ANNOTATIONS]: formatManagedKeys(kept) };
}
