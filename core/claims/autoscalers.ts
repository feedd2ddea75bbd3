/** Decides what a game server's annotations tell node autoscalers. See docs/guides/match-servers.md#node-autoscalers. */
import { AUTOSCALER_ANNOTATIONS } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { formatManagedKeys, isSkippedByKarpenter, KEEP_NODE, managedKeysOf } from '../pods/autoscaler-annotations.ts';
import { DO_NOT_DISRUPT_ANNOTATION, SAFE_TO_EVICT_ANNOTATION } from '../well-known-keys.ts';

/**
 * - `idle`: an unclaimed pod of a fleet.
 * - `hooked`: a pod outside a fleet that may have players at any time, which only its pre-delete hook can tell.
 */
export type Occupancy = 'idle' | 'claimed' | 'hooked';

/** Without the annotation, the Cluster Autoscaler keeps the node of any custom controller's pod. Karpenter does not. */
const WHILE_IDLE: Record<string, string> = { [SAFE_TO_EVICT_ANNOTATION]: 'true' };

/**
 * Other pods get no annotation for Karpenter, because it waits for their evictions. With one, it could never start to
 * empty a node that always has some match.
 */
function listNeededKeys(pod: Pod, occupancy: Occupancy | undefined): string[] {
  if (occupancy === undefined) return [];
  return [
    ...(occupancy === 'hooked' ? [] : [SAFE_TO_EVICT_ANNOTATION]),
    ...(isSkippedByKarpenter(pod.spec) ? [DO_NOT_DISRUPT_ANNOTATION] : []),
  ];
}

/**
 * Returns the annotations to change, if any. One that Holdfast has not added belongs to the template or to another tool.
 * A free pod can be claimed after an autoscaler has chosen its node, so it is evictable only if `evictionWaits`.
 */
export function planAutoscalerAnnotations(
  pod: Pod,
  occupancy: Occupancy | undefined,
  evictionWaits: boolean,
): Record<string, string | null> | undefined {
  const { annotations = {} } = pod.metadata;
  const before = managedKeysOf(pod);
  const after = listNeededKeys(pod, occupancy).filter((key) => before.includes(key) || !(key in annotations));
  if (before.length + after.length === 0) return undefined;
  const whileIdle = evictionWaits ? WHILE_IDLE : {};
  const values = occupancy === 'idle' ? whileIdle : KEEP_NODE;
  const wanted: [string, string | null][] = [
    ...before.filter((key) => !after.includes(key)).map((key): [string, null] => [key, null]),
    ...after.map((key): [string, string | null] => [key, values[key] ?? null]),
    [AUTOSCALER_ANNOTATIONS, formatManagedKeys(after)],
  ];
  const changes = wanted.filter(([key, value]) => (annotations[key] ?? null) !== value);
  return changes.length === 0 ? undefined : Object.fromEntries(changes);
}
