/** Decides a pod's address, which is that of its Service or of its host ports, and when the leader writes it. */
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Service } from '../../crds/gateway.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { ServiceTemplate } from '../../crds/service-template.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { type Fields, fieldsOf, parseObject } from '../util/plain-json.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { hasAgonesSdk } from './agones-sdk.ts';
import {
  ADDRESS_ANNOTATION,
  AWAITS_ADDRESS_ANNOTATION,
  awaitsAddress,
  formatAddress,
  getRequestedPorts,
} from './host-ports.ts';
import { listNamedPorts } from './named-ports.ts';
import { findServiceAddress, hasServiceAddress } from './own-service.ts';
import { getReadinessGateState, hasStarted, isActive } from './predicates.ts';

/** Whether the scheduler, the kubelet and the first patch of the readiness gate are done with the pod (docs/adr/0006). */
export const isPastStart = (pod: Pod): boolean => hasStarted(pod) && getReadinessGateState(pod) !== 'absent';

const FIELD_PATHS: unknown[] = ['metadata.annotations', `metadata.annotations['${ADDRESS_ANNOTATION}']`];

const itemsOf = (list: unknown) => (Array.isArray(list) ? list.map(fieldsOf) : []);

/** Whether a file or a variable of the downward API has the annotation. */
export function readsAddress({ spec }: Pod): boolean {
  const files = itemsOf(spec.volumes)
    .flatMap((volume) => [volume, ...itemsOf(fieldsOf(volume.projected).sources)])
    .flatMap(({ downwardAPI }) => itemsOf(fieldsOf(downwardAPI).items));
  const variables = [...(spec.initContainers ?? []), ...spec.containers]
    .flatMap(({ env }) => itemsOf(env))
    .map(({ valueFrom }) => fieldsOf(valueFrom));
  return [...files, ...variables].some(({ fieldRef }) => FIELD_PATHS.includes(fieldsOf(fieldRef).fieldPath));
}

export interface AddressInput {
  pod: Pod;
  workload?: WorkloadOrGuard;
  node?: Node;
  /** The Service of the pod's name. While it is unknown, the pod keeps the address that it has. */
  service?: Service | 'unknown';
}

/** A fixed `hostPort` counts only where an Agones client may ask for it, so other workloads get no write. */
function needsHostAddress(input: AddressInput): boolean {
  const { pod, workload } = input;
  if (Object.keys(getRequestedPorts(pod)).length > 0) return true;
  if (templateOf(input) !== undefined) return false;
  const isInFleet = hasAgonesSdk(pod) || (workload?.kind === 'GameDeployment' && workload.spec?.fleet !== undefined);
  return isInFleet && listNamedPorts(pod).some(({ isOnNode }) => isOnNode);
}

const templateOf = ({ workload }: AddressInput): ServiceTemplate | undefined =>
  workload?.kind === 'PlayerGuard' ? undefined : workload?.spec?.serviceTemplate;

/** After the removal of the template, a pod keeps the Service that it has. */
export const usesService = (input: AddressInput): boolean =>
  templateOf(input) !== undefined || hasServiceAddress(input.pod);

function formatServiceAddress(input: AddressInput): string | undefined {
  const { pod, node, service } = input;
  if (service === 'unknown') return hasServiceAddress(pod) ? pod.metadata.annotations?.[ADDRESS_ANNOTATION] : undefined;
  const address = node && service && usesService(input) ? findServiceAddress(service, pod, node) : undefined;
  return address && JSON.stringify({ ...address, service: pod.metadata.name });
}

/** Whether players are to come through a Service that cannot bring them yet. */
export const lacksAddress = (input: AddressInput): boolean =>
  templateOf(input) !== undefined && formatServiceAddress(input) === undefined;

/** On a fleet's pod: when it got the address of a balancer that needs time to warm up. */
export const ADDRESS_SINCE_ANNOTATION = 'holdfast.dev/address-since';

const hostsOf = (address: string | undefined): Fields[] => itemsOf(parseObject(address)?.addresses);

/** AWS names a balancer minutes before its targets take traffic. */
function getWarmUpMs(input: AddressInput, address: string | undefined): number {
  const { warmUpSeconds, spec } = templateOf(input) ?? {};
  if (input.workload?.kind !== 'GameDeployment' || input.workload.spec.fleet === undefined) return 0;
  const isNamedOnly = spec?.type === 'LoadBalancer' && hostsOf(address).every(({ type }) => type === 'ExternalDNS');
  return address === undefined ? 0 : 1000 * (warmUpSeconds ?? (isNamedOnly ? 180 : 0));
}

/** A further port must not take the whole buffer out of service. */
const startsWarmUp = (input: AddressInput, address: string | undefined): boolean =>
  getWarmUpMs(input, address) > 0 &&
  canonicalJson(hostsOf(address)) !== canonicalJson(hostsOf(input.pod.metadata.annotations?.[ADDRESS_ANNOTATION]));

/** A pod that has its address without a time, as from an earlier release, does not wait. */
export function isWarmingUp(input: AddressInput, nowMs: number): boolean {
  const address = formatServiceAddress(input);
  const sinceMs = parseTimestampMs(input.pod.metadata.annotations?.[ADDRESS_SINCE_ANNOTATION]);
  return startsWarmUp(input, address) || nowMs < sinceMs + getWarmUpMs(input, address);
}

/** A write to a starting pod often conflicts, so only a pod that may be waiting for its address gets it that early. */
export function planAddress(input: AddressInput & { nowMs: number }): Record<string, string | null> | undefined {
  const { pod, node } = input;
  if (node === undefined || !isActive(pod)) return undefined;
  const { annotations = {} } = pod.metadata;
  const address = formatServiceAddress(input) ?? (needsHostAddress(input) ? formatAddress(pod, node) : undefined);
  const isLost = address === undefined && hasServiceAddress(pod);
  const awaits = address === undefined && templateOf(input) !== undefined && (isLost || awaitsAddress(pod));
  const changes = {
    ...((isLost || address !== undefined) &&
      address !== annotations[ADDRESS_ANNOTATION] && { [ADDRESS_ANNOTATION]: address ?? null }),
    ...(startsWarmUp(input, formatServiceAddress(input)) && { [ADDRESS_SINCE_ANNOTATION]: formatRfc3339(input.nowMs) }),
    ...(awaits !== awaitsAddress(pod) && { [AWAITS_ADDRESS_ANNOTATION]: awaits ? 'true' : null }),
  };
  return Object.keys(changes).length > 0 && (isPastStart(pod) || readsAddress(pod)) ? changes : undefined;
}
