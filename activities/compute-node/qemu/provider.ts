/** Runs a VM as a pod with qemu and the agent. */

import { toDefinition } from '../../../core/compute-node/definition.ts';
import { upcomingPlacement } from '../../../core/compute-node/machine-change.ts';
import { asPeer } from '../../../core/compute-node/migration/peer.ts';
import { asReservation } from '../../../core/compute-node/migration/reattach.ts';
import { reservationOf } from '../../../core/compute-node/migration/record.ts';
import { bypassesScheduler } from '../../../core/compute-node/migration/steps.ts';
import {
  deliveredSequence,
  type Instance,
  type PlacedVm,
  type StoredVm,
} from '../../../core/compute-node/observation.ts';
import type { ClusterStorage } from '../../../core/compute-node/placement/types.ts';
import { readDrainSeconds } from '../../../core/compute-node/pod/containers.ts';
import { listBypassedTaints } from '../../../core/compute-node/pod/evicting-taints.ts';
import { renderVmPod, userTolerations } from '../../../core/compute-node/pod/vm-pod.ts';
import {
  imagePatch,
  metadataPatch,
  type PodPatch,
  withInitialMetadata,
} from '../../../core/compute-node/pod-updates.ts';
import { cutsPower } from '../../../core/compute-node/power.ts';
import { withRecordedFence } from '../../../core/compute-node/restore/fence.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { decideProxyLag } from '../../../core/services/proxy-lag.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure, remove, whenCached } from '../../../kubernetes/idempotent-writes.ts';
import { type Patch, strategicPatch } from '../../../kubernetes/patches.ts';
import { podDisruptionBudgets, pods, secrets } from '../../../kubernetes/resource-types.ts';
import { withLimitRanges } from '../../limit-ranges.ts';
import type { ClusterCache } from '../clusters/cache.ts';
import type { DiskRelease, SecretReader, VmProvider } from '../provider.ts';
import { VmDisks } from './disks.ts';
import { prepareNamespace } from './namespace.ts';
import { instanceMetadata, isBudgetIntact, renderDisruptionBudget, renderSecret } from './objects.ts';
import { readPowerStatus } from './reports.ts';
import { decodeUserData } from './user-data.ts';

/** Lets the agent record the shutdown. */
const AGENT_SHUTDOWN_SECONDS = 5;

/** A restart that needs a new pod ends the old one on its own terms. 0 would be a force delete. */
function podGraceSeconds(vm: PlacedVm, pod: Pod): number {
  if (cutsPower(vm, pod)) return 1;
  const { restart } = vm.status.power;
  const isRestart = !isTerminating(vm) && restart?.result === 'Pending';
  const guestSeconds = isRestart ? restart.gracePeriodSeconds : vm.spec.terminationGracePeriodSeconds;
  return readDrainSeconds(pod) + guestSeconds + AGENT_SHUTDOWN_SECONDS;
}

export class QemuProvider implements VmProvider {
  readonly storage: ClusterStorage;
  readonly #client: KubernetesClient;
  readonly #cache: ClusterCache;
  readonly #disks: VmDisks;

  constructor(client: KubernetesClient, cache: ClusterCache) {
    this.storage = cache.storage;
    this.#client = client;
    this.#cache = cache;
    this.#disks = new VmDisks(client, cache.storage);
  }

  observeCached(vm: StoredVm): Instance {
    const read = (side: StoredVm): Instance => this.#toInstance(side, this.#cache.pods.get(instanceMetadata(side)));
    const peer = asPeer(vm);
    return { ...read(vm), peer: peer && read(peer) };
  }

  async observe(vm: StoredVm): Promise<Instance> {
    const read = async (side: StoredVm): Promise<Instance> =>
      this.#toInstance(side, await findObject(this.#client, pods, instanceMetadata(side)));
    const side = asPeer(vm);
    const [own, peer] = await Promise.all([read(vm), side && read(side)]);
    return { ...own, peer };
  }

  #toInstance(vm: StoredVm, pod: Pod | undefined): Instance {
    const { node } = vm.status.placement;
    const reservation = reservationOf(vm.status.migration);
    const { budgets } = this.#cache;
    const tolerations = userTolerations(vm);
    return withRecordedFence(vm, {
      kind: 'instance',
      ...this.#cache.describeNode(node, tolerations),
      reservation: reservation && this.#cache.describeNode(reservation.node, tolerations),
      runtime: this.#cache.runtimeOf(node),
      failedNodeAgent: this.#cache.failedAgentOf(node),
      pod,
      agent: pod && readPowerStatus(pod),
      claims: this.#disks.observe(vm),
      lacksBudget: budgets.isSynced && !isBudgetIntact(vm, budgets.get(instanceMetadata(vm))),
    });
  }

  async create(vm: PlacedVm, instance: Instance, read: SecretReader): Promise<void> {
    const { runtime } = instance;
    if (runtime === undefined) return;
    await prepareNamespace(this.#client, vm.metadata.namespace ?? '');
    await this.#createSecret(vm, asReservation(vm), read);
    await this.#disks.prepare(vm);
    await ensure(this.#client, podDisruptionBudgets, renderDisruptionBudget(vm));
    const placement = upcomingPlacement(vm);
    const input = {
      vm,
      placement,
      runtime,
      definition: toDefinition(vm, placement, instance),
      bypassesScheduler: bypassesScheduler(vm, instance),
      drainingTaints: listBypassedTaints(instance),
      proxyLagMs: decideProxyLag(this.#cache.nodes.list(), this.#cache.kubeProxySyncSeconds).ms,
    };
    await withLimitRanges(this.#client, vm.metadata.namespace ?? '', (limitRanges) =>
      ensure(this.#client, pods, withInitialMetadata(vm, renderVmPod({ ...input, limitRanges }), runtime)),
    );
  }

  async createTarget(source: PlacedVm, target: PlacedVm, instance: Instance, read: SecretReader): Promise<void> {
    if (target.status.placement.state === 'Reserved') await this.#disks.prepareTarget(source, target);
    if (instance.runtime !== undefined) await this.#createSecret(target, source, read);
    await this.create(target, instance, read);
  }

  /** The copy outlives the pod, so the user's Secret is needed only once. */
  async #createSecret(vm: PlacedVm, source: PlacedVm | undefined, read: SecretReader): Promise<void> {
    if ((await findObject(this.#client, secrets, instanceMetadata(vm))) !== undefined) return;
    const secret = source && (await findObject(this.#client, secrets, instanceMetadata(source)));
    const userData = secret === undefined ? await read.userData() : decodeUserData(secret.data);
    await ensure(this.#client, secrets, renderSecret(vm, userData, await read.password(), secret?.data));
  }

  async update(vm: PlacedVm, instance: Instance): Promise<void> {
    if (deliveredSequence(instance.pod) === undefined) await this.#disks.retain(vm);
    await this.#patch(instance.pod, metadataPatch(vm, instance));
  }

  async upgrade(instance: Instance): Promise<void> {
    await this.#patch(instance.pod, imagePatch(instance));
  }

  async protect(vm: PlacedVm, instance: Instance): Promise<void> {
    if (instance.pod !== undefined && instance.lacksBudget) await this.#restoreBudget(vm);
    await this.#disks.protect(vm, instance);
  }

  async #restoreBudget(vm: PlacedVm): Promise<void> {
    const budget = renderDisruptionBudget(vm);
    const { metadata, spec } = budget;
    // Replacing an edited budget would allow an eviction for a moment.
    const repair: Patch = {
      kind: 'json',
      operations: [
        { op: 'add', path: '/metadata/labels', value: metadata.labels },
        { op: 'add', path: '/spec', value: spec },
      ],
    };
    const created = await ensure(this.#client, podDisruptionBudgets, budget);
    await whenCached(
      this.#cache.budgets,
      created ?? (await this.#client.patch(podDisruptionBudgets, metadata, repair)),
    );
  }

  expandClaim(vm: PlacedVm, instance: Instance): Promise<void> {
    return this.#disks.expand(vm, instance);
  }

  async deletePod(vm: PlacedVm, { pod }: Instance, gracePeriodSeconds?: number): Promise<void> {
    if (pod === undefined) return;
    const { uid, resourceVersion } = pod.metadata;
    await remove(this.#client, pods, pod.metadata, {
      uid,
      resourceVersion,
      gracePeriodSeconds: gracePeriodSeconds ?? podGraceSeconds(vm, pod),
    });
  }

  isRootDiskIntact(vm: PlacedVm): Promise<boolean> {
    return this.#disks.isIntact(vm);
  }

  async destroy(vm: PlacedVm, instance: Instance, options: DiskRelease): Promise<void> {
    const ref = instanceMetadata(vm);
    await remove(this.#client, podDisruptionBudgets, ref);
    await remove(this.#client, secrets, ref);
    await this.#disks.release(vm, instance, options);
  }

  /** The preconditions keep a delayed request from overwriting a newer one. */
  async #patch(pod: Pod | undefined, body: PodPatch | undefined): Promise<void> {
    if (pod !== undefined && body !== undefined)
      await this.#client.patch(pods, pod.metadata, strategicPatch(pod.metadata, body));
  }
}
