/**
 * Reads Secrets for hooks on demand and caches them briefly. Values are sent only to the hook's target and are redacted
 * from all output.
 */

import { firstKeyOf, latestKeyOf, secretCopyName, toPrevious } from '../../core/deletion/secret-copy.ts';
import { replaceText } from '../../core/hooks/text-search.ts';
import type { SecretKey } from '../../crds/credentials.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { type ResourceType, secrets } from '../../kubernetes/resource-types.ts';
import { ProviderError, type SecretValues } from './providers/types.ts';

interface SecretObject extends KubernetesObject {
  data?: Record<string, string>;
}

const SECRETS = secrets as ResourceType<SecretObject>;
/** Avoids a Secret read on every poll, and bounds the delay before a rotated token is used. */
const CACHE_TTL_MS = 10_000;
const MAX_CACHE_SIZE = 256;
const MASK = '***';
/** Shorter values (`80`, `on`) match unrelated text. A value that a provider sends is masked at any length. */
const MIN_MASKED_LENGTH = 4;

/** The process-wide Secret cache. */
export class SecretReader {
  readonly #client: Pick<KubernetesClient, 'get'>;
  readonly #nowMs: () => number;
  readonly #cachesFailures: boolean;
  readonly #cache = new Map<string, { untilMs: number; secret: Promise<SecretObject> }>();

  /** `cachesFailures` is for a caller that would otherwise ask for a missing Secret once for each pod. */
  constructor(client: Pick<KubernetesClient, 'get'>, nowMs: () => number, { cachesFailures = false } = {}) {
    this.#cachesFailures = cachesFailures;
    this.#client = client;
    this.#nowMs = nowMs;
  }

  /** Returns the Secret accessor for one measurement. With a pod, it also uses that pod's copy of its Secrets. */
  open(namespace: string, podUid?: string): SecretValues {
    return new MeasurementSecrets((name) => this.#read(namespace, name), namespace, podUid);
  }

  #read(namespace: string, name: string): Promise<SecretObject> {
    const key = `${namespace}/${name}`;
    const nowMs = this.#nowMs();
    const cached = this.#cache.get(key);
    if (cached !== undefined && cached.untilMs > nowMs) return cached.secret;
    const secret = this.#client.get(SECRETS, { namespace, name });
    this.#cache.delete(key);
    if (this.#cache.size >= MAX_CACHE_SIZE) this.#cache.clear();
    this.#cache.set(key, { untilMs: nowMs + CACHE_TTL_MS, secret });
    // A missing Secret may be created soon. A request that failed by chance is always repeated.
    secret.catch((error: unknown) => {
      if (!this.#cachesFailures || !isApiError(error, 'notFound', 'forbidden')) this.#cache.delete(key);
    });
    return secret;
  }
}

class MeasurementSecrets implements SecretValues {
  readonly #read: (name: string) => Promise<SecretObject>;
  readonly #namespace: string;
  readonly #podUid: string | undefined;
  readonly #masked = new Set<string>();

  constructor(read: (name: string) => Promise<SecretObject>, namespace: string, podUid: string | undefined) {
    this.#podUid = podUid;
    this.#read = read;
    this.#namespace = namespace;
  }

  async read(field: string, ref: SecretKey): Promise<string> {
    return this.#decode(field, ref, await this.#find(field, ref));
  }

  async readPrevious(field: string, ref: SecretKey): Promise<string> {
    const previous = await this.#find(field, toPrevious(ref)).catch(() => undefined);
    const earlier = previous || (await this.#readCopy())[firstKeyOf(ref)];
    return earlier ? this.#decode(field, ref, earlier) : await this.read(field, ref);
  }

  async #find(field: string, ref: SecretKey): Promise<string | undefined> {
    try {
      const { data = {} } = await this.#read(ref.name);
      return Object.hasOwn(data, ref.key) ? data[ref.key] : undefined;
    } catch (error) {
      const copied = isApiError(error, 'notFound') ? (await this.#readCopy())[latestKeyOf(ref)] : undefined;
      if (copied === undefined) throw new ProviderError(field, this.#describe(error, ref.name));
      return copied;
    }
  }

  async #readCopy(): Promise<Record<string, string>> {
    if (this.#podUid === undefined) return {};
    return (await this.#read(secretCopyName(this.#podUid)).catch(() => undefined))?.data ?? {};
  }

  #decode(field: string, { name, key }: SecretKey, encoded: string | undefined): string {
    if (encoded === undefined) throw new ProviderError(field, `Secret ${this.#namespace}/${name} has no key ${key}`);
    // Strip the trailing newline that editors add.
    const value = Buffer.from(encoded, 'base64')
      .toString('utf8')
      .replace(/\r?\n$/, '');
    if (value === '') throw new ProviderError(field, `key ${key} of Secret ${this.#namespace}/${name} is empty`);
    this.mask(value);
    return value;
  }

  async maskAll(name: string): Promise<void> {
    const { data = {} } = await this.#read(name).catch((): SecretObject => ({ metadata: { name } }));
    for (const encoded of Object.values(data)) {
      const value = Buffer.from(encoded, 'base64').toString('utf8').trim();
      if (value.length >= MIN_MASKED_LENGTH) this.mask(value);
    }
  }

  mask(text: string): void {
    if (text === '') return;
    const lines = text.split(/\r?\n/).filter((line) => line.length >= MIN_MASKED_LENGTH);
    const forms = [
      ...lines,
      text,
      Buffer.from(text).toString('base64'),
      encodeURIComponent(text),
      JSON.stringify(text).slice(1, -1),
    ];
    for (const form of forms) this.#masked.add(form);
  }

  readonly redact = (text: string): string => {
    const longestFirst = [...this.#masked].sort((one, other) => other.length - one.length);
    return longestFirst.reduce((rest, secret) => replaceText(rest, secret, MASK), text);
  };

  #describe(error: unknown, name: string): string {
    const secret = `Secret ${this.#namespace}/${name}`;
    if (isApiError(error, 'notFound')) return `${secret} does not exist`;
    if (isApiError(error, 'forbidden')) return `${secret} may not be read by the controller`;
    if (isApiError(error)) return `${secret} could not be read: ${error.message}`;
    throw error;
  }
}
