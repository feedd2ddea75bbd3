/** Decides the next write to the pods of pod/hold-pods.ts. */
import type { Pod, Taint } from '../../../crds/kubernetes.ts';
import { isActive, isTerminal, isTerminating } from '../../pods/predicates.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { DRAINED_AT_ANNOTATION, PROTECTED_LABEL, TAINTED_AT_ANNOTATION } from '../names.ts';
import type { Instance } from '../observation.ts';

export interface NodeHold extends Pick<Instance, 'isCordoned' | 'isFenced' | 'drainDeadline'> {
  /** True if a VM or a kept disk makes a drain wait. Undefined if none is known to, but the node or a cache cannot tell. */
  isNeeded: boolean | undefined;
  /** The NoExecute taints that ask a VM without tolerations to leave. */
  taints?: Taint[];
  hold?: Pod;
  detector?: Pod;
}

export type HoldStep = 'create' | 'recordDrain' | 'dateTaints' | 'reset' | 'release';

export const drainedAtOf = (hold: Pod | undefined): string | undefined =>
  hold?.metadata.annotations?.[DRAINED_AT_ANNOTATION];

export const taintDatesOf = (hold: Pod | undefined): Record<string, string | undefined> =>
  JSON.parse(hold?.metadata.annotations?.[TAINTED_AT_ANNOTATION] ?? '{}');

/** The value of `TAINTED_AT_ANNOTATION` for these taints. */
export function dateTaints(hold: Pod | undefined, taints: readonly Taint[], now: string): string | undefined {
  const known = taintDatesOf(hold);
  return taints.length === 0
    ? undefined
    : canonicalJson(Object.fromEntries(taints.map(({ key }) => [key, known[key] ?? now])));
}

/** Whether a budget makes a drain wait for this pod: a node's hold, or a VM's. The cap on drains removes the label. */
export const isHolding = (pod: Pod | undefined): boolean =>
  pod?.metadata.labels?.[PROTECTED_LABEL] !== undefined && !isTerminating(pod);

export function nextHoldStep(node: NodeHold): HoldStep | undefined {
  const { isNeeded, isCordoned, hold, detector } = node;
  // A fenced node's disks are beyond saving.
  if (isNeeded === false || node.isFenced) return (hold ?? detector) && 'release';
  if (hold === undefined || isTerminal(hold))
    return (isNeeded || hold !== undefined) && !node.drainDeadline?.hasPassed ? 'create' : undefined;
  if (dateTaints(hold, node.taints ?? [], '') !== hold.metadata.annotations?.[TAINTED_AT_ANNOTATION])
    return 'dateTaints';
  const isDrained = drainedAtOf(hold) !== undefined;
  // A detector that has only failed says nothing, and a drain still deletes it.
  if (isCordoned) return !isDrained && (detector === undefined || isTerminating(detector)) ? 'recordDrain' : undefined;
  if (detector === undefined || !isActive(detector)) return 'create';
  return isDrained || hold.metadata.labels?.[PROTECTED_LABEL] === undefined ? 'reset' : undefined;
}
