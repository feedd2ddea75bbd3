/** The leader's loop that publishes the addresses of pods, and offers those of fleets. It needs no Temporal. */

import { listControlled, NODE_INDEX, type Ports } from '../../activities/ports.ts';
import { getCachedController } from '../../activities/workload/kinds.ts';
import { isOpen, stateOf } from '../../core/claims/claim.ts';
import { offersPods, planOffer } from '../../core/claims/offer.ts';
import { closesAtMs, isUpdateTakingOver, needsRoom } from '../../core/claims/places.ts';
import { findShare } from '../../core/claims/share.ts';
import { findAbortedRevision, isBecomingFleet } from '../../core/claims/spent.ts';
import { findUnusedShare } from '../../core/claims/tally.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { usesService } from '../../core/pods/address.ts';
import { isActive, isReady, revisionOf } from '../../core/pods/predicates.ts';
import { templateOf } from '../../core/revisions/revisions.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Service } from '../../crds/gateway.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import { pods as podType } from '../../kubernetes/resource-types.ts';
import type { StoreChange, StoreReader } from '../../kubernetes/store-reader.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import { type Key, startLoop } from '../reconcile-loop.ts';
import { findServiceOf } from '../services/cache.ts';

const MAX_CONCURRENT_PATCHES = 16;
const RECHECK_MS = 250;

/**
 * The fields that can withdraw an offer, make a pod outdated, or change its share or what autoscalers are told. The pods that wait for an
 * offer are checked again anyway.
 */
function offerProjection(workload: GameWorkload): string {
  const { currentRevision, updateRevision, previousRevisions, updateStrategy } = workload.status ?? {};
  const rollout = offersPods(workload) && [
    currentRevision,
    updateRevision,
    previousRevisions,
    updateStrategy?.partition,
    findShare(workload),
    isUpdateTakingOver(workload),
    needsRoom(workload) && workload.status?.fleet?.claimed,
    isBecomingFleet(workload),
  ];
  return JSON.stringify([workload.metadata.generation, rollout, findAbortedRevision(workload)]);
}

type OfferPorts = Pick<Ports, 'client' | 'stores' | 'log' | 'nowMs'> & {
  services: StoreReader<Service>;
  evictionWaits(pod: Pod): boolean;
};

/** Returns the function that stops it. */
export function offerPods(ports: OfferPorts): () => void {
  const { pods, nodes, gameDeployments, gameStatefulSets, controllerRevisions } = ports.stores;
  const offers = new Offers(ports);
  const keysOf = (list: readonly Pod[]): Key[] => list.filter((pod) => offers.plan(pod)).map((pod) => pod.metadata);
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to label or annotate pods; retrying',
    concurrency: MAX_CONCURRENT_PATCHES,
    isUrgent: true,
    resyncMs: RECHECK_MS,
    list: () => keysOf(offers.takeWaiting()),
    // Most events need no patch, and never reach the queue.
    watch: ({ add, interrupt }) => [
      pods.onChange(({ kind, object }) => {
        if (kind !== 'deleted' && offers.plan(object)) interrupt(object.metadata);
      }),
      nodes.onChange(({ object }) => keysOf(pods.byClusterIndex(NODE_INDEX, object.metadata.name)).forEach(add)),
      ports.services.onChange(({ object }) => keysOf([pods.get(object.metadata) ?? []].flat()).forEach(add)),
      controllerRevisions.onChange((change) => {
        const workload = getCachedController(ports.stores, change.object);
        if (offersPods(workload) && hasChanged(change, (revision) => findUnusedShare(revision) ?? ''))
          keysOf(listControlled(pods, workload)).forEach(add);
      }),
      ...[gameDeployments, gameStatefulSets].map((workloads) =>
        workloads.onChange((change: StoreChange<GameWorkload>) => {
          if (hasChanged(change, offerProjection)) keysOf(listControlled(pods, change.object)).forEach(add);
        }),
      ),
    ],
    reconcile: (key, signal) => offers.patch(key, signal),
  });
}

class Offers {
  readonly #ports: OfferPorts;
  /** A store keeps an object until its pod changes, and another patch of it would only conflict. */
  readonly #patched = new WeakSet<Pod>();
  /** The versions of pods whose patch was refused. The next version tries the autoscalers' annotations once more. */
  readonly #refused = new WeakSet<Pod>();
  #hasWarned = false;
  /**
   * When to check a pod without an event, by UID: at first all, and then those that time alone can change. `minReadySeconds`
   * delays an offer, and `claimSeconds` closes a shared pod.
   */
  readonly #due: Map<string | undefined, { namespace?: string; atMs: number }>;

  constructor(ports: OfferPorts) {
    this.#ports = ports;
    this.#due = new Map(
      ports.stores.pods.list().map(({ metadata: { namespace, uid } }) => [uid, { namespace, atMs: 0 }]),
    );
  }

  takeWaiting(): Pod[] {
    const { stores, nowMs } = this.#ports;
    const now = nowMs();
    const due: Pod[] = [];
    for (const [uid, { namespace, atMs }] of this.#due) {
      const pod = stores.pods.in(namespace).getByUid(uid);
      if (pod !== undefined && atMs > now) continue;
      this.#due.delete(uid);
      if (pod !== undefined) due.push(pod);
    }
    return due;
  }

  /** Returns the patch that the pod needs, if any. */
  plan(pod: Pod): object | undefined {
    if (this.#patched.has(pod)) return undefined;
    const { stores, nowMs, evictionWaits } = this.#ports;
    const { namespace, uid } = pod.metadata;
    const workload = getCachedController(stores, pod);
    const node = pod.spec.nodeName ? stores.nodes.get({ name: pod.spec.nodeName }) : undefined;
    if (offersPods(workload) && stateOf(pod) === undefined && isActive(pod) && isReady(pod))
      this.#due.set(uid, { namespace, atMs: 0 });
    if (offersPods(workload) && isOpen(pod) && isActive(pod) && workload.spec.fleet?.claimSeconds !== undefined)
      this.#due.set(uid, { namespace, atMs: closesAtMs(pod, workload) });
    const service = usesService({ pod, workload }) ? findServiceOf(this.#ports.services, pod) : undefined;
    // No event tells that the cache has synced without the pod's Service.
    if (service === 'unknown') this.#due.set(uid, { namespace, atMs: 0 });
    const isAnnotationRefused = this.#refused.has(pod);
    const siblings = (): readonly Pod[] => (workload === undefined ? [] : listControlled(stores.pods, workload));
    const revision = workload && stores.controllerRevisions.get({ namespace, name: revisionOf(pod) });
    return planOffer({
      pod,
      workload,
      node,
      service,
      siblings,
      revision,
      findTemplate: () => (revision && templateOf(revision)) ?? undefined,
      nowMs: nowMs(),
      evictionWaits: evictionWaits(pod),
      isAnnotationRefused,
    });
  }

  /** Plans again, because the pod may have changed in the queue. */
  async patch({ namespace, uid }: Key, signal: AbortSignal): Promise<void> {
    const pod = this.#ports.stores.pods.in(namespace).getByUid(uid);
    const body = pod && this.plan(pod);
    if (pod === undefined || body === undefined) return;
    try {
      await this.#send(pod, body, signal);
    } catch (error) {
      if (!isApiError(error, 'forbidden', 'invalid', 'badRequest') || this.#refused.has(pod)) throw error;
      // A policy against the autoscalers' annotations must not stop the offers.
      this.#refused.add(pod);
      const reduced = this.plan(pod);
      if (reduced !== undefined) await this.#send(pod, reduced, signal);
      this.#warnOnce(pod, error);
    }
  }

  #warnOnce({ metadata: { namespace, name } }: Pod, error: unknown): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const fields = { namespace, name, problem: formatErrorLine(error) };
    this.#ports.log.warn(fields, 'a patch of a pod was refused; leaving out the annotations for node autoscalers');
  }

  async #send(pod: Pod, body: object, signal: AbortSignal): Promise<void> {
    await this.#ports.client.patch(podType, pod.metadata, { kind: 'merge', body: body as PatchBody }, { signal });
    this.#patched.add(pod);
  }
}
