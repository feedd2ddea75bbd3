/** The product's loops and its admission plugin, wired to the world. The loops run on the test's clock, with their own timers and triggers. */

import { EventEmitter, on } from 'node:events';
import type { QueryPlayers } from '../../../../activities/players/types.ts';
import { isRemovalRun } from '../../../../core/admission/removal-run.ts';
import { isTerminal } from '../../../../core/hooks/phases.ts';
import { POD_UID_LABEL } from '../../../../core/well-known-keys.ts';
import { GUARD_LABEL } from '../../../../crds/api.ts';
import type { GameWorkload } from '../../../../crds/game-workload.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { KubernetesObject, Pod } from '../../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import { createClocks } from '../../../../kubernetes/clocks.ts';
import type { EventNote } from '../../../../kubernetes/event-format.ts';
import {
  deployments,
  hookTemplates,
  nodes,
  playerGuards,
  pods,
  type ResourceType,
  replicaSets,
  statefulSets,
} from '../../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../../kubernetes/store.ts';
import { WatchHealth } from '../../../../kubernetes/watch-health.ts';
import type { PodRemovalPorts } from '../../../../workers/admission/judge-stop.ts';
import type { AdmissionResponse } from '../../../../workers/admission/plugin.ts';
import { createPodRemovalPlugin } from '../../../../workers/admission/pod-removal.ts';
import { runGuards } from '../../../../workers/guards/task.ts';
import { PlayerPoller, type PollerPorts } from '../../../../workers/players/poller.ts';
import { GUARDED_POD_INDEXES } from '../../../../workers/players/servers.ts';
import { WebhookReach } from '../../../../workers/protection/reach.ts';
import { announceStops } from '../../../../workers/servers/countdown.ts';
import { keepLabels } from '../../../../workers/servers/labels.ts';
import { watchServers } from '../../../../workers/servers/loop.ts';
import { finishRemovals, type RemovalPorts } from '../../../../workers/servers/removal.ts';
import type { Request } from '../../../support/fixtures/fake-client.ts';
import { Connection, Watch } from '../connection.ts';
import { advanceRun } from '../hooks.ts';
import { callWebhook } from '../webhooks.ts';
import type { Server, World } from '../world.ts';
import { Webhooks } from './webhooks.ts';

const WITH_PLAYERS = { spec: { players: {} } } as GameWorkload;

function anEmptyStore(): ObjectStore<Pod> {
  const store = new ObjectStore<Pod>({ indexes: GUARDED_POD_INDEXES, health: new WatchHealth(() => 0) });
  store.replace([], '0');
  store.health.markConnected();
  store.health.recordContact();
  return store;
}

export class Holdfast {
  onRequest = (_request: Request): void => {};
  onQuery = (_pod: Pod): void => {};
  onEvent = (_event: EventNote): void => {};
  onFailure = (_message: string): void => {};
  /** False while a NetworkPolicy keeps out the admission server alone. */
  reachesGames = true;
  /** The last answer of each pod to the admission server, and to the leader's own review. The two can overlap. */
  readonly lastChecks = { review: new Map<string | undefined, Server['lastCheck']>(), leader: new Map() };
  readonly webhooks = new Webhooks();
  readonly #world: World;
  readonly #connection: Connection;
  readonly #guards;
  /** Behind the watches of the guards' namespace, by resource. */
  readonly #watched: Map<string, Watch<KubernetesObject>>;
  readonly #openWatches = new Set<() => void>();
  readonly #ports;
  #stops: (() => void)[] = [];
  #poller?: PlayerPoller;

  constructor(world: World) {
    const { api, draw } = world;
    this.#world = world;
    this.#connection = new Connection(world);
    this.#guards = new Watch(world, playerGuards);
    const types: ResourceType[] = [pods, replicaSets, deployments, statefulSets];
    this.#watched = new Map(types.map((type) => [type.plural, new Watch(world, type)]));
    const { client, hookRuns } = this.#connection;
    const { send } = client;
    client.send = (request, handle) => {
      this.onRequest(request);
      return send(request, handle);
    };
    const create = client.create.bind(client);
    // The admission server's own eviction has passed its review, and its pod has left the budget.
    client.create = async (type, object, options) => {
      const { deleteOptions } = object as { deleteOptions?: { preconditions: object; gracePeriodSeconds: number } };
      if (deleteOptions === undefined) return await create(type, object, options);
      await client.delete(pods, object.metadata, { ...deleteOptions, ...deleteOptions.preconditions });
      return object;
    };
    const labeled = anEmptyStore();
    this.#connection.pods.store.onChange(({ kind, object }) => {
      if (kind !== 'deleted' && object.metadata.labels?.[GUARD_LABEL]) labeled.apply('MODIFIED', object);
      else if (labeled.get(object.metadata)) labeled.apply('DELETED', object);
    });
    this.#ports = {
      client: Object.assign(client, { watch: this.#watch.bind(this) }),
      stores: {
        pods: anEmptyStore(),
        gameDeployments: anEmptyStore(),
        gameStatefulSets: anEmptyStore(),
        persistentVolumeClaims: anEmptyStore(),
        hookRuns: hookRuns.store,
        nodes: api.server.fill(nodes, new ObjectStore()),
        hookTemplates: api.server.fill(hookTemplates, new ObjectStore()),
      },
      guards: this.#guards.store,
      guardStores: { guards: this.#guards.store, pods: labeled },
      log: { warn: (fields: object, message: string) => this.onFailure(`${message}: ${JSON.stringify(fields)}`) },
      recorder: { record: (event: EventNote) => this.onEvent(event) },
      get storeRecord() {
        return world.records?.store;
      },
      nowMs: () => api.nowMs,
      maxDrainMs: draw.maxDrainSeconds && draw.maxDrainSeconds * 1000,
      queryPlayers: this.#ask(false, this.lastChecks.leader),
      players: { query: this.#ask(false) },
    };
  }

  async step(): Promise<void> {
    const world = this.#world;
    const { api } = world;
    for (const each of [this.#connection, this.#guards, ...this.#watched.values()]) each.advance();
    for (const keepAlive of this.#openWatches) keepAlive();
    const isDown = world.has('controllerOutage');
    if (isDown) this.stop();
    else if (this.#stops.length === 0) this.#lead();
    const { stores, guardStores } = this.#ports;
    const playersOf = (pod: Pod) => this.#poller?.records.playersOf(pod);
    world.records?.step(isDown ? undefined : { stores: stores as never, guardStores, playersOf });
    for (const { metadata } of api.list<HookRun>('HookRun')) {
      const run = api.objects.get(metadata.name) as HookRun | undefined;
      const pod = api.pods.find((each) => each.metadata.uid === metadata.labels?.[POD_UID_LABEL]);
      if (pod === undefined) api.objects.delete(metadata.name);
      else if (run && isRemovalRun(run) && !isDown && !isTerminal(run.status?.phase))
        await advanceRun(world, run, pod, WITH_PLAYERS, this.#ports);
    }
  }

  stop(): void {
    for (const stop of this.#stops.splice(0)) stop();
  }

  /** Each request gets a new admission server, with the chart's defaults. */
  async review(pod: Pod, username: string | undefined): Promise<AdmissionResponse> {
    const clocks = createClocks(this.#ports.nowMs);
    this.lastChecks.review.clear();
    const queryPlayers = this.#ask(false, this.lastChecks.review);
    const settings = { clocks, resultValidMs: 60_000, stores: undefined, queryPlayers };
    const closed = !this.reachesGames && { queryPlayers: async () => ({ problem: 'the connection is refused' }) };
    const plugin = createPodRemovalPlugin({ ...this.#ports, ...settings, ...closed } as unknown as PodRemovalPorts);
    const response = await callWebhook(plugin, pod, username);
    for (const each of this.#world.api.pods)
      this.#world.serverOf(each).lastCheck = this.lastChecks.review.get(each.metadata.uid);
    return response;
  }

  #lead(): void {
    const poller = new PlayerPoller({ ...this.#ports, queryPlayers: this.#ask(true) } as unknown as PollerPorts);
    this.#poller = poller;
    const reach = new WebhookReach({ ...this.#ports, client: this.webhooks.client, ownNamespace: 'holdfast' } as never);
    const ports = {
      ...this.#ports,
      onPodNames: reach.noteGuardedNames,
      players: poller.records,
      isStandby: () => false,
      checkPaths: () => ({ isEnforced: true }),
    };
    const review = { clocks: createClocks(ports.nowMs), resultValidMs: 60_000, maxDrainMs: undefined };
    const duties = [
      finishRemovals({ ...ports, ...review } as unknown as RemovalPorts),
      announceStops(ports as never),
      keepLabels({ ...ports, ...review, hasBudget: () => true } as never),
    ];
    this.#stops = [
      watchServers(ports as never, duties),
      poller.lead(),
      reach.lead(),
      runGuards(ports as unknown as Parameters<typeof runGuards>[0]),
    ];
  }

  /** A poll can overlap a review, and is no part of its last check. A cache may still have a pod that is gone. */
  #ask(isPoll: boolean, answers?: Holdfast['lastChecks']['review']): QueryPlayers {
    return (query) => {
      const pod = this.#world.api.objects.get(query.host) as Pod | undefined;
      if (pod === undefined || pod.metadata.uid !== query.pod?.uid)
        return Promise.resolve({ problem: 'no reply', isTimeout: true });
      const server = this.#world.serverOf(pod);
      const { lastCheck } = server;
      const answer = this.#world.queryPlayers(query);
      answers?.set(pod.metadata.uid, server.lastCheck);
      this.onQuery(pod);
      if (isPoll) server.lastCheck = lastCheck;
      return answer;
    };
  }

  /** A watch-list. */
  async *#watch(type: ResourceType, options: Parameters<KubernetesClient['watch']>[1]) {
    const { store } = this.#watched.get(type.plural)!;
    const emitter = new EventEmitter();
    const changes = on(emitter, 'change', { signal: options.signal });
    const unsubscribe = store.onChange(({ kind, object }) => {
      emitter.emit('change', { type: kind === 'deleted' ? 'DELETED' : 'MODIFIED', object });
    });
    this.#openWatches.add(options.onBytes!);
    try {
      const initial = store.list();
      yield* initial.map((object) => ({ type: 'ADDED', object }));
      yield { type: 'BOOKMARK', resourceVersion: String(store.highestResourceVersion), initialEnd: true };
      for await (const [event] of changes) yield event as object;
    } finally {
      unsubscribe();
      this.#openWatches.delete(options.onBytes!);
    }
  }
}
