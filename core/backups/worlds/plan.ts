/** Computes the status and the next step of a claim's ComputeNodeBackup. The status must be stored before the step runs. */
import type { BackupStatus, ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Condition, Pod } from '../../../crds/kubernetes.ts';
import { isRestartRequested } from '../../admission/requests.ts';
import { MAX_MESSAGE_LENGTH } from '../../cause.ts';
import { isActive, isTerminating } from '../../pods/predicates.ts';
import {
  type Backup,
  type BackupPlanOptions,
  isOpen,
  isRestoreOpen,
  isSettled,
  listConditions,
} from '../../restic/backup.ts';
import { isHalfRestored } from '../../restic/claim-lock.ts';
import { BACKUP_FINALIZER, BACKUP_LABEL } from '../../restic/names.ts';
import { taskIdOf } from '../../restic/pod.ts';
import { summarizeUpload } from '../../restic/queue.ts';
import { stampConditions } from '../../util/conditions.ts';
import { truncateText } from '../../util/truncate.ts';
import { advanceCopy, needsFinalizer } from './copy.ts';
import { advanceHold, needsHookRun } from './hold.ts';
import { needsLock, type Site, type WorldObservation } from './observation.ts';
import { findTurnObstacle, holdsGame } from './obstacles.ts';
import { isServer } from './servers.ts';

/** Each step is an activity type, so the names must not change. */
export type WorldStep =
  | 'addWorldFinalizer'
  | 'stopWorldServers'
  | 'runWorldHook'
  | 'createWorldPod'
  | 'deleteWorldPod'
  | 'removeWorldFinalizer';

export interface WorldPlan {
  status: BackupStatus;
  step: WorldStep | undefined;
}

/** Whether the plan needs `observation.site`. `hasPod` is true if the caches show a restic pod of this backup. */
export function needsSite(backup: Backup, observation: WorldObservation, hasPod: boolean): boolean {
  const { transfer, hold } = backup.status;
  if (hasPod || (transfer ?? hold) !== undefined) return true;
  if (!isOpen(backup)) return isRestoreOpen(backup);
  return needsLock(backup) || findTurnObstacle(backup, observation) === undefined;
}

export function planWorldBackup(
  stored: ComputeNodeBackup,
  observation: WorldObservation,
  options: BackupPlanOptions,
): WorldPlan {
  const having = (status: BackupStatus): Backup => ({ ...stored, status });
  const { site } = observation;
  let status = advanceCopy(having({ ...stored.status }), observation, options);
  if (site) status = advanceHold(having(status), site, options.nowMs);
  const step = nextStep(having(status), observation);
  const { phase, reason, message } = summarizeUpload(having(status), observation.repository);
  const summary = { phase, reason, message: shorten(message) };
  const restore = stored.spec.restore && (status.restore ?? { phase: 'Pending' as const, reason, message });
  status = {
    ...status,
    ...summary,
    // Until the backup has ended, the restore shows the backup's wait.
    restore: isOpen(having(status)) ? undefined : restore && { ...restore, message: shorten(restore.message) },
    hold: status.hold && { ...status.hold, message: shorten(status.hold.message) },
    stepError: status.stepError?.step === step ? status.stepError : undefined,
    observedGeneration: stored.metadata.generation,
  };
  const conditions = [...listConditions(summary), ...listWorldConditions({ ...status, restore })];
  return { step, status: { ...status, conditions: stampConditions(stored, conditions, options.nowMs) } };
}

const shorten = (text: string | undefined): string | undefined => text && truncateText(text, MAX_MESSAGE_LENGTH);

export const HOOK_FAILING = 'HookFailing';

function listWorldConditions({ restore, hold }: BackupStatus): Condition[] {
  const conditions: Condition[] = [];
  if (restore !== undefined) {
    const { phase, reason = phase, message } = restore;
    conditions.push({
      type: 'Restored',
      status: phase === 'Completed' ? 'True' : 'False',
      reason,
      message: shorten(message),
    });
  }
  if (hold?.failures) {
    const message = `Pod ${hold.pod} may not be saving, and the hook is repeated. ${hold.message}`;
    conditions.push({ type: HOOK_FAILING, status: 'True', reason: HOOK_FAILING, message });
  }
  return conditions;
}

export const listServersToStop = ({ writers }: Site): Pod[] =>
  writers.filter((pod) => isServer(pod) && isActive(pod) && !isRestartRequested(pod));

function nextStep(backup: Backup, { site, siblings, repository }: WorldObservation): WorldStep | undefined {
  const { metadata, spec, status } = backup;
  const { transfer, hold } = status;
  const isUnderWay = isOpen(backup) || isRestoreOpen(backup);
  const hasFinalizer = metadata.finalizers?.includes(BACKUP_FINALIZER);
  if (isUnderWay && needsFinalizer(backup) && !hasFinalizer) return 'addWorldFinalizer';
  const pod = site?.restic?.pod;
  const isOwn = pod?.metadata.labels?.[BACKUP_LABEL] === metadata.name;
  if (site && needsHookRun(status, site)) return 'runWorldHook';
  if (pod && isOwn && taskIdOf(pod) !== transfer?.id) return isTerminating(pod) ? undefined : 'deleteWorldPod';
  // The world would be down for as long as the maintenance takes.
  const mayStop = isUnderWay && spec.stop && !siblings.some(holdsGame) && !repository.object?.status?.task?.isExclusive;
  if (site && mayStop && listServersToStop(site).length > 0) return 'stopWorldServers';
  // The step itself ends this stage, because the pod exists before its Secret does.
  if (transfer?.stage === 'Creating') return hold?.stage === 'Before' ? undefined : 'createWorldPod';
  // Without its object, a half restored claim would have no lock.
  return hasFinalizer && isSettled(backup) && !isHalfRestored(backup) ? 'removeWorldFinalizer' : undefined;
}
