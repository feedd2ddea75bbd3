/** Decides the next write to the pods of pod/hold-pods.ts. */
import type { Pod } from '../../../crds/kubernetes.ts';
import { isActive, isTerminal, isTerminating } from '../../pods/predicates.ts';
import { DRAINED_AT_ANNOTATION, PROTECTED_LABEL } from '../names.ts';
import type { Instance } from '../observation.ts';

export interface NodeHold extends Pick<Instance, 'isCordoned' | 'isFenced' | 'drainDeadline'> {
  /** True if a VM or a kept disk makes a drain wait. Undefined if none is known to, but the node or a cache cannot tell. */
  isNeeded: boolean | undefined;
  hold?: Pod;
  detector?: Pod;
}

export type HoldStep = 'create' | 'recordDrain' | 'reset' | 'release';

export const drainedAtOf = (hold: Pod | undefined): string | undefined =>
  hold?.metadata.annotations?.[DRAINED_AT_ANNOTATION];

/** Whether a budget makes a drain wait for this pod: a node's hold, or a VM's. The cap on drains removes the label. */
export const isHolding = (pod: Pod | undefined): boolean =>
  pod?.metadata.labels?.[PROTECTED_LABEL] !== undefined && !isTerminating(pod);

export function nextHoldStep(node: NodeHold): HoldStep | undefined {
  const { isNeeded, isCordoned, hold, detector } = node;
  // A fenced node's disks are beyond saving.
  if (isNeeded === false || node.isFenced) return (hold ?? detector) && 'release';
  if (hold === undefined || isTerminal(hold))
    return (isNeeded || hold !== undefined) && !node.drainDeadline?.hasPassed ? 'create' : undefined;
  const isDrained = drainedAtOf(hold) !== undefined;
  // A detector that has only failed says nothing, and a drain still deletes it.
  if (isCordoned) return !isDrained && (detector === undefined || isTerminating(detector)) ? 'recordDrain' : undefined;
  if (detector === undefined || !isActive(detector)) return 'create';
  return isDrained || hold.metadata.labels?.[PROTECTED_LABEL] === undefined ? 'reset' : undefined;
}
