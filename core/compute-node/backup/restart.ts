/**
 * A backup of either kind starts again if it loses its own pod or the VM's, as in a drain. A PodDisruptionBudget on its
 * pod would hold up a drain for hours, and would not help against preemption, a deleted node or the cap on drains.
 */
import type { BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Cause } from '../../cause.ts';
import { explainDeadNode } from '../../pods/container-problems.ts';
import { conditionOf, isTerminating } from '../../pods/predicates.ts';
import type { Backup, BackupPlanOptions, BackupSummary } from '../../restic/backup.ts';
import { backoffMs } from '../../util/backoff.ts';
import { isAlive } from '../migration/peer.ts';
import { activeMigration } from '../migration/record.ts';
import { type BackupAttempt, findDeadVmNode, type Unfinished } from './attempt.ts';
import { backupPodName } from './names.ts';
import { type BackupObservation, isPodOfTransfer } from './observation.ts';

const MAX_RESTARTS = 10;
/** The first delay lets the VM's migration go first. The later ones outlast the drains of a whole node pool. */
const FIRST_DELAY_MS = 10_000;
const MAX_DELAY_MS = 600_000;

const drained = (node: string | undefined, text: string): Cause => ({
  reason: 'NodeDrained',
  message: `The drain of node ${node} ${text}`,
});

/** An evicted pod can be gone before it is observed again. */
export function recordPodNode(backup: Backup, { cluster }: BackupObservation): Backup {
  const { transfer } = backup.status;
  const pod = cluster.kind === 'objects' ? cluster.pod : undefined;
  if (transfer === undefined || pod === undefined || !isPodOfTransfer(backup, pod)) return backup;
  return { ...backup, status: { ...backup.status, transfer: { ...transfer, node: pod.spec.nodeName } } };
}

/** Returns the backup's new status if something outside it has ended the attempt. */
export function interrupt(attempt: BackupAttempt, outcome: Unfinished): BackupStatus | undefined {
  const { backup, other, options } = attempt;
  if (other === undefined) return undefined;
  const cause = outcome.kind === 'failed' ? (findLostVmPod(attempt) ?? findLostPod(attempt)) : findUrgentMove(attempt);
  if (cause === undefined) return undefined;
  // What describes the copy must not outlive it. The rest is needed to clean up.
  const { observedGeneration, conditions, computeNodeUid, startedAt, damageFoundAt, restarts } = backup.status;
  const { cluster, clusterUid, claimName } = backup.status;
  const kept = { observedGeneration, conditions, computeNodeUid, startedAt, damageFoundAt, restarts };
  const status: BackupStatus = { ...kept, cluster, clusterUid, claimName, transfer: undefined };
  const count = (restarts?.count ?? 0) + 1;
  if (count <= MAX_RESTARTS)
    return restarting({ ...status, restarts: { count, at: new Date(options.nowMs).toISOString(), ...cause } });
  const message = `${cause.message}. The backup has already started again ${MAX_RESTARTS} times`;
  return outcome.kind === 'failed' ? { ...status, phase: 'Failed', reason: cause.reason, message } : undefined;
}

const restarting = (status: BackupStatus): BackupStatus => ({
  ...status,
  phase: 'Pending',
  reason: 'Restarting',
  message: `${status.restarts?.message}. The backup starts again`,
});

/** The pods decide, because the agents report only what follows from a loss, such as a broken connection. */
function findLostVmPod({ transfer, other }: BackupAttempt): Cause | undefined {
  if (transfer.podUid === undefined || other?.instance === undefined) return undefined;
  const { pod, isCordoned } = other.instance;
  const deadNode = findDeadVmNode(other);
  if (deadNode?.kind === 'failed') return deadNode.cause;
  if (isAlive(pod) && pod?.metadata.uid === transfer.podUid) return undefined;
  const subject = `pod of ComputeNode ${transfer.computeNode}`;
  if (isCordoned) return drained(other.vm.status?.placement?.node, `evicted the ${subject}`);
  return { reason: 'Interrupted', message: `The ${subject} was deleted or has failed` };
}

/** A pod that has crashed would do so again. One that could not be given its Secret was deleted by the controller. */
function findLostPod({ backup, transfer, own: { pod, isNodeDown, isNodeCordoned } }: BackupAttempt): Cause | undefined {
  const hasPod = pod !== undefined && isPodOfTransfer(backup, pod);
  if (transfer.stage === 'Creating' && (!hasPod || backup.status.stepError !== undefined)) return undefined;
  if (hasPod && isNodeDown) return explainDeadNode(pod);
  if (hasPod && !isTerminating(pod) && conditionOf(pod, 'DisruptionTarget')?.status !== 'True') return undefined;
  const name = backupPodName(backup.metadata.name);
  if (isNodeCordoned) return drained(transfer.node, `evicted pod ${name}`);
  return { reason: 'PodLost', message: `Pod ${name} was evicted or deleted` };
}

/**
 * A migration waits for a copy, but the cap on drains would then shut the guest down. A copy that began during the
 * migration's wait goes on, because that migration is held up by something else.
 */
function findUrgentMove({ backup, transfer, other }: BackupAttempt): Cause | undefined {
  if (other?.instance?.drainDeadline === undefined || other.vm.status?.activeCopy?.id !== transfer.id) return undefined;
  const requestedAt = activeMigration(other.vm)?.transitions[0]?.at;
  if (!(Date.parse(backup.status.startedAt ?? '') < Date.parse(requestedAt ?? ''))) return undefined;
  const text = `has a time limit, so ComputeNode ${transfer.computeNode} moves first`;
  return drained(other.vm.status.placement?.node, text);
}

/** A failure after a restart, such as a pod that fits on no other node, may follow from the drain too. */
export function explainFailure({ status = {} }: ComputeNodeBackup, summary: BackupSummary): BackupSummary {
  const { phase, restarts } = status;
  if (restarts === undefined || phase === 'Failed' || summary.phase !== 'Failed') return summary;
  return { ...summary, message: `${summary.message}. The backup was interrupted earlier: ${restarts.message}` };
}

/** For a backup without a transfer. Returns its status until the delay has passed, and the earlier attempt has left nothing. */
export function awaitRestart(
  { metadata, status }: Backup,
  { cluster }: BackupObservation,
  { nowMs, timeoutMs }: BackupPlanOptions,
): BackupStatus | undefined {
  const { restarts, startedAt = '' } = status;
  if (restarts === undefined || Date.parse(startedAt) > Date.parse(restarts.at)) return undefined;
  const waitedMs = nowMs - Date.parse(restarts.at);
  if (cluster.kind === 'none')
    return waitedMs < backoffMs(restarts.count - 1, FIRST_DELAY_MS, MAX_DELAY_MS) ? restarting(status) : undefined;
  if (cluster.kind !== 'objects') return status;
  const { pod, claims } = cluster;
  if (pod === undefined && !claims.includes(status.claimName ?? ''))
    return restarting({ ...status, cluster: undefined, clusterUid: undefined, claimName: undefined });
  // Nothing removes the pod of a dead node, and the next one needs its name.
  if (pod === undefined || !isTerminating(pod) || !cluster.isNodeDown || waitedMs <= timeoutMs)
    return restarting(status);
  const message = `The backup cannot start again while pod ${backupPodName(metadata.name)} remains on a node that is not ready`;
  return { ...status, phase: 'Failed', reason: 'NodeUnreachable', message };
}
