/** The metadata and the address that an Agones client expects a server to have. A request's own metadata is the data of its claim. */
import { AGONES_SDK_PREFIX, CLAIM_DATA_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { addressOf } from '../pods/host-ports.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { controllerOf } from '../util/ownership.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { type HeldClaim, isSharedClaimKey, listClaims, type NewClaim } from './matches.ts';

export const FLEET_LABEL = 'agones.dev/fleet';
export const LAST_ALLOCATED_ANNOTATION = 'agones.dev/last-allocated';
/**
 * The claims whose keys with the SDK's prefix the sidecar has copied to the pod. The game may change those, as it does to
 * say that it is ready for another match, so from then on the pod's values count.
 */
export const COPIED_CLAIMS_ANNOTATION = `${AGONES_SDK_PREFIX}holdfast.copied`;

export const formatClaimKey = ({ id, atMs }: NewClaim & Partial<HeldClaim>): string => `${id}/${atMs}`;

type Strings = Record<string, string>;

export interface Metadata {
  labels: Strings;
  annotations: Strings;
}

/** Clients send maps in any order, and a retry must give the same text. Undefined if there is nothing to store. */
export function formatMetadata({ labels, annotations }: Metadata): string | undefined {
  const isEmpty = Object.keys(labels).length + Object.keys(annotations).length === 0;
  return isEmpty ? undefined : canonicalJson({ labels, annotations });
}

const stringsOf = (value: unknown): Strings =>
  Object.fromEntries(
    Object.entries(fieldsOf(value)).filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
  );

/** Other claimants may store any text. */
export function parseMetadata({ data = '{}' }: NewClaim): Partial<Metadata> {
  try {
    const { labels, annotations } = fieldsOf(JSON.parse(data));
    return { labels: stringsOf(labels), annotations: stringsOf(annotations) };
  } catch {
    return {};
  }
}

const withoutSdkKeys = (all: Strings = {}): Strings =>
  Object.fromEntries(Object.entries(all).filter(([key]) => !key.startsWith(AGONES_SDK_PREFIX)));

const withoutClaims = (all: Strings = {}): Strings =>
  Object.fromEntries(Object.entries(all).filter(([key]) => key !== CLAIM_DATA_ANNOTATION && !isSharedClaimKey(key)));

/** Without a prototype, because a selector may ask for the label `constructor`. */
const merge = (...parts: (Strings | undefined)[]): Strings => Object.assign(Object.create(null), ...parts);

/** A later claim's value replaces an earlier one's. `latest` are claims that count as the last. */
export function viewMetadata(pod: Pod, latest: readonly NewClaim[] = []): Metadata {
  const claims = listClaims(pod);
  const copied = pod.metadata.annotations?.[COPIED_CLAIMS_ANNOTATION]?.split(' ') ?? [];
  const parts = [...claims, ...latest].map((claim) => {
    const { labels, annotations } = parseMetadata(claim);
    const isCopied = copied.includes(formatClaimKey(claim));
    return isCopied
      ? { labels: withoutSdkKeys(labels), annotations: withoutSdkKeys(annotations) }
      : { labels, annotations };
  });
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

export interface AddressView {
  address: string | undefined;
  addresses: { type: string; address: string }[];
  ports: { name: string; port: number }[];
}

/** Whoever may edit the pod can change the annotation that this reads. */
export function viewAddress(pod: Pod): AddressView {
  const { ports, addresses: all } = addressOf(pod);
  const addresses = all.map(fieldsOf).map(({ type, address }) => ({ type: String(type), address: String(address) }));
  return {
    address: ADDRESS_ORDER.flatMap((type) => addresses.filter((each) => each.type === type))[0]?.address,
    addresses,
    ports: Object.entries(ports).flatMap(([name, port]) => (Number.isInteger(port) ? [{ name, port }] : [])),
  };
}
