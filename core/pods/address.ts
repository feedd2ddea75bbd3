/** Decides when the leader writes a pod's address. */
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { ADDRESS_ANNOTATION, formatAddress } from './host-ports.ts';
import { getReadinessGateState, hasStarted, isActive } from './predicates.ts';

/** Whether the scheduler, the kubelet and the first patch of the readiness gate are done with the pod (docs/adr/0020). */
export const isPastStart = (pod: Pod): boolean => hasStarted(pod) && getReadinessGateState(pod) !== 'absent';

export function planAddress({ pod, node }: { pod: Pod; node?: Node }): Record<string, string> | undefined {
  if (node === undefined || !isActive(pod) || !isPastStart(pod)) return undefined;
  const address = formatAddress(pod, node);
  const isCurrent = address === undefined || address === pod.metadata.annotations?.[ADDRESS_ANNOTATION];
  return isCurrent ? undefined : { [ADDRESS_ANNOTATION]: address };
}
