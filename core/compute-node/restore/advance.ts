/** Restores a VM from a repository: pins the snapshot, records the result of each restic pod, and chooses the steps. */

import type { Restore } from '../../../crds/compute/restore.ts';
import type { Cause } from '../../cause.ts';
import { isTerminating } from '../../pods/predicates.ts';
import { outcomeOf } from '../../restic/outcome.ts';
import { taskIdOf } from '../../restic/pod.ts';
import { backoffMs } from '../../util/backoff.ts';
import { truncateText } from '../../util/truncate.ts';
import { findOutdatedAgent } from '../agent-protocol.ts';
import { backupToRestore, findBackupProblem } from '../backup/restored-vm.ts';
import { isPodOutdated } from '../machine-change.ts';
import type { Clock } from '../migration/abort.ts';
import { isAlive } from '../migration/peer.ts';
import { type Instance, isPlaced, type PlacedVm, type Vm, type VmObservation } from '../observation.ts';
import { targetNodeOf } from '../pod/node-affinity.ts';
import { ownVmPod } from '../pod/own-pod.ts';
import {
  activeRestore,
  awaitsUserData,
  beginRestore,
  fileOf,
  includesDisk,
  listPendingDisks,
  listPlacedDisks,
  removesData,
  restorePodName,
} from './record.ts';
import { restoreStateOf } from './state.ts';

export const RESTORE_STEPS = [
  'restoreVmUserData',
  'restoreVmDisks',
  'deleteVmRestorePod',
  'completeVmRestore',
] as const;
type RestoreStep = (typeof RESTORE_STEPS)[number];

const FIRST_RETRY_MS = 5_000;
const MAX_RETRY_MS = 300_000;
const MAX_MESSAGE_LENGTH = 768;

/** Returns the new `status.restore`. */
export function advanceRestore(vm: Vm, observation: VmObservation, clock: Clock): Restore | undefined {
  const { restore } = vm.status;
  if (restore === undefined) return pinImage(vm, observation);
  if (restore.task === undefined || !isPlaced(vm) || observation.kind !== 'instance') return restore;
  if (isWithdrawn(vm, observation)) return { ...restore, task: undefined };
  const { restorePod } = observation;
  const { nowMs, schedulingTimeoutMs: timeoutMs } = clock;
  if (restorePod === undefined || taskIdOf(restorePod.pod) !== restore.task.id)
    return failTask(restore, { reason: 'PodLost', message: `Pod ${restorePodName(vm)} was deleted` }, nowMs);
  const outcome = outcomeOf(restorePod, { nowMs, timeoutMs });
  if (outcome.kind === 'failed') return failTask(restore, outcome.cause, nowMs);
  // The user data does not belong in the status, so a step stores it.
  if (outcome.kind !== 'succeeded' || restore.task.disks === undefined) return restore;
  const earlier = restore.disks?.filter((disk) => includesDisk(listPlacedDisks(vm), disk)) ?? [];
  const added = restore.task.disks.map((disk) =>
    outcome.report.kept?.includes(fileOf(disk)) ? { ...disk, isKept: true } : disk,
  );
  return { ...restore, task: undefined, failure: undefined, disks: [...earlier, ...added] };
}

function pinImage(vm: Vm, { source }: VmObservation): Restore | undefined {
  const backup = backupToRestore(vm) === undefined ? undefined : source?.backup;
  return backup && !findBackupProblem(vm, backup) ? beginRestore(vm.metadata.uid ?? '', backup) : undefined;
}

/** True if the pod writes to volumes that the VM gives up, or holds them on a node that it leaves. */
function isWithdrawn(vm: PlacedVm, { restorePod }: Instance): boolean {
  const { placement, restore } = vm.status;
  if (isTerminating(vm) || restoreStateOf(vm).request !== 'none' || placement.state === 'Releasing') return true;
  if (restorePod !== undefined && targetNodeOf(restorePod.pod) !== placement.node) return true;
  return restore?.task?.disks?.some((disk) => !includesDisk(listPlacedDisks(vm), disk)) === true;
}

export const failTask = (restore: Restore, { reason, message }: Cause, nowMs: number): Restore => ({
  ...restore,
  task: undefined,
  failure: {
    attempts: (restore.failure?.attempts ?? 0) + 1,
    at: new Date(nowMs).toISOString(),
    reason,
    message: truncateText(message, MAX_MESSAGE_LENGTH),
  },
});

/** True for a pod whose result is stored, or whose task never was. */
export const hasSpareRestorePod = ({ status }: PlacedVm, { restorePod }: Instance): boolean =>
  restorePod !== undefined && !isTerminating(restorePod.pod) && status.restore?.task === undefined;

export function nextRestoreStep(vm: PlacedVm, instance: Instance, nowMs: number): RestoreStep | undefined {
  const restore = activeRestore(vm);
  if (restore === undefined) return undefined;
  const { restorePod } = instance;
  if (restorePod !== undefined)
    return restore.task !== undefined && restorePod.report?.state === 'succeeded' ? 'restoreVmUserData' : undefined;
  const mayStart = instance.node === 'Ready' && isDue(restore, nowMs) && !findRestoreObstacle(vm, restore, instance);
  if (awaitsUserData(vm)) return mayStart ? 'restoreVmUserData' : undefined;
  if (!hasPreparedVolumes(vm, instance)) return undefined;
  if (listPendingDisks(vm, restore).length === 0) return 'completeVmRestore';
  return mayStart ? 'restoreVmDisks' : undefined;
}

const isDue = ({ failure }: Restore, nowMs: number): boolean =>
  failure === undefined ||
  nowMs - Date.parse(failure.at) >= backoffMs(failure.attempts - 1, FIRST_RETRY_MS, MAX_RETRY_MS);

/** A new directory belongs to root until the first init container has run. An agent fails if another pod has its lock. */
export function hasPreparedVolumes(vm: PlacedVm, { pod, agent }: Instance): boolean {
  if (pod === undefined || !isAlive(pod) || isPodOutdated(vm, pod) || vm.status.placement.state !== 'Bound')
    return false;
  return agent === undefined ? ownVmPod(pod).status?.phase === 'Running' : agent.state !== 'failed';
}

/** Why no restic pod may start. A repair of the repository can end a snapshot's problem, so none of these is final. */
export function findRestoreObstacle(
  vm: PlacedVm,
  restore: Restore,
  instance: Instance,
): (Cause & { isLasting?: boolean }) | undefined {
  const { source, runtime } = instance;
  const problem = source?.backup?.status?.snapshot?.problem;
  if (problem !== undefined) {
    const message = `The snapshot is ${problem === 'Damaged' ? 'damaged' : 'not in the repository'}`;
    return { reason: problem, message, isLasting: true };
  }
  const subject = `ComputeBackupRepository ${restore.repository}`;
  if (source?.repository === undefined)
    return { reason: 'RepositoryNotFound', message: `${subject} does not exist`, isLasting: true };
  if (removesData(source.repository))
    return { reason: 'WaitingForRepository', message: `${subject} is removing old data` };
  // The restic pod has the image of the node agent, whatever the VM's own agent is.
  const outdated = findOutdatedAgent(vm, runtime ? { ...instance, agent: undefined } : instance);
  if (outdated !== undefined) return { ...outdated, isLasting: true };
  return runtime ? undefined : { reason: 'NodeAgentNotReady', message: 'The node agent is not ready' };
}
