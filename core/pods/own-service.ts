/** Recognizes the Service that `spec.serviceTemplate` gives a server, and reads its address. core/services/ decides the writes. */
import type { Service } from '../../crds/gateway.ts';
import type { Node, NodeAddress, Pod } from '../../crds/kubernetes.ts';
import { matchesLabelSelector } from '../util/label-selector.ts';
import { type Fields, parseObject } from '../util/plain-json.ts';
import { ADDRESS_ANNOTATION, type Address, listNodeAddresses } from './host-ports.ts';
import { isTerminating } from './predicates.ts';

/**
 * On a Service: its workload. With an owner reference, a foreground deletion, which is how Argo CD prunes, would delete the
 * Service while the server still waits for its players. A load balancer is then torn down, whatever finalizers the Service has.
 */
export const SERVICE_KIND_LABEL = 'holdfast.dev/workload-kind';
export const SERVICE_WORKLOAD_LABEL = 'holdfast.dev/workload';
/** On a Service: what Holdfast last wrote to it, as JSON. */
export const APPLIED_ANNOTATION = 'holdfast.dev/applied';
/** On a Service whose ports are from a range. */
export const PORT_RANGE_LABEL = 'holdfast.dev/shares-balancer';

export const appliedOf = ({ metadata }: Service): Fields =>
  parseObject(metadata.annotations?.[APPLIED_ANNOTATION]) ?? {};

/** A user's copy of such a Service has the labels too, but another name than the record. */
export const isOwnService = (service: Service): boolean =>
  service.metadata.labels?.[SERVICE_KIND_LABEL] !== undefined && appliedOf(service).name === service.metadata.name;

export const hasServiceAddress = ({ metadata }: Pod): boolean =>
  parseObject(metadata.annotations?.[ADDRESS_ANNOTATION])?.service === metadata.name;

/** Empty until the balancer has an address, and while it reports an error for a port. */
export function listBalancerAddresses({ status }: Service): NodeAddress[] {
  return (status?.loadBalancer?.ingress ?? [])
    .filter(({ ports = [] }) => !ports.some(({ error }) => error))
    .flatMap(({ ip, hostname }) => [
      ...(ip ? [{ type: 'ExternalIP', address: ip }] : []),
      ...(hostname ? [{ type: 'ExternalDNS', address: hostname }] : []),
    ]);
}

/** Undefined unless the Service leads to this pod, and can be reached. */
export function findServiceAddress(service: Service, pod: Pod, node: Node): Address | undefined {
  const { type, selector, ports = [] } = service.spec ?? {};
  const selectsPod = selector !== undefined && matchesLabelSelector({ matchLabels: selector }, pod.metadata.labels);
  if (!selectsPod || isTerminating(service) || !isOwnService(service)) return undefined;
  const isOnNode = type === 'NodePort';
  const addresses = isOnNode ? listNodeAddresses(node) : listBalancerAddresses(service);
  const numbers = ports.map(({ name = '', port, nodePort = 0 }) => [name, isOnNode ? nodePort : port]);
  return addresses.length === 0 ? undefined : { ports: Object.fromEntries(numbers), addresses };
}
