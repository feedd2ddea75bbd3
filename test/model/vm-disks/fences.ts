/** What is promised about a node that stops answering. Its guests may run until it is fenced, and not afterwards. */

import { diskName, listDisksOf } from '../../../core/compute-node/disks/disk.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { isOpen } from '../../../core/restic/backup.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { computeNodeBackups, computeNodes } from '../../../kubernetes/resource-types.ts';
import type { Cluster } from './cluster.ts';
import type { Guest } from './world.ts';

/** Enough for a migration to end, and for the old pod to go and the new one to start. */
const TICKS_TO_LEAVE = 30;

export const FENCE_SITUATIONS = [
  'a fenced VM started elsewhere',
  'a fenced VM moved and stayed off',
  'a fenced VM waited for room',
  'a fenced VM waited for a person',
  'a VM left a fenced node during a migration',
  'a node was fenced during a backup',
  'an automatic recovery was cancelled',
];

export function recordPower(cluster: Cluster, pod: Pod, guest: Guest, isRunning: boolean) {
  const { guests, name } = cluster.machines.get(pod.spec.nodeName!)!;
  guests.delete(pod.metadata.uid!);
  if (!isRunning) return;
  const other = [...cluster.machines.values()].find((each) => [...each.guests.values()].includes(guest));
  if (other) cluster.world.violate(`${pod.metadata.name} runs on ${name}, and a copy of it on ${other.name}`);
  guests.set(pod.metadata.uid!, guest);
}

const listDisks = (vm: ComputeNode) => listDisksOf({ ...vm, status: { placement: vm.status?.placement } });

const hasLocalDisk = ({ localClaims }: Cluster, vm: ComputeNode) =>
  listDisks(vm).some(({ claimName }) => claimName === undefined || localClaims.has(claimName));

/** For each write of a ComputeNode. Judges those that take it off its node without a person's command. */
export function checkDeparture(cluster: Cluster, before: ComputeNode, after: ComputeNode) {
  const { world, machines } = cluster;
  const { recovery, migration, placement, restore } = before.status ?? {};
  const { name, uid } = after.metadata;
  const node = placement?.node ?? '';
  if (recovery?.phase !== 'Pending' || recovery.cause !== undefined || world.guestOf(after).sentOff.has(node)) return;
  if (after.status?.recovery?.phase === 'Cancelled') world.seen.push('an automatic recovery was cancelled');
  if (after.status?.recovery?.phase !== 'Placed') return;
  const { isDead, isFenced } = machines.get(node)!;
  const [had, has] = [before, after].map((vm) => listDisks(vm).map(diskName).join());
  const faults = {
    'without a fence': !isDead || !isFenced,
    'despite recoveryPolicy Manual': after.spec.recoveryPolicy === 'Manual',
    'without a disk that is on it': hasLocalDisk(cluster, before),
    [`with the disks ${has} instead of ${had}`]: has !== had,
    'with a backup': after.status.recovery.backup !== undefined || after.status.restore?.id !== restore?.id,
    'without an event': !world.events.some((each) => each.reason === 'NodeFenced' && each.regarding.uid === uid),
  };
  for (const [fault, isMet] of Object.entries(faults)) if (isMet) world.violate(`${name} left ${node} ${fault}`);
  if (migration?.sourceNode === node && migration.phase !== 'Completed' && migration.targetNode !== undefined)
    world.seen.push('a VM left a fenced node during a migration');
}

const hasOpenBackup = ({ api }: Cluster, { metadata }: ComputeNode) =>
  api.list(computeNodeBackups).some((backup) => backup.spec.computeNode === metadata.name && isOpen(backup));

const isRestoring = ({ status: { restore, recovery } = {} }: ComputeNode) =>
  (restore && !restore.completedAt) || (recovery?.phase === 'Pending' && recovery.cause);

/** These are all the reasons to stay that the documentation gives. */
function needsAttention(cluster: Cluster, vm: ComputeNode) {
  const { migration } = vm.status!;
  const peer = migration?.peer && cluster.machines.get(migration.peer.node)!;
  // A node that has returned runs no pod until a person removes its taint.
  const isInDoubt = peer && (peer.isDead || peer.isFenced);
  return vm.spec.recoveryPolicy === 'Manual' || hasLocalDisk(cluster, vm) || isRestoring(vm) || isInDoubt;
}

/** For each tick. A VM that may leave a fenced node must do so, and must then run if it is meant to. */
export function checkProgress(cluster: Cluster) {
  const { world, machines, api, controller, isFull } = cluster;
  for (const vm of api.list(computeNodes)) {
    const guest = world.guestOf(vm);
    const { placement, power, reason, recovery } = vm.status ?? {};
    if (placement?.state !== 'Bound') continue;
    const { isDead, isFenced, deletedAtMs, drain, guests } = machines.get(placement.node)!;
    const mayLeave = isDead && isFenced && (deletedAtMs === undefined || recovery?.phase === 'Pending');
    const ticks = guest.strandedTicks;
    guest.strandedTicks = undefined;
    if (isTerminating(vm) || (!mayLeave && (ticks === undefined || isDead || isFenced || drain))) continue;
    if (mayLeave && hasOpenBackup(cluster, vm)) world.seen.push('a node was fenced during a backup');
    if (mayLeave && isRestoring(vm)) world.seen.push('a node was fenced during a restore');
    if (needsAttention(cluster, vm)) {
      if (mayLeave) world.seen.push('a fenced VM waited for a person');
    } else if (mayLeave && isFull) {
      if (reason === 'NoCapacity') world.seen.push('a fenced VM waited for room');
    } else if (!mayLeave && (power?.state === 'Stopped' || [...guests.values()].includes(guest))) {
      const outcome = power?.state === 'Stopped' ? 'moved and stayed off' : 'started elsewhere';
      if (recovery?.isAutomatic && recovery.phase === 'Placed') world.seen.push(`a fenced VM ${outcome}`);
    } else guest.strandedTicks = (ticks ?? 0) + Number(controller.isUp);
    if (guest.strandedTicks === TICKS_TO_LEAVE)
      world.violate(`${vm.metadata.name} is still down on ${placement.node}: ${vm.status?.message}`);
  }
}

export const hasStrandedVm = ({ api, world }: Cluster) =>
  api.list(computeNodes).some((vm) => world.guestOf(vm).strandedTicks !== undefined);
