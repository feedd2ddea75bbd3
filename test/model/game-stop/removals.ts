/** Evictions and deletions: the admission server's review, and the requests that the leader finishes. */
import { hasEvictionsReviewed } from '../../../core/pods/protected.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { createClocks } from '../../../kubernetes/clocks.ts';
import { pods as podType } from '../../../kubernetes/resource-types.ts';
import type { PodRemovalPorts } from '../../../workers/admission/judge-stop.ts';
import { type AdmissionResponse, ALLOWED } from '../../../workers/admission/plugin.ts';
import { createPodRemovalPlugin } from '../../../workers/admission/pod-removal.ts';
import { performDuty } from '../../../workers/servers/loop.ts';
import { finishRemovals, type RemovalPorts } from '../../../workers/servers/removal.ts';
import { type Host, listCachedPods, type ModelPorts, retryLater } from './ports.ts';
import { callWebhook, isDeletionReviewed, UNANSWERED } from './webhooks.ts';
import type { World } from './world.ts';

const { signal } = new AbortController();

export class Removals {
  /** Runs between the admission of an eviction and the deletion. */
  onAdmitted = (_name: string): void => {};
  readonly #world: World;
  readonly #host: Host;
  readonly #ports: ModelPorts;

  constructor(world: World, host: Host, ports: ModelPorts) {
    [this.#world, this.#host, this.#ports] = [world, host, ports];
  }

  /** With a user, it is a deletion. Each request gets a new admission server. */
  async evict(pod: Pod, user?: string): Promise<AdmissionResponse> {
    const { draw, api, isAdmissionDown } = this.#world;
    const { name } = pod.metadata;
    const read = () => api.objects.get(name) as Pod;
    // A pod without a node is no part of the drain.
    const drain = pod.spec.nodeName && draw.removal === 'drain' ? this.#world.drain : {};
    drain.askedAtMs ??= api.nowMs;
    const isReviewed = user ? isDeletionReviewed(read()) : hasEvictionsReviewed(this.#host.workload);
    const judged = read();
    this.#host.acts.begin('eviction');
    this.#host.acts.isUnreviewed = !isReviewed;
    const review = createPodRemovalPlugin(this.#reviewPorts as PodRemovalPorts);
    const response = !isReviewed ? ALLOWED : isAdmissionDown ? UNANSWERED : await callWebhook(review, pod, user);
    this.#world.log(`${user ? 'delete' : 'evict'} ${name}: ${JSON.stringify(response)}`);
    if (response.allowed || (!response.isError && !isAdmissionDown)) drain.checkedAtMs ??= api.nowMs;
    if (!response.allowed) return response;
    this.onAdmitted(name);
    // The API server admits a deletion again if the pod has changed meanwhile.
    if (user && read().metadata.resourceVersion !== judged.metadata.resourceVersion)
      return await this.evict(read(), user);
    if (response.warning) this.#host.acts.warnings.push(response.warning);
    // No webhook sees the deletion of an annotated pod. The leader warns about it afterwards.
    if (!isReviewed) this.#host.acts.warnings.push('PlayersCutOff');
    api.server.delete(podType, pod.metadata);
    this.#host.acts.begin(undefined);
    return response;
  }

  get #reviewPorts(): object {
    const { maxDrainSeconds } = this.#world.draw;
    const settings = { resultValidMs: 60_000, maxDrainMs: maxDrainSeconds && maxDrainSeconds * 1000 };
    return { ...this.#ports, ...settings, clocks: createClocks(this.#ports.nowMs) };
  }

  /** Somebody may claim the pod between the leader's review and its deletion. */
  async finish(): Promise<void> {
    const { client } = this.#host.connection;
    const remove: typeof client.delete = (type, ref, options) => {
      if (type.kind === 'Pod') this.onAdmitted(ref.name);
      return client.delete(type, ref, options);
    };
    const others = (['get', 'list', 'create', 'patch'] as const).map((verb) => [verb, client[verb].bind(client)]);
    const ports = { ...this.#reviewPorts, client: { ...Object.fromEntries(others), delete: remove } };
    const duty = finishRemovals(ports as RemovalPorts);
    for (const { metadata } of listCachedPods(this.#world, this.#host)) {
      if (this.#world.draw.removal === 'drain' || this.#world.sdkRandom.chance(0.5)) continue;
      this.#host.acts.begin('eviction');
      await performDuty({ ...ports, isStandby: () => false } as never, duty, metadata, signal).catch(retryLater);
    }
    this.#host.acts.begin(undefined);
  }
}
