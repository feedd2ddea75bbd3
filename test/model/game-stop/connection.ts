/** What lies between the controller and the API server: a client that loses writes, and caches that lag. */
import { controllerIndex, podIndexes } from '../../../activities/ports.ts';
import { COPIES_CONDITION } from '../../../core/pods/in-place/delivery.ts';
import { conditionOf } from '../../../core/pods/predicates.ts';
import { REVISION_LABEL } from '../../../core/well-known-keys.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { hookRuns, pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { ObjectStore, type StoreOptions } from '../../../kubernetes/store.ts';
import { WatchHealth } from '../../../kubernetes/watch-health.ts';
import { trimPod } from '../../../workers/trim.ts';
import { apiError } from '../../support/fixtures/fake-api-server.ts';
import { FakeClient, isWrite, type Request } from '../../support/fixtures/fake-client.ts';
import type { World } from './world.ts';

export const LOST = apiError('timeout', 'the request was lost');

/** Longer than the controller waits for a cache. */
const MAX_LAG_MS = 16_000;

type Cache<T extends KubernetesObject> = Pick<StoreOptions<T>, 'indexes'> & { trim?: (object: T) => T | undefined };

/** As in workers/caches.ts, it has little or nothing of other controllers' pods. */
export const WORKLOAD_PODS = {
  indexes: podIndexes.indexes,
  trim: (pod: Pod) => (pod.metadata.labels?.[REVISION_LABEL] === undefined ? undefined : trimPod(pod)),
};

/** Each watch lags by itself, and keeps the order of its events. */
export class Watch<T extends KubernetesObject> {
  readonly store: ObjectStore<T>;
  /** Of the last event, whether or not it has arrived. */
  latestVersion = 0;
  readonly #world: World;
  readonly #backlog: { atMs: number; deliver(): void }[] = [];
  #lagMs?: number;

  constructor(world: World, type: ResourceType<T>, { indexes = controllerIndex, trim }: Cache<T> = {}) {
    const { api } = world;
    this.#world = world;
    this.store = new ObjectStore<T>({ indexes, health: new WatchHealth(() => api.nowMs) });
    this.store.replace([], '0');
    this.store.health.markConnected();
    // First, because another listener removes a pod as soon as it is terminating.
    api.server.listeners.unshift((plural, event, object) => {
      if (plural !== type.plural) return;
      const cached = trim ? trim(object as T) : (object as T);
      if (cached === undefined) return;
      this.latestVersion = api.server.version;
      this.#backlog.push({ atMs: api.nowMs, deliver: () => this.store.apply(event, cached) });
      this.advance();
    });
  }

  /** The server answers each probe, so only a version that the controller waits for reveals a lag. */
  advance(): void {
    const { api, random, faults } = this.#world;
    this.store.health.recordContact();
    const isLagging = this.#backlog.length > 0 && !faults.has('controllerOutage') && this.#world.has('laggingCache');
    this.#lagMs = isLagging ? (this.#lagMs ?? random.below(random.below(MAX_LAG_MS) + 1)) : undefined;
    while (this.#backlog[0] && this.#backlog[0].atMs + (this.#lagMs ?? 0) <= api.nowMs)
      this.#backlog.shift()!.deliver();
  }
}

export class Connection {
  readonly client: FakeClient;
  readonly requests: Request[] = [];
  readonly pods: Watch<Pod>;
  readonly hookRuns: Watch<HookRun>;
  readonly #world: World;
  #isInWave = false;
  #hasLostLast = false;
  #hasCrashed = false;

  constructor(world: World, podCache?: Cache<Pod>) {
    this.#world = world;
    this.client = new FakeClient(world.api.server, async (request, handle) => this.#send(request, handle));
    this.pods = new Watch(world, pods, podCache);
    this.hookRuns = new Watch(world, hookRuns);
  }

  advance(): void {
    this.pods.advance();
    this.hookRuns.advance();
  }

  setInWave(isInWave: boolean): void {
    this.#isInWave = isInWave;
    this.#hasCrashed = false;
  }

  /** A controller that dies between the writes of a delivery sends no more of its wave. */
  #crashes({ name = '' }: Request): boolean {
    const { api, draw, sdkRandom } = this.#world;
    const pod = api.pods.find(({ metadata }) => name.startsWith(metadata.name));
    if (!this.#hasCrashed && draw.crashes && this.#isInWave && pod && conditionOf(pod, COPIES_CONDITION)) {
      this.#hasCrashed = sdkRandom.chance(0.25);
      if (this.#hasCrashed) this.#world.log(`the controller dies before its request for ${name}`);
    }
    return this.#hasCrashed;
  }

  /** The read that would tell what has become of a lost write may be lost too. */
  #send<R>(request: Request, handle: () => R): R {
    const world = this.#world;
    this.requests.push(request);
    if (this.#crashes(request)) throw LOST;
    const chance = isWrite(request) ? 0.25 : this.#hasLostLast ? 0.5 : 0;
    this.#hasLostLast = chance > 0 && world.has('lostWrites') && world.random.chance(chance);
    world.lostRead = this.#hasLostLast && !isWrite(request) ? request.plural : undefined;
    if (!this.#hasLostLast) return handle();
    const isHandled = isWrite(request) && world.random.chance(0.5);
    world.log(`${isHandled ? 'the answer to' : 'the request'} ${request.verb} ${request.name} is lost`);
    if (isHandled) handle();
    throw LOST;
  }
}
