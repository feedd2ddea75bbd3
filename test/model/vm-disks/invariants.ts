/** Judges each copy that goes, and each disk that a guest boots from. Nothing here asks the product what is allowed. */

import { listBesideRoot } from '../../../core/compute-node/disks/data-disk-kinds.ts';
import { hasNoDiskYet } from '../../../core/compute-node/disks/disk.ts';
import { activeMigration } from '../../../core/compute-node/migration/record.ts';
import { ROOT_DISK_ANNOTATION } from '../../../core/compute-node/names.ts';
import { erasePodRef } from '../../../core/compute-node/pod/cleanup-pod.ts';
import type { VmDefinition } from '../../../core/compute-node/protocol.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { computeNodes, pods } from '../../../kubernetes/resource-types.ts';
import type { Cluster } from './cluster.ts';
import { isGivenUp } from './rebuilds.ts';
import type { Guest, Snapshot, Volume, World } from './world.ts';

/** Each way in which the last copy of a disk may go, and the reasons of the events that tell of it. */
export const LOSSES = {
  'deleted with its VM': ['DiskDeleted'],
  // Only a claim of the user. A terminating namespace accepts no event. An admission policy warns the person instead.
  'deleted with its namespace': [],
  'its ComputeDisk was deleted': ['DiskErased'],
  'rebuilds gave it up': ['DiskErased'],
  'its node died': ['NodeUnreachable', 'DeletionBlocked', 'DiskLost'],
  // drains.ts checks that a person has let it stay.
  'its drained node was removed': ['NodeUnreachable', 'DeletionBlocked', 'DiskLost'],
} as const satisfies Record<string, string[]>;
export type Loss = keyof typeof LOSSES;

/** These events repeat what the write before them has stored in a status or a ComputeDisk, so a crash may drop them. */
const STORED_REASONS = ['NodeUnreachable', 'DeletionBlocked', 'DiskAtRisk', 'DiskLost'];

export const describe = ({ cluster, name, node, data }: Volume) =>
  `disk ${name} (${data}) on ${node ?? `a claim of ${cluster}`}`;

/** A backup stands in for a disk only until a guest has used that disk. */
export function isLastCopy(world: World, volume: Volume) {
  const { cluster, data, bootCount } = volume;
  const backups = bootCount === 0 ? [...world.bucket.values()] : [];
  const others = [...world.listVolumes(cluster), ...backups].filter((each) => each !== volume);
  return data !== undefined && !others.some((each) => each.data?.startsWith(data));
}

/** `loss` is the cause if that is not the controller. */
export function destroy(cluster: Cluster, volume: Volume, loss?: Loss) {
  const { world } = cluster;
  const cause = loss ?? findPermission(cluster, volume);
  world.volumes.delete(volume);
  if (!isLastCopy(world, volume)) return;
  if (cause === undefined) return world.violate(`the last copy of ${describe(volume)} was erased`);
  world.log(`lost ${describe(volume)}: ${cause}`);
  world.seen.push(cause);
  if (cause === 'its ComputeDisk was deleted' || cause === 'rebuilds gave it up') checkAudited(cluster, volume);
  const owner = cluster.api.list(computeNodes).find((vm) => world.guestOf(vm) === volume.guest);
  // A VM that is deleted in the moment of its first boot has no disk that the controller knows of.
  const isUnknown = cause === 'deleted with its VM' && owner !== undefined && hasNoDiskYet(owner);
  const reasons: readonly string[] = isUnknown ? [] : LOSSES[cause];
  world.finalChecks.push(() => {
    // The target of a migration may have had all the data.
    if (reasons.length === 0 || !isLastCopy(world, volume) || hasEvent(world, volume, reasons)) return undefined;
    return `no event tells of ${describe(volume)}: ${cause}`;
  });
}

/** A workflow must name the disk before it goes, and must not end by saying that it has stayed. */
function checkAudited({ world, controller }: Cluster, volume: Volume) {
  const runs = controller.erasures.runs.filter(({ erasure }) => erasure.name === volume.name);
  if (runs.length === 0) world.violate(`no workflow names ${describe(volume)}`);
  for (const run of runs.filter(({ isOpen }) => isOpen))
    world.finalChecks.push(() =>
      run.progress.result?.outcome === 'NotErased' ? `the audit denies the erasure of ${describe(volume)}` : undefined,
    );
}

/** Whether a person has asked for the disk to be erased, and no VM has taken it back. */
export const isDiscarded = ({ guest, takenBy, isNamed }: Volume) =>
  isNamed || (takenBy === undefined && guest?.mayErase && guest.deletedAtMs !== undefined);

function findPermission(cluster: Cluster, volume: Volume): Loss | undefined {
  const holder = cluster.api.list(computeNodes).find((vm) => cluster.volumeOf(vm) === volume);
  if (holder === undefined && !volume.isNamed && isGivenUp(cluster, volume)) return 'rebuilds gave it up';
  if (!isDiscarded(volume) || (holder !== undefined && !isTerminating(holder))) return undefined;
  if (volume.isNamed) return 'its ComputeDisk was deleted';
  // The policy covers only the disk that the VM has, and none that a restore has replaced.
  return volume.guest?.root === volume.name ? 'deleted with its VM' : undefined;
}

/** The event must name the disk, or else be about its VM and name its node. */
function hasEvent(world: World, volume: Volume, reasons: readonly string[], from = 0) {
  const { cluster, name, node, guest, takenBy } = volume;
  return world.events.slice(from).some(({ reason, regarding, note, ...event }) => {
    const isOfVm = regarding.uid === (takenBy ?? guest)?.uid && node !== undefined && note.includes(node);
    const namesDisk = regarding.name === name || note.includes(name);
    const isTold = !event.isDropped || STORED_REASONS.includes(reason);
    return event.cluster === cluster && isTold && reasons.includes(reason) && (namesDisk || isOfVm);
  });
}

/** `from` is the number of events before the cordon. Whoever has let a disk stay is warned all the same. */
export function checkDrained({ world, name }: Cluster, node: string, from: number) {
  for (const volume of world.listVolumes(name, node)) {
    if (!isLastCopy(world, volume) || isDiscarded(volume)) continue;
    if (hasEvent(world, volume, ['DiskAtRisk'], from)) world.seen.push('a drain reported an only copy');
    else world.violate(`the drain has finished, and nothing reports ${describe(volume)}`);
  }
}

/** The name of the VM whose guest needs SATA and e1000. */
export const WITHOUT_VIRTIO = 'mail';

/** Every pod counts: that of a move, a recovery or a restore too. */
export function checkDevices(world: World, name: string, { diskBus, network }: VmDefinition) {
  const expected = name === WITHOUT_VIRTIO ? ['SATA', 'E1000'] : [undefined, undefined];
  if (diskBus !== expected[0] || network.model !== expected[1])
    world.violate(`a pod of ${name} has the bus ${diskBus} and the card ${network.model}`);
}

export function checkBoot(world: World, guest: Guest, volume: Volume) {
  const { data = '' } = volume;
  const { promised, returnsTo } = guest;
  const isAskedFor = returnsTo.has(data);
  if (promised ? !data.startsWith(promised.data!) : !isAskedFor && !data.startsWith(guest.data ?? ''))
    world.violate(`a guest that should have ${(promised ?? guest).data} boots ${describe(volume)}`);
  if (promised) world.seen.push('a guest got its replaced disk back');
  if (isAskedFor) returnsTo.clear();
  guest.promised = undefined;
}

/** For the first placement of a VM. It gets a new disk only if that was asked for, or no VM of its name has left one. */
export function checkFirstDisk(cluster: Cluster, vm: ComputeNode) {
  const { world } = cluster;
  const { metadata, spec, status } = vm;
  if ((spec.root.disk ?? spec.root.claimName) !== undefined) return;
  const choice = metadata.annotations?.[ROOT_DISK_ANNOTATION];
  const [guest, volume] = [world.guestOf(vm), cluster.volumeOf(vm)];
  const kept = world
    .listVolumes(cluster.name)
    .filter((each) => each.owner?.name === metadata.name && !each.name.startsWith('claim-'))
    .filter(
      (each) => isLastCopy(world, each) && !isDiscarded(each) && each.takenBy === undefined && each.bootCount > 0,
    );
  const wantsNew = choice === undefined ? spec.deletionPolicy === 'Delete' : choice.startsWith('new');
  if (volume?.data === undefined) {
    if (!wantsNew && kept.length > 0) world.violate(`${metadata.name} gets a new disk beside ${describe(kept[0]!)}`);
    return;
  }
  const isReplaced = (each: Volume) => volume.guest?.rebuilds && volume.guest.root === volume.name && each !== volume;
  const isOnly =
    kept.every((each) => each === volume || isReplaced(each)) && volume.image === JSON.stringify(spec.image);
  if (wantsNew || volume.owner?.name !== metadata.name || (choice === undefined ? !isOnly : choice !== volume.name))
    world.violate(`${metadata.name} takes ${describe(volume)} unasked`);
  if (status?.uuid !== volume.owner?.uuid || status?.mac !== volume.owner?.mac)
    world.violate(`${metadata.name} does not get the identity of ${describe(volume)}`);
  guest.data = volume.data;
  world.seen.push(choice === undefined ? 'a VM got its disk back' : 'a VM got the disk that was chosen');
}

export function checkRecovery(world: World, { data, returnsTo, promised }: Guest, snapshot: Snapshot) {
  if (![data, promised?.data, ...returnsTo].some((each) => each?.startsWith(snapshot.data)))
    world.violate(`recover replaces ${data} with ${snapshot.data}`);
}

/** For a refused undo. These are all the excuses that the documentation gives. */
export function checkRefusedUndo(cluster: Cluster, vm: ComputeNode, volume: Volume) {
  const { world, api, machines, localClaims } = cluster;
  const machine = machines.get(vm.status!.placement!.node)!;
  const isGone = !world.volumes.has(volume) || api.find(pods, erasePodRef(volume.name)) !== undefined;
  const isTaken = volume.takenBy !== undefined || volume.guest?.uid !== vm.metadata.uid;
  const node = volume.node ?? localClaims.get(volume.name) ?? machine.name;
  const isOutOfReach = machine.isDead || machine.drain || node !== machine.name;
  // A claim of the user has room for the root disk alone, and nobody expands it.
  const isNew = (name: string) =>
    cluster.volumeOf(vm)?.files?.[name] !== undefined && volume.files?.[name] === undefined;
  const isTooSmall = volume.name.startsWith('claim-') && listBesideRoot(vm.spec).some(isNew);
  if (!(isGone || isTaken || isOutOfReach || isTooSmall || isTerminating(vm) || activeMigration(vm)))
    world.violate(`${vm.metadata.name} cannot have ${describe(volume)} back`);
}

/** For a snapshot that retention removes. */
export function checkExpiry({ world, name, hasTakenOver }: Cluster, { record, cluster, data }: Snapshot) {
  const subject = `${name} removed backup ${record.backup} (${data})`;
  if (cluster !== name && !hasTakenOver) world.violate(`${subject}, which ${cluster} took`);
  if (![...world.bucket.values()].some((each) => each.record.vm.uuid === record.vm.uuid))
    world.violate(`${subject}, the last of its VM`);
  world.seen.push(cluster === name ? 'a backup expired' : 'a backup expired after a takeover');
}
