/** One watch and one claimant for each namespace that is served, and the sweep of their Leases. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Code, ConnectError } from '@connectrpc/connect';
import type { Logger } from 'pino';
import { formatErrorLine } from '../../core/errors.ts';
import { NAMESPACE_URI_PREFIX } from '../../core/installation/allocator.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { GAME_DEPLOYMENT } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { type Watch, WatchGroup } from '../../kubernetes/watch-group.ts';
import { podSimilarityKey } from '../../workers/trim.ts';
import { invalid, quote } from '../agones-protocol/refusals.ts';
import { Claimant } from '../client/claims/claimant.ts';
import { FREE_OR_CLAIMED, readHolders } from '../client/claims/holders.ts';
import { Intent, sweepIntents } from '../client/claims/intent.ts';
import type { Access } from './access.ts';
import type { AllocatorConfig } from './config.ts';

interface NamespacePorts {
  client: KubernetesClient;
  nowMs: () => number;
  log: Logger;
  onConflict(namespace: string): void;
}

export interface ServedNamespace {
  name: string;
  claimant: Claimant;
  store: ObjectStore<Pod>;
  watch: Watch;
  openIntent: (key: string | Record<string, string>) => Intent;
}

const SWEEP_MS = 60_000;

const isOfFleet = (pod: Pod): boolean => controllerOf(pod)?.kind === GAME_DEPLOYMENT.kind;

function refuseOutside(allowed: readonly string[]): ConnectError {
  const limit = allowed.join(', ') || `no namespace, because it has no URI of the form ${NAMESPACE_URI_PREFIX}NAME`;
  return new ConnectError(`namespace: your certificate is limited to ${limit}`, Code.PermissionDenied);
}

export class Namespaces {
  readonly #ports: NamespacePorts & Pick<AllocatorConfig, 'leaseNamespace'>;
  readonly #watches: WatchGroup;
  readonly #byName: Map<string, ServedNamespace>;
  readonly #stopped = new AbortController();
  readonly #sweeping: Promise<void>;

  constructor(
    ports: NamespacePorts,
    { namespaces, leaseNamespace }: Pick<AllocatorConfig, 'namespaces' | 'leaseNamespace'>,
  ) {
    this.#ports = { ...ports, leaseNamespace };
    this.#watches = new WatchGroup(ports.client);
    this.#byName = new Map(namespaces.map((name) => [name, this.#open(name)]));
    this.#sweeping = this.#sweepUntilStopped();
  }

  list(): ServedNamespace[] {
    return [...this.#byName.values()];
  }

  /**
   * A request may leave out the name if its caller may use only one. No error shows whether a namespace outside `access`
   * is served. @throws ConnectError
   */
  get(name: string, access: Access): ServedNamespace {
    const usable = access === 'all' ? [...this.#byName.keys()] : [...new Set(access)];
    if (name === '' && usable.length > 1) throw invalid('namespace', 'is required, because you may use several');
    const wanted = name || (usable[0] ?? '');
    if (access !== 'all' && !access.includes(wanted)) throw refuseOutside(access);
    const served = this.#byName.get(wanted);
    if (served !== undefined) return served;
    const problem = `namespace: ${quote(wanted)} is not served. An administrator can add it to allocator.namespaces`;
    throw new ConnectError(problem, Code.PermissionDenied);
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all([this.#watches.stop(), this.#sweeping]);
  }

  #open(namespace: string): ServedNamespace {
    const { client, nowMs, log, onConflict } = this.#ports;
    const store = new ObjectStore<Pod>({ similarityKey: podSimilarityKey });
    const watch = this.#watches.add(pods, store, {
      namespace,
      labelSelector: FREE_OR_CLAIMED,
      onWatchError: (error) => log.warn({ namespace, problem: formatErrorLine(error) }, 'cannot watch pods; retrying'),
    });
    const claimant = new Claimant({
      ...{ client, sleep, nowMs, random: Math.random },
      listPods: () => store.list().filter(isOfFleet),
      readHolders: async (id) => (await readHolders(client, namespace, id)).filter(isOfFleet),
      onConflict: () => onConflict(namespace),
    });
    return { name: namespace, claimant, store, watch, openIntent: (key) => new Intent(this.#ports, namespace, key) };
  }

  /** The waits are random, so that replicas seldom delete the same Leases. */
  async #sweepUntilStopped(): Promise<void> {
    const { signal } = this.#stopped;
    do {
      await sweepIntents(this.#ports, (name) => this.#byName.get(name)?.store, signal).catch((error: unknown) => {
        if (!signal.aborted) this.#ports.log.warn({ problem: formatErrorLine(error) }, 'cannot delete old Leases');
      });
    } while (await pause(SWEEP_MS * (0.5 + Math.random()), signal));
  }
}
