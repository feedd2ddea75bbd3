/** The product's activities, scan and leader task. Only the workflows' loop and the watches are replaced. */
import { BACKUP_INDEXES } from '../../../activities/backups/indexes.ts';
import { WORLD_STEPS } from '../../../activities/backups/worlds/steps.ts';
import { RESTIC_POD_INDEXES, ResticPods } from '../../../activities/restic/pods.ts';
import { runStep } from '../../../activities/step-runner.ts';
import type { WorldStep } from '../../../core/backups/worlds/plan.ts';
import { isNodeReady } from '../../../core/pods/predicates.ts';
import { REPOSITORY_LABEL } from '../../../core/restic/protocol.ts';
import { BACKUP_ON_STOP } from '../../../crds/api.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { ObjectStore, type StoreOptions } from '../../../kubernetes/store.ts';
import { idOf } from '../../../workers/backups/controller.ts';
import { createWorldRequests } from '../../../workers/backups/worlds/requests.ts';
import { reconcileStops, type StopPorts } from '../../../workers/backups/worlds/stops.ts';
import { apiError } from '../../support/fixtures/fake-api-server.ts';
import { FakeClient, isWrite, type Request } from '../../support/fixtures/fake-client.ts';
import type { Cluster } from './cluster.ts';
import { NAMESPACE } from './manifests.ts';

const START_TIMEOUT_MS = 60_000;
const INTERLEAVING_CHANCE = 0.15;
const SIGNAL = new AbortController().signal;
const ENDED = new Error('the process has ended');

export class Controller {
  isUp = true;
  losesNextResponse = false;
  /** Each has the events that its store has yet to get. */
  readonly caches: { name: string; isLagging: boolean; events: (() => void)[] }[] = [];
  readonly #cluster: Cluster;
  readonly #ports: StopPorts;
  readonly #scan: () => Promise<string[]> | string[];
  /** The activity that each workflow runs next. Temporal keeps it through a restart. */
  readonly #next = new Map<string, WorldStep | 'sync'>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const client = new FakeClient(cluster.api, (request, handle) => this.#send(request, handle));
    const nodes = this.#watch(types.nodes);
    const resticPods = this.#watch(types.pods, { indexes: RESTIC_POD_INDEXES }, REPOSITORY_LABEL);
    const servers = this.#watch(types.pods, {}, BACKUP_ON_STOP);
    const describeNode = (name: string) => ({
      node: [nodes.get({ name }) ?? []].flat().some(isNodeReady) ? 'Ready' : 'NotReady',
    });
    const pods = new ResticPods(client, { pods: resticPods, listResticPods: () => resticPods.list(), describeNode });
    this.#ports = {
      ...{ client, servers, isStandby: () => false, nowMs: () => cluster.nowMs, timeoutMs: START_TIMEOUT_MS },
      log: { warn() {} },
      recorder: { record() {} },
      backups: this.#watch(types.computeNodeBackups, { indexes: BACKUP_INDEXES }),
      repositories: this.#watch(types.computeBackupRepositories),
      stores: { nodes, persistentVolumeClaims: this.#watch(types.persistentVolumeClaims) },
      local: { uid: 'east', pods },
      image: { agentImage: 'holdfast', imagePullSecrets: [] },
    } as unknown as StopPorts;
    const [scan] = createWorldRequests(this.#ports, { resticPods, servers, hookRuns: new ObjectStore() }).scans;
    this.#scan = () => scan!.find();
  }

  catchUp() {
    for (const cache of this.caches) {
      cache.isLagging = false;
      for (const apply of cache.events.splice(0)) apply();
    }
  }

  /** The leader and the workflows run at the same time. */
  async run() {
    if (!this.isUp) return;
    const due = await this.#scan();
    for (const backup of this.#ports.backups.list())
      if (due.includes(idOf(backup))) this.#next.getOrInsert(backup.metadata.name, 'sync');
    const work = [
      reconcileStops(this.#ports, NAMESPACE, SIGNAL),
      ...this.#next.keys().map((name) => this.#advance(name)),
    ];
    for (const result of await Promise.allSettled(work))
      if (result.status === 'rejected' && result.reason !== ENDED && !isApiError(result.reason)) throw result.reason;
  }

  async #advance(name: string) {
    const key = { namespace: NAMESPACE, name };
    for (let left = 1 + this.#cluster.random.below(4); left > 0; left--) {
      const step = this.#next.get(name)!;
      const synced = await (step === 'sync'
        ? WORLD_STEPS.sync(this.#ports, key)
        : runStep(this.#ports, WORLD_STEPS, key, step));
      if (synced?.step === undefined) return void this.#next.delete(name);
      this.#next.set(name, synced.step);
      if (synced.step === step) return;
    }
  }

  /** The rest of the cluster acts between any two requests. */
  async #send<R>(request: Request, handle: () => R) {
    const cluster = this.#cluster;
    for (let turns = cluster.random.below(4); turns > 0; turns--) await Promise.resolve();
    if (cluster.random.chance(INTERLEAVING_CHANCE)) cluster.actOnce();
    if (!this.isUp) throw ENDED;
    const result = handle();
    const isLost = this.losesNextResponse && isWrite(request);
    if (isLost) this.losesNextResponse = false;
    cluster.afterStep();
    if (isLost) throw apiError('timeout');
    return result;
  }

  #watch<T extends KubernetesObject>(type: types.ResourceType<T>, options: StoreOptions<T> = {}, label?: string) {
    const store = new ObjectStore<T>(options);
    const cache = { name: label ?? type.plural, isLagging: false, events: [] as (() => void)[] };
    this.caches.push(cache);
    store.replace([], '0');
    // The product cannot tell a watch that lags from one without events, and its wait for a version then times out.
    store.isFresh = () => true;
    store.whenReached = async (version) => store.hasReached(version);
    this.#cluster.api.listeners.push((plural, event, object) => {
      if (plural !== type.plural) return;
      const isSelected = label === undefined || object.metadata.labels?.[label] !== undefined;
      const apply = () => {
        if (isSelected || store.get(object.metadata)) store.apply(isSelected ? event : 'DELETED', object as T);
      };
      if (cache.isLagging) cache.events.push(apply);
      else apply();
    });
    return store;
  }
}
