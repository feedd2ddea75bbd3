/** The leader keeps the servers' names and the guards' selectors in the webhooks. See core/protection/reach.ts. */

import type { Ports } from '../../activities/ports.ts';
import { listCachedWorkloads } from '../../activities/workload/kinds.ts';
import { isClaimed } from '../../core/claims/claim.ts';
import { hasEvictionsReviewed } from '../../core/pods/protected.ts';
import { exactly, podNamesOf, toRegExp } from '../../core/protection/pod-names.ts';
import {
  EVERY_POD,
  encodeSelector,
  findExpression,
  type Lists,
  planWebhooks,
  REACH_CONDITION,
  type Reach,
  readLists,
  UNLABELED_DELETION_WEBHOOK,
} from '../../core/protection/reach.ts';
import { EVICTION_WEBHOOK } from '../../crds/api.ts';
import type { KubernetesObject, Pod, Webhook } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { strategicPatch } from '../../kubernetes/patches.ts';
import { webhookConfigurations } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { CONFIGURATION } from '../admission/certificate.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import type { FeaturePorts } from '../feature.ts';
import { listServers, type ServerPorts } from '../players/servers.ts';
import { type Queue, startLoop } from '../reconcile-loop.ts';
import { tieToNamespace } from './owner.ts';

/** The controller may not watch the configuration. */
const POLL_MS = 2_000;
/** Each write makes every API server compile the expressions, so workloads that are created together share one. */
const DELAY_MS = 200;

type ReachPorts = Pick<Ports, 'client' | 'log'> &
  Required<ServerPorts> &
  Pick<FeaturePorts, 'namespaces'> & { ownNamespace: string };

export class WebhookReach {
  readonly #ports: ReachPorts;
  /** The names of the pods of each guard's Deployments and StatefulSets, by its UID. */
  readonly #guarded = new Map<string | undefined, string[]>();
  /** The namespaces with servers that the leader has failed to add. */
  #unlisted = new Set<string | undefined>();
  #queue?: Queue;

  constructor(ports: ReachPorts) {
    this.#ports = ports;
  }

  isListed = (namespace: string | undefined): boolean => !this.#unlisted.has(namespace);

  noteGuardedNames = ({ metadata }: PlayerGuard, names: string[]): void => {
    if (this.#guarded.get(metadata.uid)?.join() !== names.join()) this.#queue?.addAfter(CONFIGURATION, DELAY_MS);
    this.#guarded.set(metadata.uid, names);
  };

  /** Returns the function that ends the leader's term. */
  lead(): () => void {
    this.#guarded.clear();
    return startLoop({
      log: this.#ports.log,
      failureMessage: 'failed to write the names of servers into the webhooks; retrying',
      isUrgent: true,
      resyncMs: POLL_MS,
      list: () => [CONFIGURATION],
      watch: (queue) => {
        this.#queue = queue;
        return this.#stores.map((store) =>
          store.onChange((change) => {
            if (change.kind === 'deleted') this.#guarded.delete(change.object.metadata.uid);
            if (hasChanged(change, ({ metadata }) => metadata.generation)) queue.addAfter(CONFIGURATION, DELAY_MS);
          }),
        );
      },
      reconcile: (_, signal) => this.#sync(signal),
    });
  }

  get #stores(): StoreReader<KubernetesObject>[] {
    const { stores, guardStores } = this.#ports;
    return [stores.gameDeployments, stores.gameStatefulSets, guardStores.guards];
  }

  async #sync(signal: AbortSignal): Promise<void> {
    const { client } = this.#ports;
    const configuration = await findObject(client, webhookConfigurations, CONFIGURATION, { signal });
    const find = (name: string): Webhook | undefined => configuration?.webhooks?.find((each) => each.name === name);
    if (configuration === undefined || find(EVICTION_WEBHOOK) === undefined) return;
    const stored = { names: readLists(find(EVICTION_WEBHOOK)), selectors: readLists(find(UNLABELED_DELETION_WEBHOOK)) };
    // Existing lists can still grow.
    if (stored.names === undefined && !this.#stores.every((store) => store.isFresh())) return;
    stored.names ??= new Map(this.#ports.namespaces?.map((namespace) => [namespace, [EVERY_POD.names]]));
    const reach = this.#readReach(stored);
    const webhooks = planWebhooks(reach).flatMap(({ name, rules, expression }) => {
      const webhook = find(name);
      if (webhook === undefined || (webhook.rules && findExpression(webhook) === expression)) return [];
      return { name, ...(!webhook.rules && { rules }), matchConditions: [{ name: REACH_CONDITION, expression }] };
    });
    // Not an apply, which would own the whole webhook, and so keep Helm from removing it.
    const patch = strategicPatch(configuration.metadata, { webhooks });
    try {
      if (webhooks.length > 0) await client.patch(webhookConfigurations, CONFIGURATION, patch, { signal });
      this.#unlisted.clear();
    } catch (error) {
      const lacks = ([namespace, names]: [string, string[]]): boolean =>
        !new Set(names).isSubsetOf(new Set(stored.names?.get(namespace)));
      if (!isApiError(error, 'conflict')) this.#unlisted = new Set(new Map([...reach.names].filter(lacks)).keys());
      throw error;
    }
    await tieToNamespace(this.#ports, webhookConfigurations, configuration, signal);
  }

  #readReach(stored: Partial<Reach>): Reach {
    const { stores, guardStores } = this.#ports;
    const reach: Reach = { names: new Map(), selectors: new Map() };
    const add = (lists: Lists, namespace = '', entries: string[] = []): void => {
      if (entries.length > 0) lists.getOrInsert(namespace, []).push(...entries);
    };
    // An adopted pod can have any name.
    const addNames = (namespace: string | undefined, names: string[], pods: readonly Pod[]): void => {
      const expected = toRegExp(names);
      const others = pods.flatMap(({ metadata: { name } }) => (expected.test(name) ? [] : exactly(name)));
      add(reach.names, namespace, [...names, ...others]);
    };
    for (const workload of listCachedWorkloads(stores)) {
      const [{ kind, metadata }, servers] = [workload, listServers(this.#ports, workload)];
      // A claim outlasts `spec.fleet`.
      if (hasEvictionsReviewed(workload) || servers.some(isClaimed))
        addNames(metadata.namespace, [podNamesOf(kind, metadata)], servers);
    }
    for (const [namespace, guards] of Map.groupBy(guardStores.guards.list(), ({ metadata }) => metadata.namespace)) {
      const names = guards.flatMap(({ metadata }) => this.#guarded.get(metadata.uid) ?? []);
      // The empty name keeps the namespace listed for a guard whose workload is yet to come.
      addNames(namespace, ['', ...names], guardStores.pods.in(namespace).list());
      const selectors = guards.flatMap(({ spec }) => [spec, ...(spec.dependencies ?? [])].map((each) => each.selector));
      add(reach.selectors, namespace, selectors.map(encodeSelector));
    }
    for (const key of ['names', 'selectors'] as const)
      for (const [namespace, entries] of stored[key] ?? [])
        if (!this.#knows(namespace)) add(reach[key], namespace, entries);
    return reach;
  }

  /** Only then does a server that the caches lack not exist. */
  #knows(namespace: string): boolean {
    const guards = this.#ports.guardStores.guards.in(namespace).list();
    const isFresh = this.#stores.every((store) => store.in(namespace).isFresh());
    return isFresh && guards.every(({ metadata }) => this.#guarded.has(metadata.uid));
  }
}
