/** Translates a ComputeNode into the descriptions that its agent reads. */

import type { Machine, Placement } from '../../crds/compute/allocation.ts';
import { toDefinedCards } from './cards.ts';
import { toDefinedCdrom } from './cdrom.ts';
import { networkModeOf } from './defaults.ts';
import { listAliases } from './disks/aliases.ts';
import { toDefinedDisk } from './disks/data-disk-size.ts';
import { hasEarlierDisk, tookDiskBack } from './disks/disk.ts';
import { imageLimitGiB } from './disks/empty-claim.ts';
import { allowedSizeGiB, importSizeGiB } from './disks/growth.ts';
import { ownerNameOf, ownerNamespaceOf } from './disks/mover.ts';
import { originOf } from './disks/owner.ts';
import { toFreezePolicy } from './freeze-status.ts';
import { guestSizeOf } from './migration/disk-only.ts';
import type { Instance, PlacedVm, Vm } from './observation.ts';
import type { GuestConfig, VmDefinition } from './protocol.ts';
import { currentBuild, isImporting } from './rebuild/source.ts';
import { pendingRootCopy } from './restore/earlier-disks.ts';
import { toSshKeysRequest } from './ssh-keys.ts';

/** `placement` is the one that the pod is created for. */
export function toDefinition(vm: PlacedVm, placement: Placement, instance: Pick<Instance, 'claims'>): VmDefinition {
  const { spec, status } = vm;
  const { addressing, ports } = spec.network;
  const { numaNode, pinnedCPUs, instanceId } = placement;
  const { vcpus, memoryMiB } = guestSizeOf(placement) ?? spec.resources;
  const { cpuModel, dataDisks, readinessProbe }: Partial<Machine> = placement.machine ?? {};
  const mode = placement.machine?.networkMode ?? networkModeOf(vm);
  const isRebuilt = isImporting(vm);
  const backup = isRebuilt ? undefined : (pendingRootCopy(vm) ?? spec.image?.backup);
  const source = backup === undefined ? currentBuild(vm).image : { backup };
  const image = status.restore === undefined || isRebuilt ? source : undefined;
  const isImported = image !== undefined && backup === undefined;
  const hasDisk = status.bootCount > 0 || !isImported || spec.root.disk !== undefined || tookDiskBack(vm);
  const requireDisk = hasDisk && !isRebuilt;
  const isStrict = spec.numa.policy === 'SingleNode';
  return {
    name: ownerNameOf(vm),
    uuid: status.uuid,
    vcpus,
    memoryMiB,
    cpuModel,
    image: image ?? {},
    firmware: spec.firmware,
    sizeGiB: requireDisk ? undefined : importSizeGiB(vm, instance),
    imageLimitGiB: requireDisk ? undefined : imageLimitGiB(vm),
    // qemu cannot resize a disk that it is copying.
    growToGiB: status.activeCopy?.role === 'Source' ? undefined : allowedSizeGiB(vm, instance),
    requireDisk,
    adoptedBy: hasEarlierDisk(vm) ? (placement.adoptedBy ?? instanceId) : undefined,
    diskAliases: listAliases(vm, placement),
    diskOrigin: originOf(vm),
    guestOS: placement.machine?.guestOS,
    timeZone: spec.timeZone,
    diskBus: placement.machine?.diskBus,
    dataDisks: dataDisks?.map((disk) => toDefinedDisk(vm, disk, instance)),
    cdrom: toDefinedCdrom(vm, placement.machine?.cdrom),
    readinessProbe,
    livenessProbe: spec.livenessProbe,
    sshKeys: toSshKeysRequest(vm),
    freeze: toFreezePolicy(vm),
    network: {
      mode,
      model: placement.machine?.networkModel,
      addressing,
      ports,
      mac: status.mac,
      ...toDefinedCards(vm, placement.machine),
    },
    numa: isStrict && numaNode !== undefined ? { node: numaNode, pinnedCPUs } : undefined,
    preferredNumaNode: isStrict ? undefined : numaNode,
    onGuestShutdown: spec.onGuestShutdown,
    onCrash: spec.onCrash,
  };
}

export function toGuestConfig(vm: Vm): GuestConfig {
  const { spec, status } = vm;
  const { name } = vm.metadata;
  const { hostname = name, availabilityZone, sshKeys = [], metadata = {} } = spec;
  return {
    uuid: status.uuid,
    name,
    // The agent stores it with the disk.
    namespace: ownerNamespaceOf(vm),
    hostname,
    availabilityZone,
    sshKeys: sshKeys.map((key) => key.trim()),
    metadata,
  };
}
