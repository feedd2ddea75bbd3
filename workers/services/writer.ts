/** Sends the writes of core/services/plan.ts, and remembers what the cache and the next plan cannot know. */
import type { Ports } from '../../activities/ports.ts';
import type { ServiceProblem, ServiceWrite } from '../../core/services/plan.ts';
import type { Service } from '../../crds/gateway.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { services } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';

type WriterPorts = Pick<Ports, 'client' | 'nowMs'> & { own: StoreReader<Service> };

/** Of one workload in one pass, so that a large one delays no other. Their events start the next pass. */
export const MAX_WRITES = 25;
/** No watch tells that a quota, a policy or the controller's role has changed. */
const RETRY_MS = 15_000;
/** After a restore of etcd, the cache may never reach the version of a write. */
const MAX_CACHE_WAIT_MS = 30_000;

export class ServiceWriter {
  readonly #ports: WriterPorts;
  /** The latest write in each namespace. */
  readonly #written = new Map<string, { version: bigint; atMs: number }>();
  readonly #refused = new Map<string, ServiceProblem & { atMs: number }>();

  constructor(ports: WriterPorts) {
    this.#ports = ports;
  }

  /** Whether the cache has all writes in the namespace. */
  isCached(namespace: string): boolean {
    const { own, nowMs } = this.#ports;
    const last = this.#written.get(namespace);
    if (last && !own.in(namespace).hasReached(last.version) && nowMs() - last.atMs < MAX_CACHE_WAIT_MS) return false;
    this.#written.delete(namespace);
    return true;
  }

  /** Returns the refusals of these writes, also earlier ones. Another `generation` of the workload is tried at once. */
  async send(writes: ServiceWrite[], generation: number | undefined, signal: AbortSignal): Promise<ServiceProblem[]> {
    const nowMs = this.#ports.nowMs();
    for (const [key, { atMs }] of this.#refused) if (nowMs - atMs >= RETRY_MS) this.#refused.delete(key);
    const keyOf = ({ act, service: { metadata } }: ServiceWrite): string =>
      `${act} ${metadata.namespace}/${metadata.name} ${generation}`;
    const due = writes.filter((write) => !this.#refused.has(keyOf(write))).slice(0, MAX_WRITES);
    const sent = due.map((write) =>
      this.#write(write, signal).catch((error: unknown) => {
        // The cache is behind, and its event starts another pass.
        if (isApiError(error, 'conflict') || (write.act !== 'create' && isApiError(error, 'notFound'))) return;
        // `unavailable` includes a webhook that is down.
        if (!isApiError(error, 'forbidden', 'invalid', 'badRequest', 'unavailable')) throw error;
        const message = `Cannot ${write.act} Service ${write.service.metadata.name}: ${error.message}`;
        this.#refused.set(keyOf(write), { reason: 'ServiceRefused', message, atMs: nowMs });
      }),
    );
    await Promise.allSettled(sent);
    await Promise.all(sent);
    return writes.flatMap((write) => this.#refused.get(keyOf(write)) ?? []);
  }

  async #write(write: ServiceWrite, signal: AbortSignal): Promise<void> {
    const { client, nowMs } = this.#ports;
    const { metadata } = write.service;
    const { namespace = '', uid, resourceVersion } = metadata;
    if (write.act === 'delete') return void (await client.delete(services, metadata, { uid, resourceVersion, signal }));
    const result =
      write.act === 'patch'
        ? await client.patch(services, metadata, mergePatch(metadata, write.body), { signal })
        : await client.create(services, write.service, { signal });
    const version = BigInt(result.metadata.resourceVersion ?? 0);
    if (version > (this.#written.get(namespace)?.version ?? 0n))
      this.#written.set(namespace, { version, atMs: nowMs() });
  }
}
