/** The stages and waits of one copy between a backup's pod and a VM's pod, for both kinds of backup. */

import type { BackupTransfer } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import type { Backup, BackupPlanOptions } from '../../restic/backup.ts';
import { explainMissingClass } from '../disks/disk.ts';
import { isAlive } from '../migration/peer.ts';
import { backupPodName } from './names.ts';
import type { ObservedVm } from './observation.ts';
import type { OwnSide } from './side.ts';

export interface BackupAttempt {
  backup: Backup;
  transfer: BackupTransfer;
  /** The backup's pod. */
  own: OwnSide;
  other: ObservedVm | undefined;
  options: BackupPlanOptions;
}

export type Unfinished = { kind: 'failed'; cause: Cause } | { kind: 'open'; transfer: BackupTransfer };

export const newTransfer = ({ vm: { metadata } }: ObservedVm, { newId, nowMs }: BackupPlanOptions): BackupTransfer => ({
  id: newId,
  computeNode: metadata.name,
  computeNodeUid: metadata.uid ?? '',
  stage: 'Creating',
  since: new Date(nowMs).toISOString(),
});

export const failed = (reason: string, message: string): Unfinished => ({ kind: 'failed', cause: { reason, message } });

export const vmDeleted = ({ computeNode }: BackupTransfer): Unfinished =>
  failed('ComputeNodeDeleted', `ComputeNode ${computeNode} was deleted`);

export const podLost = ({ metadata }: Backup): Unfinished =>
  failed('PodLost', `Pod ${backupPodName(metadata.name)} was deleted or has failed`);

export function enter(
  { transfer, options }: BackupAttempt,
  stage: BackupTransfer['stage'],
  podUid?: string,
): Unfinished {
  const since = new Date(options.nowMs).toISOString();
  return { kind: 'open', transfer: { ...transfer, stage, since, podUid, reason: undefined, message: undefined } };
}

/** Fails with `cause` once the timeout has passed since `since`. Without that, it waits for as long as it takes. */
export function wait({ transfer, options }: BackupAttempt, cause: Cause | undefined, since?: string): Unfinished {
  if (cause !== undefined && options.nowMs - Date.parse(since ?? '') > options.timeoutMs)
    return failed(cause.reason, cause.message);
  return { kind: 'open', transfer: { ...transfer, reason: cause?.reason, message: cause?.message } };
}

export function awaitPod(attempt: BackupAttempt): Unfinished {
  const { backup, transfer, own } = attempt;
  const { stepError } = backup.status;
  if (own.pod === undefined) return wait(attempt, stepError, stepError?.since);
  const message = `Waiting until the earlier pod ${own.pod.metadata.name} is gone`;
  return wait(attempt, { reason: 'PodTerminating', message }, transfer.since);
}

export function explainUnboundVolumeClaim(
  { backup, own: { missingClass } }: BackupAttempt,
  claimName: string | undefined,
): Cause {
  const { storageClassName } = backup.spec;
  const reason = 'ClaimNotBound';
  if (missingClass !== undefined)
    return { reason, message: `spec.storageClassName: ${explainMissingClass(missingClass, claimName)}` };
  const advice =
    storageClassName === undefined
      ? 'the cluster has a default StorageClass, or set spec.storageClassName'
      : `StorageClass ${storageClassName} (spec.storageClassName) exists and can provision it`;
  return { reason, message: `PersistentVolumeClaim ${claimName} has no volume. Check that ${advice}` };
}

export function findDeadVmNode({ vm, instance }: ObservedVm): Unfinished | undefined {
  if (instance === undefined || instance.node === 'Ready') return undefined;
  const subject = `Node ${vm.status?.placement?.node}, which runs ComputeNode ${vm.metadata.name},`;
  return failed('NodeUnreachable', `${subject} ${instance.node === 'Missing' ? 'was deleted' : 'is not ready'}`);
}

/** The failure of an admitted copy that has lost the VM's pod. A dead node comes first, because it takes its pods along. */
export function findInterruption(transfer: BackupTransfer, source: ObservedVm): Unfinished | undefined {
  const deadNode = findDeadVmNode(source);
  if (deadNode !== undefined) return deadNode;
  const { vm, instance } = source;
  const pod = instance?.pod;
  if (
    pod === undefined ||
    pod.metadata.uid !== transfer.podUid ||
    !isAlive(pod) ||
    vm.status?.activeCopy?.id !== transfer.id
  )
    return failed('Interrupted', `The pod of ComputeNode ${vm.metadata.name} was deleted or has failed`);
  return undefined;
}
