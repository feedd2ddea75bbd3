/** The form in which the allocator stores a request's metadata as the data of its claim. */
import { AGONES_SDK_PREFIX } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { type Fields, fieldsOf, isFields, parseObject } from '../util/plain-json.ts';

export interface ClaimData {
  id: string;
  data?: string;
  atMs?: number;
}

/**
 * The claims whose keys with the SDK's prefix the sidecar has copied to the pod. The game may change those, as it does to
 * say that it is ready for another match, so from then on the pod's values count.
 */
export const COPIED_CLAIMS_ANNOTATION = `${AGONES_SDK_PREFIX}holdfast.copied`;

/** A join changes the time, and so the key. */
export const formatClaimKey = ({ id, atMs }: ClaimData): string => `${id}/${atMs}`;

const encoder = new TextEncoder();

export const byteLengthOf = (text: string): number => encoder.encode(text).length;

export type Strings = Record<string, string>;

export interface Metadata {
  labels: Strings;
  annotations: Strings;
}

/**
 * Clients send maps in any order, and a retry must give the same text. Undefined if there is nothing to store.
 * `id` is the caller's ID, if that had to be hashed.
 */
export function formatMetadata({ labels, annotations }: Metadata, id?: string): string | undefined {
  const isEmpty = Object.keys(labels).length + Object.keys(annotations).length === 0;
  return isEmpty && id === undefined ? undefined : canonicalJson({ labels, annotations, id });
}

const stringsOf = (value: unknown): Strings =>
  Object.fromEntries(
    Object.entries(fieldsOf(value)).filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
  );

export const toMetadata = ({ labels, annotations }: Fields): Metadata => ({
  labels: stringsOf(labels),
  annotations: stringsOf(annotations),
});

/** Each join that waits for a pod reads the data of all before it. */
const parsed = new WeakMap<object, Metadata>();

/** Other claimants may store any text. */
export function parseMetadata(claim: Pick<ClaimData, 'data'>): Metadata {
  const known = parsed.get(claim);
  if (known !== undefined) return known;
  const metadata = toMetadata(parseObject(claim.data) ?? {});
  parsed.set(claim, metadata);
  return metadata;
}

const storedIdOf = ({ id, data }: ClaimData): unknown => (id.startsWith('sha256-') ? parseObject(data)?.id : undefined);

/** The ID as the matchmaker has sent it. */
export function givenIdOf(claim: ClaimData): string {
  const id = storedIdOf(claim);
  return typeof id === 'string' ? id : claim.id;
}

/** Without the ID, which a retry may send in its hashed form. */
export const comparableDataOf = (claim: ClaimData): string | undefined =>
  storedIdOf(claim) === undefined ? claim.data : formatMetadata(parseMetadata(claim));

const withoutSdkKeys = (all: Strings): Strings =>
  Object.fromEntries(Object.entries(all).filter(([key]) => !key.startsWith(AGONES_SDK_PREFIX)));

/** Leaves out what the sidecar has copied to the pod. */
export function readMetadata(pod: Pod, claim: ClaimData): Metadata {
  const { labels, annotations } = parseMetadata(claim);
  const isCopied = pod.metadata.annotations?.[COPIED_CLAIMS_ANNOTATION]?.split(' ').includes(formatClaimKey(claim));
  return isCopied
    ? { labels: withoutSdkKeys(labels), annotations: withoutSdkKeys(annotations) }
    : { labels, annotations };
}

/** The data of `claim` after these joins. Null if it is text of another form, which their metadata would destroy. */
export function mergeData(pod: Pod, claim: ClaimData, joins: readonly ClaimData[]): string | undefined | null {
  const parts = [readMetadata(pod, claim), ...joins.map(parseMetadata)];
  const merge = (field: keyof Metadata): Strings => Object.assign({}, ...parts.map((part) => part[field]));
  const metadata = { labels: merge('labels'), annotations: merge('annotations') };
  if (formatMetadata(metadata) === formatMetadata(parseMetadata(claim))) return claim.data;
  const fields = parseObject(claim.data ?? '{}');
  return isFields(fields) ? canonicalJson({ ...fields, ...metadata }) : null;
}
