/** Decides when the node-local disk of a deleted VM is erased, and when a VM has taken it again. */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isTerminal, isTerminating } from '../../pods/predicates.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { EXPIRING_DISK_LABEL } from '../names.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { erasePodRef, isGated } from '../pod/cleanup-pod.ts';
import { targetNodeOf } from '../pod/node-affinity.ts';
import { ownTaskPod } from '../pod/own-pod.ts';
import type { DiskOwner, NodeRuntime } from '../protocol.ts';
import { hasNoDiskYet, indexHolders, isNodeLocal, usesExistingDisk } from './disk.ts';

export const GRACE_PERIOD_MS = 24 * 3_600_000;
/** How long a pod that had no visible effect stays before the next attempt. */
const RETRY_AFTER_MS = 60_000;

/** For a root disk that would otherwise be erased with its VM. */
export const getsGracePeriod = (vm: PlacedVm, { keepsDeletedDisks }: Pick<Instance, 'keepsDeletedDisks'>): boolean =>
  keepsDeletedDisks === true && deletesData(vm) && isNodeLocal(vm, vm.status.placement);

/** True if the VM is being deleted, and has put something on its root disk. */
export const deletesData = (vm: PlacedVm): boolean =>
  isTerminating(vm) && vm.status.placement.state === 'Bound' && !hasNoDiskYet(vm);

export interface ExpiringDisk {
  diskId: string;
  node: string;
  expiresAt: string;
  owner?: DiskOwner;
}

/** `Releasing` is the deleted VM itself, which holds the disk until its expiry is stored. */
export type DiskUse = 'Unused' | 'Releasing' | 'Taken';

/**
 * Finds the disks whose VM still exists, because a restore has replaced them. Nobody has asked for their data to go, and
 * it is the restore that fills the node, so they do not give way for space, and are reported like retained disks.
 */
export function indexReplaced(vms: readonly ComputeNode[]): (owner: Partial<DiskOwner> | undefined) => boolean {
  const restored = vms.filter((vm) => vm.status?.recovery !== undefined && !isTerminating(vm));
  const keys = new Set(restored.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`));
  return (owner) => keys.has(`${owner?.namespace}/${owner?.name}`);
}

/** A VM takes a disk by naming it, even if it is stopped or finds no room. */
export function indexUses(vms: readonly ComputeNode[], clusterUid: string): (disk: ExpiringDisk) => DiskUse {
  const discardsDisk = (vm: ComputeNode): boolean =>
    isTerminating(vm) && vm.spec.deletionPolicy !== 'Retain' && !usesExistingDisk(vm);
  const findTaker = indexHolders(vms.filter((vm) => !discardsDisk(vm)));
  const findReleaser = indexHolders(vms.filter(discardsDisk));
  const named = new Set(
    vms.flatMap(({ metadata, spec }) => (spec.root.disk ? `${metadata.namespace}/${spec.root.disk}` : [])),
  );
  return ({ diskId, owner }) => {
    const isNamed = [diskId, ...(owner?.aliases ?? [])].some((name) => named.has(`${owner?.namespace}/${name}`));
    if (isNamed || findTaker(clusterUid, { diskId })) return 'Taken';
    return findReleaser(clusterUid, { diskId }) ? 'Releasing' : 'Unused';
  };
}

export type EraseCause = 'Expired' | 'ShortOfSpace';

export type ExpiryTask =
  | { verb: 'erase'; disk: ExpiringDisk; cause: EraseCause }
  | { verb: 'retain'; disk: ExpiringDisk }
  | { verb: 'deletePod' | 'recreatePod'; pod: Pod };

/** The state of one cluster. */
export interface ExpiryInput {
  disks: readonly ExpiringDisk[];
  /** The erase and retain pods. */
  pods: readonly Pod[];
  findUse(disk: ExpiringDisk): DiskUse;
  isMounted(disk: ExpiringDisk): boolean;
  /** From `indexReplaced`. */
  isReplaced(owner: DiskOwner | undefined): boolean;
  describeNode(name: string): Pick<Instance, 'node'> & Pick<NodeRuntime, 'isShortOfSpace'>;
  nowMs: number;
}

const diskIdOf = ({ metadata }: Pod): string => metadata.labels?.[EXPIRING_DISK_LABEL] ?? '';
const nodeOf = (pod: Pod): string => pod.spec.nodeName ?? targetNodeOf(pod) ?? '';
const isErasePod = (pod: Pod): boolean => pod.metadata.name === erasePodRef(diskIdOf(pod)).name;

export function planExpiry(input: ExpiryInput): ExpiryTask[] {
  const { disks, pods, findUse } = input;
  const retaining = new Set(pods.filter((pod) => !isErasePod(pod)).map(diskIdOf));
  const open = disks.filter(({ diskId }) => !retaining.has(diskId));
  const retains = open.filter((disk) => findUse(disk) === 'Taken').map((disk) => ({ verb: 'retain', disk }) as const);
  const unused = open.filter((disk) => findUse(disk) === 'Unused' && !input.isMounted(disk));
  const erases = [...Map.groupBy(unused, ({ node }) => node)].flatMap(([node, own]) => planNode(input, node, own));
  const due = new Set(erases.map(({ disk }) => disk.diskId));
  return [...retains, ...erases, ...pods.flatMap((pod) => planPod(input, pod, due))];
}

type EraseTask = Extract<ExpiryTask, { verb: 'erase' }>;

/** For space, one disk goes at a time, because it may free enough. */
function planNode(
  { pods, describeNode, isReplaced, nowMs }: ExpiryInput,
  name: string,
  unused: ExpiringDisk[],
): EraseTask[] {
  const { node, isShortOfSpace } = describeNode(name);
  if (node !== 'Ready') return [];
  const started = pods.filter((pod) => isErasePod(pod) && !isGated(pod));
  const waiting = unused
    .filter(({ diskId }) => !started.some((pod) => diskIdOf(pod) === diskId))
    .toSorted((a, b) => parseTimestampMs(a.expiresAt) - parseTimestampMs(b.expiresAt));
  const expired = waiting.filter(({ expiresAt }) => parseTimestampMs(expiresAt) <= nowMs);
  if (expired.length > 0) return expired.map((disk) => ({ verb: 'erase', disk, cause: 'Expired' }));
  if (!isShortOfSpace || started.some((pod) => nodeOf(pod) === name)) return [];
  return waiting
    .filter(({ owner }) => !isReplaced(owner))
    .slice(0, 1)
    .map((disk) => ({ verb: 'erase', disk, cause: 'ShortOfSpace' }));
}

function planPod({ disks, describeNode, nowMs }: ExpiryInput, pod: Pod, due: ReadonlySet<string>): ExpiryTask[] {
  const remove: ExpiryTask[] = [{ verb: 'deletePod', pod }];
  if (isTerminating(pod)) return [];
  if (describeNode(nodeOf(pod)).node === 'Missing') return remove;
  if (isGated(pod)) return due.has(diskIdOf(pod)) ? [] : remove;
  const own = ownTaskPod(pod);
  if (!isTerminal(own)) return [];
  const hasFailed = own.status?.phase === 'Failed';
  const isReported = disks.some(({ diskId, node }) => diskId === diskIdOf(pod) && node === nodeOf(pod));
  if (!hasFailed && !isReported) return remove;
  if (nowMs - parseTimestampMs(pod.metadata.creationTimestamp) < RETRY_AFTER_MS) return [];
  // The VM may be gone by now. This pod is then the only record that the disk was taken.
  return hasFailed && !isErasePod(pod) ? [{ verb: 'recreatePod', pod }] : remove;
}
