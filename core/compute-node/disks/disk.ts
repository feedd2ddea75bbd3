/** What identifies a disk, and which ComputeNode holds it. */

import type { Allocation, Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { NodeSelectorTerm, Pod } from '../../../crds/kubernetes.ts';
import { isOneNode } from '../../pods/node-pins.ts';
import { rootStorageOf } from '../defaults.ts';
import { otherSideOf } from '../migration/record.ts';
import { DISK_ROOT, instanceName } from '../names.ts';
import { DISK_MISSING, type DiskOwner, type Remnant } from '../protocol.ts';
import { listInClaims } from './data-disk-kinds.ts';

export type DiskRef =
  { diskId: string; claimName?: undefined } | { namespace: string; claimName: string; diskId?: undefined };

/** A root disk that Holdfast created. `name` is what `spec.root.disk` takes. */
export type Disk = {
  name: string;
  owner?: DiskOwner;
  /** It is known only from the last report of a node agent that is not ready, or from a volume that has lost its claim. */
  isOffline?: boolean;
  sizeMiB?: number;
  storageClass?: string;
  /** Set on a node's directory that no VM can boot. It is only listed and erased. */
  remnant?: Remnant;
} & (
  | { diskId: string; node: string; claimName?: undefined }
  | { namespace: string; claimName: string; diskId?: undefined }
);

export interface VolumeClaim {
  name: string;
  volumeMode: 'Filesystem' | 'Block';
  /** True if it is ReadWriteMany, and otherwise absent. */
  isShared?: true;
  isTerminating: boolean;
  createdAt?: string;
  /** Holdfast created it for a root disk. */
  isManaged: boolean;
  requestMiB: number;
  /** Absent until the claim is bound. */
  capacityMiB?: number;
  /** The nodes that can reach its volume. Absent if all can. */
  nodeTerms?: NodeSelectorTerm[];
  /** Its volume is a directory of whichever node mounts it. */
  isHostPath?: true;
  /** Its volume is a directory of a node, which can outgrow the capacity. */
  isUnlimited?: true;
  storageClass?: string;
  /** The StorageClass that it names, if that does not exist and the claim has no volume. */
  missingClass?: string;
  usedBy?: string;
  /** The ComputeNodeBackup that it belongs to. */
  backup?: string;
  owner?: DiskOwner;
}

export const explainMissingClass = (storageClass: string, claimName: string | undefined): string =>
  `StorageClass ${storageClass} does not exist, so PersistentVolumeClaim ${claimName} has no volume. See kubectl get storageclasses`;

export const DISK_REJECTIONS = [
  'DiskInUse',
  'DiskAmbiguous',
  'InvalidClaim',
  DISK_MISSING,
  'DiskNotFound',
  'ClaimsUnknown',
  'DiskChoiceNeeded',
  'WaitingForDisk',
] as const;

export interface DiskRejection {
  reason: (typeof DISK_REJECTIONS)[number];
  message: string;
}

export const ownerOf = ({ metadata }: ComputeNode): string => `${metadata.namespace}/${metadata.name}`;

export const usesExistingDisk = ({ spec: { root } }: ComputeNode): boolean =>
  (root.disk ?? root.claimName) !== undefined;

/** True if the VM has the disk of an earlier VM of its name. That disk counts as its own. */
export const tookDiskBack = (vm: ComputeNode): boolean => vm.status?.diskOrigin !== undefined && !usesExistingDisk(vm);

export const hasEarlierDisk = (vm: ComputeNode): boolean => usesExistingDisk(vm) || tookDiskBack(vm);

/** A restore gives a stopped VM its disk without a boot. */
export const hasNoDiskYet = (vm: ComputeNode): boolean =>
  !vm.status?.bootCount && vm.status?.restore?.completedAt === undefined && !hasEarlierDisk(vm);

export function rootDiskOf(vm: ComputeNode, placement: Placement): DiskRef {
  const { namespace = '', name } = vm.metadata;
  const { diskId, claimName, instanceId } = placement;
  if (claimName !== undefined) return { namespace, claimName };
  if (diskId !== undefined || rootStorageOf(vm) === 'NodeLocal') return { diskId: diskId ?? instanceId };
  return { namespace, claimName: instanceName(name, instanceId) };
}

export const diskName = (disk: DiskRef): string => (disk.diskId === undefined ? disk.claimName : disk.diskId);

export const isNodeLocal = (vm: ComputeNode, placement: Placement): boolean =>
  rootDiskOf(vm, placement).diskId !== undefined;

/** True for a backup restored under another name, if its status points at a disk of the original. */
export function pointsAtAnotherVmsDisk(vm: ComputeNode): boolean {
  const placement = vm.status?.placement;
  if (placement?.owner === undefined || placement.owner === ownerOf(vm)) return false;
  const namesClaims = placement.claimName !== undefined || listInClaims(placement.machine).length > 0;
  return isNodeLocal(vm, placement) || (namesClaims && placement.owner.startsWith(`${vm.metadata.namespace}/`));
}

/** The disks of a placed VM, those that it has reserved for its next start, and those that a restore is replacing. */
export function listDisksOf(vm: ComputeNode): DiskRef[] {
  const { placement, nextPlacement, recovery } = vm.status ?? {};
  if (placement === undefined) return [];
  const dataDisks = [placement, nextPlacement].flatMap((allocation) => listDataDisks(vm, allocation));
  const earlier = recovery?.earlier?.isReleased ? undefined : recovery?.earlier?.placement;
  const replaced = earlier === undefined ? [] : [rootDiskOf(vm, earlier), ...listDataDisks(vm, earlier)];
  return [rootDiskOf(vm, placement), ...dataDisks, ...replaced];
}

const listDataDisks = ({ metadata: { namespace = '' } }: ComputeNode, allocation?: Allocation): DiskRef[] =>
  listInClaims(allocation?.machine).map(({ claimName }) => ({ namespace, claimName }));

function listProposedDisks(vm: ComputeNode, proposal: Allocation): DiskRef[] {
  const { diskId, claimName } = proposal;
  return [
    ...(diskId === undefined ? [] : [{ diskId }]),
    ...(claimName === undefined ? [] : [{ namespace: vm.metadata.namespace ?? '', claimName }]),
    ...listDataDisks(vm, proposal),
  ];
}

/** Unique within a cluster. */
export const diskKey = (disk: DiskRef): string =>
  disk.diskId === undefined ? `${disk.namespace}/${disk.claimName}` : disk.diskId;

export type FindHolder = (clusterUid: string, disk: DiskRef) => ComputeNode | undefined;

/** A VM in another namespace holds a disk only if an administrator has reassigned the disk, or has edited a VM's status. */
export const describeHolder = (holder: ComputeNode, { metadata }: ComputeNode): string =>
  holder.metadata.namespace === metadata.namespace
    ? `ComputeNode ${holder.metadata.name}`
    : 'a VM of another namespace';

/** A proposal holds its disks too, so that two concurrent placements cannot both take one. */
export function indexHolders(vms: readonly ComputeNode[]): FindHolder {
  // The ID of a directory is unique across clusters, so a restored VM holds it before its new cluster is confirmed.
  const keyOf = (clusterUid: string, disk: DiskRef): string => disk.diskId ?? `${clusterUid}/${diskKey(disk)}`;
  const holders = new Map<string, ComputeNode>();
  for (const vm of vms) {
    if (pointsAtAnotherVmsDisk(vm)) continue;
    const { placement, proposedPlacement: proposal } = vm.status ?? {};
    if (placement !== undefined) for (const disk of listDisksOf(vm)) holders.set(keyOf(placement.clusterUid, disk), vm);
    const peer = otherSideOf(vm.status?.migration);
    if (peer !== undefined)
      for (const disk of [rootDiskOf(vm, peer), ...listDataDisks(vm, peer)])
        holders.set(keyOf(peer.clusterUid, disk), vm);
    if (proposal !== undefined)
      for (const disk of listProposedDisks(vm, proposal)) holders.set(keyOf(proposal.clusterUid, disk), vm);
  }
  return (clusterUid, disk) => holders.get(keyOf(clusterUid, disk));
}

interface Volume {
  persistentVolumeClaim?: { claimName: string };
  hostPath?: { path: string };
}

/** The `diskKey` of each claim and node-local disk that a pod mounts. */
export function listMountedDisks({ metadata: { namespace = '' }, spec }: Pod): string[] {
  return ((spec.volumes ?? []) as Volume[]).flatMap(({ persistentVolumeClaim: claim, hostPath }) => {
    if (claim !== undefined) return diskKey({ namespace, claimName: claim.claimName });
    const [diskId, ...rest] = hostPath?.path.split(`${DISK_ROOT}/`)[1]?.split('/') ?? [];
    return diskId && rest.length === 0 ? diskKey({ diskId }) : [];
  });
}

/** Whether the data of a claim that was used on this node is only there. A hostPath volume is shared only if its node affinity says so. */
export function isLocalTo({ nodeTerms, isHostPath }: VolumeClaim, node: string): boolean {
  const [term, ...others] = nodeTerms ?? [];
  return term === undefined ? isHostPath === true : others.length === 0 && isOneNode(term, node);
}
