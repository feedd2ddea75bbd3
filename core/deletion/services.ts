/** Decides which of the users' Services outlast their deletion, because players are connected through them. */
import { HELD_LABEL } from '../../crds/api.ts';
import type { Service } from '../../crds/gateway.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isActive } from '../pods/predicates.ts';
import { allowsRemoval } from '../pods/stop-commands.ts';
import { isInUse } from '../protection/labels.ts';
import { matchesLabelSelector } from '../util/label-selector.ts';

/** A TCP connection inside the cluster outlasts its Service, and most such Services are for metrics or consoles. */
function carriesPlayers({ spec = {} }: Service): boolean {
  const isExposed = spec.type === 'NodePort' || spec.type === 'LoadBalancer' || spec.externalIPs !== undefined;
  const hasFlows = spec.ports?.some(({ protocol = 'TCP' }) => protocol !== 'TCP') === true;
  return Object.keys(spec.selector ?? {}).length > 0 && spec.clusterIP !== 'None' && (isExposed || hasFlows);
}

/** `listServers` returns the protected pods of the namespace. */
export const listBehind = (service: Service, listServers: () => readonly Pod[]): Pod[] =>
  carriesPlayers(service) && !allowsRemoval(service)
    ? listServers().filter(
        (pod) => isActive(pod) && matchesLabelSelector({ matchLabels: service.spec?.selector }, pod.metadata.labels),
      )
    : [];

/**
 * A finalizer stops neither a cloud from removing a load balancer, nor a deletion in the foreground from taking the
 * EndpointSlices. A policy refuses those two while the Service has this label. Undefined if the label is right.
 */
export function planHeldLabel({ metadata }: Service, behind: readonly Pod[]): object | undefined {
  const isHeld = behind.some(isInUse);
  return isHeld === (metadata.labels?.[HELD_LABEL] === 'true') ? undefined : { [HELD_LABEL]: isHeld ? 'true' : null };
}
