/** Decides what a game server's annotations tell node autoscalers. See docs/guides/match-servers.md#node-autoscalers. */
import { AUTOSCALER_ANNOTATIONS } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isPlayerGuard } from '../kinds.ts';
import { formatManagedKeys, isSkippedByKarpenter, KEEP_NODE, managedKeysOf } from '../pods/autoscaler-annotations.ts';
import { hasLocalData } from '../pods/evictable-volumes.ts';
import { DO_NOT_DISRUPT_ANNOTATION, SAFE_TO_EVICT_ANNOTATION } from '../well-known-keys.ts';
import { fleetOf, isClaimed } from './claim.ts';

/**
 * - `idle`: an unclaimed pod of a fleet.
 * - `hooked`: a pod outside a fleet that may have players at any time, which only its pre-delete hook can tell.
 * - `empty`: such a pod whose game has answered that it has no player.
 */
export type Occupancy = 'idle' | 'claimed' | 'hooked' | 'empty';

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
  const values = occupancy === 'idle' ? whileIdle : { ...KEEP_NODE, ...(occupancy === 'empty' && whileIdle) };
  const wanted: [string, string | null][] = [
    ...before.filter((key) => !after.includes(key)).map((key): [string, null] => [key, null]),
    ...after.map((key): [string, string | null] => [key, values[key] ?? null]),
    [AUTOSCALER_ANNOTATIONS, formatManagedKeys(after)],
  ];
  const changes = wanted.filter(([key, value]) => (annotations[key] ?? null) !== value);
  return changes.length === 0 ? undefined : Object.fromEntries(changes);
}

export const isMarkedEvictable = (pod: Pod): boolean =>
  pod.metadata.annotations?.[SAFE_TO_EVICT_ANNOTATION] === 'true' &&
  managedKeysOf(pod).includes(SAFE_TO_EVICT_ANNOTATION);

/**
 * For the patch that writes a pod's player label, so that the annotation costs no write. A fleet's pods follow their claims
 * instead. A guard's pods need none, because the autoscaler moves those of ReplicaSets and StatefulSets anyway.
 */
export function planEmptyAnnotations(
  pod: Pod,
  workload: WorkloadOrGuard,
  mayGo: boolean,
): Record<string, string | null> | undefined {
  if (isPlayerGuard(workload) || fleetOf(workload) !== undefined || isClaimed(pod)) return undefined;
  if (mayGo && !hasLocalData(pod)) return planAutoscalerAnnotations(pod, 'empty', true);
  return isMarkedEvictable(pod) ? planAutoscalerAnnotations(pod, 'hooked', true) : undefined;
}
