/** Chooses the steps of a migration. None of them waits for the copy. */

import type { Pod } from '../../../crds/kubernetes.ts';
import { tolerates } from '../../pods/node-taints.ts';
import { isTerminal, isTerminating } from '../../pods/predicates.ts';
import { CORDON_TAINT } from '../../well-known-keys.ts';
import { isMover } from '../disks/mover.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { listBypassedTaints } from '../pod/evicting-taints.ts';
import { awaitsRecovery, isTooYoungToReplace } from '../pod-replacement.ts';
import { metadataPatch } from '../pod-updates.ts';
import { restoreStateOf } from '../restore/state.ts';
import { isAccepted } from './advance.ts';
import { findObstacle } from './eligibility.ts';
import { asPeer, isAlive, peerInstance } from './peer.ts';
import { activeMigration, needsPodDespiteCordon } from './record.ts';

export const MIGRATION_STEPS = [
  'placeVmTarget',
  'createVmTarget',
  'relayVmMigration',
  'adoptVmTarget',
  'releaseVmPeer',
] as const;
type MigrationStep = (typeof MIGRATION_STEPS)[number];
type PodStep = 'createVmPod' | 'deleteVmPod';

/** While the migration is undecided, nothing else may change either pod. */
export function nextTransferStep(vm: PlacedVm, source: Instance, nowMs: number): MigrationStep | PodStep | undefined {
  const target = source.peer;
  if (target === undefined) return undefined;
  if (isAccepted(vm, source)) return 'adoptVmTarget';
  // A namespace that is being deleted takes no new pods, so neither agent could be asked again.
  if (isTerminating(vm) && !(isAlive(source.pod) && isAlive(target.pod)))
    return isDeletable(source.pod) ? 'deleteVmPod' : nextReleaseStep(target);
  if (listRelays(vm, source).length > 0) return 'relayVmMigration';
  const isForcedOut = vm.status.migration?.isForced && target.isFenced;
  const isDead = ({ pod }: Instance): boolean =>
    pod !== undefined && isTerminal(pod) && !isTooYoungToReplace(pod, nowMs);
  if (isDeletable(target.pod) && (isForcedOut || isDead(target))) return 'releaseVmPeer';
  if (isDeletable(source.pod) && isDead(source)) return 'deleteVmPod';
  // A lost pod is created again, because only its agent can tell what happened to the disk.
  if (needsPod(source) && !awaitsRecovery(vm)) return 'createVmPod';
  return needsPod(target) ? 'createVmTarget' : undefined;
}

const isDeletable = (pod: Pod | undefined): boolean => pod !== undefined && !isTerminating(pod);

const needsPod = ({ pod, node, runtime }: Instance): boolean =>
  pod === undefined && node === 'Ready' && runtime !== undefined;

/** The sides whose pod lacks the latest request. The target is first, because an abort must reach it before a yield. */
export function listRelays(vm: PlacedVm, source: Instance): [PlacedVm, Instance][] {
  const [targetVm, target] = [asPeer(vm), peerInstance(source)];
  if (targetVm === undefined || target === undefined || targetVm.status.placement.state !== 'Bound')
    return isOutOfDate([vm, source]) ? [[vm, source]] : [];
  const sides: [PlacedVm, Instance][] = [
    [targetVm, target],
    [vm, source],
  ];
  return sides.filter(isOutOfDate);
}

const isOutOfDate = ([vm, instance]: [PlacedVm, Instance]): boolean =>
  instance.pod !== undefined && !isTerminal(instance.pod) && metadataPatch(vm, instance) !== undefined;

/** Removes the side that does not have the disk. On a node that is down, that waits until the node is fenced. */
export function nextReleaseStep(peer: Instance | undefined): 'releaseVmPeer' | undefined {
  if (peer === undefined) return undefined;
  if (peer.pod !== undefined) return isTerminating(peer.pod) ? undefined : 'releaseVmPeer';
  return peer.node === 'Ready' || peer.isFenced ? 'releaseVmPeer' : undefined;
}

export const needsTarget = (vm: PlacedVm, instance: Instance): boolean =>
  activeMigration(vm)?.phase === 'Pending' && findObstacle(vm, instance) === undefined;

/** True for a pod that replaced an evicted one before the migration began, and that the cordon keeps from the disk. */
export const isBlockedByCordon = (vm: PlacedVm, instance: Instance): boolean =>
  bypassesScheduler(vm, instance) ||
  (instance.isCordoned === true &&
    needsPodDespiteCordon(vm) &&
    ![{ key: CORDON_TAINT, effect: 'NoSchedule' }, ...listBypassedTaints(instance)].every((taint) =>
      tolerates(instance.pod?.spec.tolerations, taint),
    ));

/**
 * For a node that is being removed. The pod must not tolerate the taint, because Karpenter deletes a node without waiting
 * for such pods. The kubelet ignores NoSchedule taints. Only the scheduler binds the new claims of a restore.
 */
export const bypassesScheduler = (vm: PlacedVm, { isBeingRemoved }: Instance): boolean =>
  isBeingRemoved === true &&
  (vm.status.placement.state === 'Bound' || (isMover(vm) && activeMigration(vm) === undefined)) &&
  needsPodDespiteCordon(vm) &&
  restoreStateOf(vm).stage !== 'copyingInPlace';
