/** How a restore from a repository shows in the phase, the conditions and the events of its VM. */
import type { Restore } from '../../../crds/compute/restore.ts';
import type { Cause } from '../../cause.ts';
import { outcomeOf } from '../../restic/outcome.ts';
import { DAMAGED } from '../../restic/protocol.ts';
import { UEFI_FILE } from '../../restic/record.ts';
import { type Instance, isPlaced, type PlacedVm, type Vm, type VmObservation } from '../observation.ts';
import { findRestoreObstacle, hasPreparedVolumes } from './advance.ts';
import { activeRestore, awaitsUserData, bytesOf, fieldOf, fileOf } from './record.ts';
import { formatRecoverCommand } from './recover.ts';
import { restoreStateOf } from './state.ts';

type Summary = Cause & { phase: 'Provisioning' | 'Failed' };

/** Undefined if the VM waits for something else, such as its own pod. */
export function summarizeRepositoryRestore(vm: Vm, observation: VmObservation, nowMs: number): Summary | undefined {
  const restore = activeRestore(vm);
  if (restore === undefined || !isPlaced(vm) || observation.kind !== 'instance' || observation.node !== 'Ready')
    return undefined;
  if (!awaitsUserData(vm) && !hasPreparedVolumes(vm, observation)) return undefined;
  const { phase, reason, message } = summarizeAttempt(vm, restore, observation, nowMs);
  const advice = adviseOtherBackup(vm, reason);
  return { phase, reason, message: `ComputeNodeBackup ${restore.backup}: ${message}${advice ? `. ${advice}` : ''}` };
}

function adviseOtherBackup(vm: Vm, reason: string): string | undefined {
  if (reason !== DAMAGED && reason !== 'SnapshotMissing') return undefined;
  if (restoreStateOf(vm).stage === 'copyingInPlace') return 'You can restore another backup in place';
  return vm.status.recovery === undefined
    ? 'Create the VM again with another spec.image.backup'
    : `To use an older backup, run ${formatRecoverCommand(vm, vm.status.recovery.node)} again`;
}

const restoring = (message: string): Summary => ({ phase: 'Provisioning', reason: 'RestoringBackup', message });

/** A retry shows the last failure until it makes progress, so the phase is steady while a bucket is down. */
function summarizeAttempt(vm: PlacedVm, restore: Restore, instance: Instance, nowMs: number): Summary {
  const { task, failure } = restore;
  const pod = task && instance.restorePod;
  const { diskBytes = 0, diskTotalBytes = 0 } = pod?.report?.progress ?? {};
  if (diskBytes > 0 && diskTotalBytes > 0)
    return restoring(`Restoring the disks, ${Math.floor((100 * diskBytes) / diskTotalBytes)}%`);
  if (vm.status.stepError !== undefined) return { phase: 'Failed', ...vm.status.stepError };
  if (failure?.reason === DAMAGED) return { phase: 'Failed', ...failure };
  const obstacle = task === undefined ? findRestoreObstacle(vm, restore, instance) : undefined;
  if (obstacle !== undefined) return { phase: obstacle.isLasting ? 'Failed' : 'Provisioning', ...obstacle };
  if (failure !== undefined)
    return {
      phase: 'Failed',
      reason: 'RestoreFailed',
      message: `The restore is retried after ${failure.reason}: ${failure.message}`,
    };
  const outcome = pod && outcomeOf(pod, { nowMs, timeoutMs: Number.POSITIVE_INFINITY });
  if (outcome?.kind === 'starting' && outcome.cause.reason !== 'WaitingForPod') return restoring(outcome.cause.message);
  return restoring(awaitsUserData(vm) ? 'Fetching the user data' : 'Restoring the disks');
}

export const describeSource = ({ backup, source, takenAt }: Restore): string =>
  `ComputeNodeBackup ${backup}, which has the data of ComputeNode ${source.namespace}/${source.name} (UUID ${source.uuid}) as of ${takenAt}`;

export function describeResult(restore: Restore): string {
  const fields = restore.disks?.filter(({ isKept }) => !isKept).map(fieldOf);
  return `Restored ${fields?.join(', ') || 'no disk'} from ${describeSource(restore)}`;
}

const adviseCopy = (backup: string): string =>
  `If the data of a claim is gone, restore a copy with holdfast vm restore ${backup} --name NEW_NAME`;

export const explainUnusedBackup = (backup: string): Cause => ({
  reason: 'BackupNotUsed',
  message: `ComputeNodeBackup ${backup} was not used, because no volume is tied to the dead node. ${adviseCopy(backup)}`,
});

/** How the VM differed from its backup when the restore ended. */
export function explainPartialRestore({ status: { restore } }: Vm): Cause | undefined {
  if (restore?.completedAt === undefined) return undefined;
  const { backup, takenAt, files, disks = [] } = restore;
  const describeKept = (isInBackup: boolean): string[] =>
    disks
      .filter((disk) => disk.isKept && (bytesOf(restore, disk) !== undefined) === isInBackup)
      .map((disk) => `${fieldOf(disk)} in ${disk.volume}`);
  const [kept, absent] = [describeKept(true), describeKept(false)];
  const unlisted = files
    .map(({ name }) => name)
    .filter((name) => name !== UEFI_FILE && !disks.some((disk) => fileOf(disk) === name));
  const parts = [
    kept.length > 0 &&
      `These disks kept their data, which may be newer than ComputeNodeBackup ${backup} of ${takenAt}: ${kept.join(', ')}. ${adviseCopy(backup)}`,
    absent.length > 0 &&
      `These disks are not in ComputeNodeBackup ${backup}, so they kept their data, or are empty if they are new: ${absent.join(', ')}`,
    unlisted.length > 0 &&
      `These disks of ComputeNodeBackup ${backup} were not restored, because spec.dataDisks did not list them: ${unlisted.join(', ')}`,
  ].filter(Boolean);
  return parts.length === 0
    ? undefined
    : { reason: disks.some(({ isKept }) => isKept) ? 'DiskKept' : 'DiskNotListed', message: parts.join('. ') };
}
