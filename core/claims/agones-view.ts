/** The metadata and the address that an Agones client expects a server to have. A request's own metadata is the data of its claim. */

import {
  ALLOCATION_LOG_ANNOTATION,
  CLAIM_DATA_ANNOTATION,
  JOINS_ANNOTATION,
  VALUES_ANNOTATION,
} from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { listPodAddresses, readAddress } from '../pods/host-ports.ts';
import { listNamedPorts, type NamedPort } from '../pods/named-ports.ts';
import { hasServiceAddress } from '../pods/own-service.ts';
import { controllerOf } from '../util/ownership.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { DECLARED_VALUES_ANNOTATION } from '../well-known-keys.ts';
import { type Metadata, readMetadata, type Strings } from './data.ts';
import { isSharedClaimKey, listClaims, type NewClaim } from './matches.ts';

export const FLEET_LABEL = 'agones.dev/fleet';
export const LAST_ALLOCATED_ANNOTATION = 'agones.dev/last-allocated';

const HIDDEN_KEYS = [
  ALLOCATION_LOG_ANNOTATION,
  CLAIM_DATA_ANNOTATION,
  JOINS_ANNOTATION,
  VALUES_ANNOTATION,
  DECLARED_VALUES_ANNOTATION,
];

const withoutClaims = (all: Strings = {}): Strings =>
  Object.fromEntries(Object.entries(all).filter(([key]) => !HIDDEN_KEYS.includes(key) && !isSharedClaimKey(key)));

/** Without a prototype, because a selector may ask for the label `constructor`. */
const merge = (...parts: (Strings | undefined)[]): Strings => Object.assign(Object.create(null), ...parts);

/** A later claim's value replaces an earlier one's. `latest` are claims that count as the last. */
export function viewMetadata(pod: Pod, latest: readonly NewClaim[] = []): Metadata {
  const claims = listClaims(pod);
  const parts = [...claims, ...latest].map((claim) => readMetadata(pod, claim));
  const lastMs = claims.at(-1)?.atMs;
  return {
    labels: merge(withoutClaims(pod.metadata.labels), ...parts.map(({ labels }) => labels), {
      [FLEET_LABEL]: controllerOf(pod)?.name ?? '',
    }),
    annotations: merge(
      withoutClaims(pod.metadata.annotations),
      ...parts.map(({ annotations }) => annotations),
      lastMs === undefined ? {} : { [LAST_ALLOCATED_ANNOTATION]: new Date(lastMs).toISOString() },
    ),
  };
}

const ADDRESS_ORDER = ['ExternalDNS', 'ExternalIP', 'InternalDNS', 'InternalIP', 'PodIP'];

interface AddressView {
  address: string | undefined;
  addresses: { type: string; address: string }[];
  ports: { name: string; port: number }[];
}

/** Whoever may edit the pod can change the annotation that this reads. The sidecar has no spec, so it passes `named`. */
export function viewAddress(pod: Pod, named: readonly NamedPort[] = listNamedPorts(pod)): AddressView {
  const { ports: chosen = {}, addresses: ofNode = [] } = readAddress(pod) ?? {};
  const addresses = [...ofNode, ...listPodAddresses(pod)]
    .map(fieldsOf)
    .map(({ type, address }) => ({ type: String(type), address: String(address) }));
  // A name is unique only within a container.
  const ports = new Map(Object.entries(chosen));
  // On a shared balancer, the number of a port that the Service lacks may lead to another server.
  for (const { name, port } of hasServiceAddress(pod) ? [] : named) if (!ports.has(name)) ports.set(name, port);
  return {
    address: ADDRESS_ORDER.flatMap((type) => addresses.filter((each) => each.type === type))[0]?.address,
    addresses,
    ports: [...ports].flatMap(([name, port]) => (Number.isInteger(port) ? [{ name, port }] : [])),
  };
}
