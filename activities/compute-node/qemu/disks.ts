/** Creates, protects, expands and deletes the disks of VMs. */

import { OTHER_STORAGE } from '../../../core/compute-node/disks/claim-problems.ts';
import { listExpectedFiles, listInClaims } from '../../../core/compute-node/disks/data-disk-kinds.ts';
import { hasEarlierDisk, hasNoDiskYet, rootDiskOf } from '../../../core/compute-node/disks/disk.ts';
import { largerTargetGiB, volumeClaimExpansion } from '../../../core/compute-node/disks/growth.ts';
import { hasUnknownStorage } from '../../../core/compute-node/disks/old-formats.ts';
import { listVolumeClaimNames, listVolumeClaimPatches } from '../../../core/compute-node/disks/protection.ts';
import { CLAIMS_UNKNOWN } from '../../../core/compute-node/disks/resolve.ts';
import { upcomingPlacement } from '../../../core/compute-node/machine-change.ts';
import { SYSTEM_NAMESPACE, USED_BY_LABEL } from '../../../core/compute-node/names.ts';
import type { Instance, PlacedVm, StoredVm } from '../../../core/compute-node/observation.ts';
import { toMiB } from '../../../core/compute-node/placement/requests.ts';
import { cleanupPodName, renderCleanupPod } from '../../../core/compute-node/pod/cleanup-pod.ts';
import { ownTaskPod } from '../../../core/compute-node/pod/own-pod.ts';
import { DISK_MISSING } from '../../../core/compute-node/protocol.ts';
import { isImporting } from '../../../core/compute-node/rebuild/source.ts';
import {
  onEarlierDisks,
  pendingRootCopy,
  reservedEarlierDisks,
} from '../../../core/compute-node/restore/earlier-disks.ts';
import { isTerminal, isTerminating } from '../../../core/pods/predicates.ts';
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { ensure, remove, whenCached } from '../../../kubernetes/idempotent-writes.ts';
import { mergePatch, type PatchBody } from '../../../kubernetes/patches.ts';
import { type ObjectRef, persistentVolumeClaims, pods } from '../../../kubernetes/resource-types.ts';
import { StepError } from '../../step-runner.ts';
import type { StorageCache } from '../clusters/storage.ts';
import { DELETING_DISK, type DiskRelease } from '../provider.ts';
import { stopErasure } from './erasure.ts';
import { ensureCleanupPod } from './limit-ranges.ts';
import { renderVolumeClaim, volumeClaimResources } from './objects.ts';
import { deleteDiskClaim, retainVolume } from './volumes.ts';

export class VmDisks {
  readonly #client: KubernetesClient;
  readonly #storage: StorageCache;

  constructor(client: KubernetesClient, storage: StorageCache) {
    this.#client = client;
    this.#storage = storage;
  }

  observe(vm: StoredVm): Instance['claims'] {
    if (!this.#storage.isKnownIn(vm.metadata.namespace)) return undefined;
    return this.#listVolumeClaimNames(vm).flatMap(
      (name) => this.#storage.findVolumeClaim(vm.metadata.namespace ?? '', name) ?? [],
    );
  }

  #listVolumeClaimNames(vm: StoredVm): string[] {
    const marked = this.#storage.listMarkedClaims(vm.metadata.namespace ?? '', vm.status.placement.instanceId);
    return [...new Set([...listVolumeClaimNames(vm), ...marked])];
  }

  /** Creates a new root claim. @throws StepError if a disk of the next pod is gone. */
  async prepare(vm: PlacedVm): Promise<void> {
    if (hasUnknownStorage(vm) && !this.#storage.isKnownIn(vm.metadata.namespace))
      throw new StepError({ reason: 'ClaimsUnknown', message: `spec.root: ${CLAIMS_UNKNOWN}` });
    const placement = upcomingPlacement(vm);
    const { claimName, diskId } = rootDiskOf(vm, placement);
    if (diskId !== undefined && !hasNoDiskYet(vm)) await stopErasure(this.#client, diskId);
    if (claimName !== undefined && !(await this.#hasClaim(vm, claimName))) {
      const replaced = (pendingRootCopy(vm) || isImporting(vm)) && reservedEarlierDisks(vm);
      if (replaced) await this.prepareTarget(onEarlierDisks(vm, replaced), vm);
      else if (vm.status.bootCount > 0 || hasEarlierDisk(vm)) throw goneError('spec.root', claimName);
      else await this.#createClaim(vm);
    }
    for (const disk of listInClaims(placement.machine))
      if (!(await this.#hasClaim(vm, disk.claimName)))
        throw goneError(`spec.dataDisks[${disk.name}]`, disk.claimName, ', or remove the disk from the spec');
  }

  async #createClaim(vm: PlacedVm): Promise<void> {
    try {
      await ensure(this.#client, persistentVolumeClaims, renderVolumeClaim(vm));
    } catch (error) {
      if (!isApiError(error, 'forbidden', 'invalid') || !hasNoDiskYet(vm)) throw error;
      const message = `The claim for spec.root was refused. ${OTHER_STORAGE}. The API server says: ${error.message}`;
      throw new StepError({ reason: 'RequestRejected', message });
    }
  }

  /** The spec may not describe the source's claim, which an earlier VM or a default StorageClass can have shaped. */
  async prepareTarget(source: PlacedVm, target: PlacedVm): Promise<void> {
    const { claimName: name } = rootDiskOf(source, source.status.placement);
    if (name === undefined) return;
    const claim = await findObject(this.#client, persistentVolumeClaims, {
      namespace: source.metadata.namespace,
      name,
    });
    if (claim === undefined) throw goneError('spec.root', name);
    const { storageClassName, resources } = claim.spec ?? {};
    const sizeGiB = largerTargetGiB(source, toMiB(resources?.requests?.storage));
    const rendered = renderVolumeClaim(target);
    await ensure(this.#client, persistentVolumeClaims, {
      ...rendered,
      spec: {
        ...(rendered.spec as object),
        storageClassName,
        resources: sizeGiB ? volumeClaimResources(sizeGiB) : resources,
      },
    });
  }

  async #hasClaim({ metadata: { namespace } }: PlacedVm, name: string): Promise<boolean> {
    const claim = await findObject(this.#client, persistentVolumeClaims, { namespace, name });
    return claim !== undefined && !isTerminating(claim);
  }

  async protect(vm: PlacedVm, instance: Instance): Promise<void> {
    for (const { name, metadata } of listVolumeClaimPatches(vm, instance))
      await this.#patchClaim(vm, name, { metadata });
  }

  /** The leader retains the volume too, but perhaps only after the guest has booted. It also reports a refusal. */
  async retain(vm: PlacedVm): Promise<void> {
    const { claimName: name } = rootDiskOf(vm, vm.status.placement);
    const ref = name && { namespace: vm.metadata.namespace, name };
    if (!ref || this.#storage.findRetainedVolume(ref)) return;
    await retainVolume(this.#client, ref).catch((error: unknown) => {
      if (!isApiError(error, 'forbidden')) throw error;
    });
  }

  async expand(vm: PlacedVm, instance: Instance): Promise<void> {
    const expansion = volumeClaimExpansion(vm, instance);
    if (expansion === undefined) return;
    try {
      await this.#patchClaim(vm, expansion.name, { spec: { resources: volumeClaimResources(expansion.sizeGiB) } });
    } catch (error) {
      if (!isApiError(error, 'forbidden', 'invalid')) throw error;
      const field = listExpectedFiles(vm).length > 0 ? 'spec.root with spec.dataDisks' : 'spec.root.sizeGiB';
      const move = `To copy the disk to a larger claim on another node, run holdfast vm migrate ${vm.metadata.name}. `;
      const message = `${field} needs a claim of ${expansion.sizeGiB}Gi, which was refused. ${vm.spec.root.claimName ? '' : move}The API server says: ${error.message}`;
      throw new StepError({ reason: 'ClaimNotExpanded', message });
    }
  }

  async #patchClaim({ metadata: { namespace } }: PlacedVm, name: string, body: PatchBody): Promise<void> {
    const written = await this.#client.patch(persistentVolumeClaims, { namespace, name }, mergePatch({}, body));
    await whenCached(this.#storage.claims, written);
  }

  async isIntact(vm: PlacedVm): Promise<boolean> {
    const { placement } = vm.status;
    const { claimName } = rootDiskOf(vm, placement);
    if (claimName !== undefined) return this.#hasClaim(vm, claimName);
    return (await findObject(this.#client, pods, cleanupPodRef(placement))) === undefined;
  }

  /** Lets users delete the VM's claims again, and deletes its root disk unless that is kept. */
  async release(vm: PlacedVm, instance: Instance, { keepDisk, tidies }: DiskRelease): Promise<void> {
    const { namespace } = vm.metadata;
    const { placement } = vm.status;
    // Updates the record of the owner.
    const claims = instance.claims?.filter(({ usedBy }) => usedBy === placement.instanceId);
    if (keepDisk && hasNoDiskYet(vm)) await this.protect(vm, { ...instance, claims });
    for (const name of this.#listVolumeClaimNames(vm)) await this.#unmark({ namespace, name }, placement.instanceId);
    const { claimName, diskId } = rootDiskOf(vm, placement);
    if (diskId === undefined) {
      if (!keepDisk) await deleteDiskClaim(this.#client, this.#storage, { namespace, name: claimName });
      return;
    }
    const cleanupPod = cleanupPodRef(placement);
    const isDue = !keepDisk || (tidies && instance.node === 'Ready' && instance.runtime !== undefined);
    if (isDue && placement.state === 'Bound') await this.#cleanUp(placement, instance, cleanupPod, keepDisk);
    await remove(this.#client, pods, cleanupPod);
  }

  async #unmark(ref: ObjectRef, instanceId: string): Promise<void> {
    const claim = await findObject(this.#client, persistentVolumeClaims, ref);
    if (claim?.metadata.labels?.[USED_BY_LABEL] !== instanceId) return;
    const patch = mergePatch(claim.metadata, { metadata: { labels: { [USED_BY_LABEL]: null } } });
    await this.#client.patch(persistentVolumeClaims, ref, patch);
  }

  async #cleanUp(placement: Placement, instance: Instance, ref: ObjectRef, keepDisk: boolean): Promise<void> {
    const runtime = instance.runtime ?? instance.failedNodeAgent;
    const pod = await findObject(this.#client, pods, ref);
    const phase = pod && ownTaskPod(pod).status?.phase;
    // A node that is short of space refuses the pod, and a kept disk is whole without it.
    if (phase === 'Succeeded' || (keepDisk && phase === 'Failed')) return;
    if (runtime === undefined)
      throw new StepError({
        reason: 'NodeAgentNotReady',
        message: `The disk cannot be deleted while the node agent on ${placement.node} is not ready`,
      });
    if (pod === undefined) await ensureCleanupPod(this.#client, renderCleanupPod(placement, runtime, keepDisk));
    else if (isTerminal(ownTaskPod(pod))) await remove(this.#client, pods, ref, { uid: pod.metadata.uid });
    throw new StepError({ reason: DELETING_DISK, message: `Waiting for pod ${ref.namespace}/${ref.name} to succeed` });
  }
}

const cleanupPodRef = ({ instanceId }: Placement): ObjectRef => ({
  namespace: SYSTEM_NAMESPACE,
  name: cleanupPodName(instanceId),
});

const goneError = (field: string, claimName: string, alternative = ''): StepError =>
  new StepError({
    reason: DISK_MISSING,
    message: `${field}: PersistentVolumeClaim ${claimName} is gone. Restore it under that name${alternative}`,
  });
