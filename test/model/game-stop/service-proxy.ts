/** The EndpointSlice of the Service `lobby`, Holdfast's cache of it, and the kube-proxy that follows it. */
import { Endpoints, type ReadyPods, SLICE_INDEXES, trimSlice } from '../../../activities/workload/endpoints.ts';
import { conditionOf } from '../../../core/pods/predicates.ts';
import type { Node, Pod } from '../../../crds/kubernetes.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import type { StoreReader } from '../../../kubernetes/store-reader.ts';
import type { Random } from '../random.ts';
import type { World } from './world.ts';

/** A second of rest between two slow syncs. On a busy node, 1.57 s were measured. */
const PROXY_LAG_MS = 2_000;
const GKE_PROXY_LAG_MS = 11_000;
const MAX_LATE_TICKS = 4;

export class ServiceProxy {
  endpoints!: Endpoints;
  readonly #world: World;
  readonly #random: Random;
  #slices!: ObjectStore<ReadyPods>;
  #listed: (string | undefined)[] = [];
  readonly #leftAtMs = new Map<string | undefined, number>();
  #version = 0;
  #lateTicks = 0;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
    this.#startCache();
  }

  /** What Holdfast can see of the platform. */
  get nodes(): Node[] {
    const kubeletVersion = this.#world.draw.platform === 'gke' ? 'v1.34.1-gke.1' : 'v1.34.1';
    return [{ metadata: { name: 'client' }, status: { nodeInfo: { kubeletVersion } } }];
  }

  routesTo({ metadata: { uid } }: Pod, inMs = 0): boolean {
    const { api, draw } = this.#world;
    const lagMs = draw.platform === 'gke' ? GKE_PROXY_LAG_MS : PROXY_LAG_MS;
    return this.#listed.includes(uid) || api.nowMs + inMs < (this.#leftAtMs.get(uid) ?? 0) + lagMs;
  }

  /** Call on each tick. A controller that has crashed has forgotten when the pods left. */
  sync(): void {
    const { api, draw, faults } = this.#world;
    const isLate = draw.lateSlices && this.#lateTicks < MAX_LATE_TICKS && this.#random.chance(0.7);
    this.#lateTicks = isLate ? this.#lateTicks + 1 : 0;
    if (!isLate) {
      const ready = api.pods.filter((pod) => conditionOf(pod, 'Ready')?.status === 'True');
      const listed = ready.map(({ metadata }) => metadata.uid);
      for (const uid of this.#listed) if (!listed.includes(uid)) this.#leftAtMs.set(uid, api.nowMs);
      this.#listed = listed;
      this.#slices.apply('MODIFIED', this.#buildSlice());
    }
    if (faults.has('controllerOutage') || this.#random.chance(0.1)) this.#startCache();
  }

  #buildSlice(): ReadyPods {
    const labels = { 'kubernetes.io/service-name': 'lobby' };
    const metadata = {
      namespace: 'default',
      name: 'slice',
      uid: 'slice',
      labels,
      resourceVersion: `${++this.#version}`,
    };
    return trimSlice({ metadata, endpoints: this.#listed.map((uid) => ({ targetRef: { name: '', uid } })) });
  }

  #startCache(): void {
    const { api } = this.#world;
    const store = new ObjectStore<ReadyPods>({ indexes: SLICE_INDEXES });
    const pods = { in: () => ({ getByUid: () => true }) } as unknown as StoreReader<Pod>;
    this.#slices = Object.assign(store, { isFresh: () => true });
    this.endpoints = new Endpoints(store, pods, () => api.nowMs);
    store.replace([this.#buildSlice()], `${this.#version}`);
  }
}
