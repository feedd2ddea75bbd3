/** The leader's loops that write player labels, world locks and offers. */
import { planOffer } from '../../../core/claims/offer.ts';
import { preconditions } from '../../../core/pods/in-place/patches.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { isControlledBy } from '../../../core/util/ownership.ts';
import { planGameLock } from '../../../core/workload/plan/volume-wait.ts';
import type { Node, Pod } from '../../../crds/kubernetes.ts';
import { mergePatch, type PatchBody } from '../../../kubernetes/patches.ts';
import { pods as podType } from '../../../kubernetes/resource-types.ts';
import { PlayerPoller, type PollerPorts } from '../../../workers/players/poller.ts';
import { type Host, listCachedPods, type ModelPorts, retryLater } from './ports.ts';
import type { World } from './world.ts';

const { signal } = new AbortController();

export class Leader {
  onOffer = (_before: Pod, _after: Pod): void => {};
  #poller?: PlayerPoller;
  readonly #world: World;
  readonly #host: Host;
  readonly #ports: ModelPorts;

  constructor(world: World, host: Host, ports: ModelPorts) {
    [this.#world, this.#host, this.#ports] = [world, host, ports];
  }

  /** The next leader knows nothing of this one's queries. */
  stop(): void {
    this.#poller = undefined;
  }

  readonly playersOf = (pod: Pod): number | undefined => this.#poller?.records.playersOf(pod);

  /** Labels and offers lag. */
  async step(node: Node): Promise<void> {
    const { api, random } = this.#world;
    const { client } = this.#ports;
    this.#poller ??= new PlayerPoller(this.#ports as unknown as PollerPorts);
    for (const pod of listCachedPods(this.#world, this.#host))
      if (random.chance(playerStateOf(pod) === 'starting' ? 0.8 : 0.25))
        await this.#poller.reconcile(pod.metadata, signal).catch(retryLater);
    if (this.#world.draw.volume) await this.#lockWorlds(node);
    for (const pod of listCachedPods(this.#world, this.#host).filter(() => random.chance(0.7))) {
      const body = planOffer({ pod, workload: this.#host.workload, node, nowMs: api.nowMs }) as PatchBody | undefined;
      const before = api.objects.get(pod.metadata.name);
      if (body !== undefined) await client.patch(podType, pod.metadata, { kind: 'merge', body }).catch(retryLater);
      const after = api.objects.get(pod.metadata.name);
      if (after !== before) this.onOffer(before as Pod, after as Pod);
    }
  }

  /** The part of workers/servers/labels.ts that a renamed workload depends on. */
  async #lockWorlds(node: Node): Promise<void> {
    for (const pod of listCachedPods(this.#world, this.#host).filter(
      (each) => isActive(each) && this.#world.volumes.random.chance(0.7),
    )) {
      const metadata = planGameLock(pod, this.#host.workload, pod.spec.nodeName ? node : undefined);
      const isLocked = (['labels', 'annotations'] as const).every((part) =>
        Object.entries(metadata[part]).every(([key, value]) => (pod.metadata[part]?.[key] ?? null) === value),
      );
      if (isLocked || !isControlledBy(pod, this.#host.workload.metadata)) continue;
      await this.#ports.client
        .patch(podType, pod.metadata, mergePatch(preconditions(pod), { metadata }))
        .catch(retryLater);
    }
  }
}
