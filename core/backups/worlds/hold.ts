/**
 * Follows `spec.hooks`. The hold is stored before the first hook starts, and ends only once the second has succeeded or the
 * pod is gone. So whatever becomes of the copy, the controller or the object, a game is never left with its saving off.
 */
import type { BackupStatus } from '../../../crds/compute/compute-node-backup.ts';
import type { BackupHold } from '../../../crds/compute/world-backup.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { ownedByPod } from '../../admission/removal-run.ts';
import type { Cause } from '../../cause.ts';
import { type BuiltHookRun, buildHookRun } from '../../hooks/new-hook-run.ts';
import { isTerminal } from '../../hooks/phases.ts';
import { podArguments } from '../../pods/hook-arguments.ts';
import { hasRunningContainer } from '../../pods/predicates.ts';
import { type Backup, fail, isOpen } from '../../restic/backup.ts';
import { BACKUP_LABEL } from '../../restic/names.ts';
import { backoffMs } from '../../util/backoff.ts';
import { shortHash } from '../../util/hash.ts';
import type { Site } from './observation.ts';
import { isServer, processOf } from './servers.ts';

/** A hook that never ends would keep `after` from running. */
const DEADLINE_SECONDS = 300;
const TTL_SECONDS = 3600;
const FIRST_RETRY_MS = 5_000;
const MAX_RETRY_MS = 300_000;

export const listHookedServers = ({ spec }: Backup, { writers }: Site): Pod[] =>
  spec.hooks ? writers.filter((pod) => isServer(pod) && hasRunningContainer(pod)) : [];

export const findHeldPod = (hold: BackupHold | undefined, { writers }: Site): Pod | undefined =>
  writers.find(({ metadata }) => metadata.uid === hold?.podUid);

export function beginHold({ spec, status }: Backup, pod: Pod): BackupHold {
  const { name, uid = '' } = pod.metadata;
  return {
    stage: spec.hooks?.before ? 'Before' : 'Held',
    pod: name,
    podUid: uid,
    process: processOf(pod, spec.claim ?? ''),
    hookRun: `backup-before-${shortHash(`${status.transfer?.id}`)}`,
  };
}

export function advanceHold(backup: Backup, site: Site, nowMs: number): BackupStatus {
  const { spec, status } = backup;
  const { hold, transfer } = status;
  if (hold === undefined || findHeldPod(hold, site) === undefined) return { ...status, hold: undefined };
  const result = readResult(backup, site);
  if (hold.stage === 'Before') {
    if (result === undefined) return status;
    const next = result === 'passed' || !isOpen(backup) ? status : fail(status, result);
    return advanceHold({ ...backup, status: { ...next, hold: { ...hold, stage: 'Held' } } }, site, nowMs);
  }
  if (hold.stage === 'Held') {
    if (transfer !== undefined && transfer.stage !== 'Sent') return status;
    return { ...status, stepError: undefined, hold: spec.hooks?.after && runAgain({ ...hold, stage: 'After' }) };
  }
  if (hold.failedAt !== undefined) {
    const dueMs = Date.parse(hold.failedAt) + backoffMs((hold.failures ?? 1) - 1, FIRST_RETRY_MS, MAX_RETRY_MS);
    return nowMs < dueMs ? status : { ...status, hold: runAgain(hold) };
  }
  if (result === undefined) return status;
  if (result === 'passed') return { ...status, hold: undefined };
  const failure = { failures: (hold.failures ?? 0) + 1, failedAt: new Date(nowMs).toISOString() };
  return { ...status, hold: { ...hold, ...failure, message: result.message } };
}

const runAgain = (hold: BackupHold): BackupHold => ({
  ...hold,
  failedAt: undefined,
  hookRun: `backup-after-${shortHash(hold.hookRun)}`,
});

/** Undefined while the hook of the hold has not ended. */
function readResult({ status: { hold, stepError } }: Backup, { hookRun }: Site): 'passed' | Cause | undefined {
  if (hookRun?.metadata.name !== hold?.hookRun || hookRun === undefined)
    return stepError?.step === 'runWorldHook' ? { reason: 'HookFailed', message: stepError.message } : undefined;
  const { phase, message = phase } = hookRun.status ?? {};
  if (phase === 'Successful') return 'passed';
  const field = `spec.hooks.${hold?.stage.toLowerCase()}`;
  return isTerminal(phase)
    ? { reason: 'HookFailed', message: `${field}: HookRun ${hookRun.metadata.name} has failed: ${message}` }
    : undefined;
}

export const needsHookRun = ({ hold }: BackupStatus, { hookRun }: Site): boolean =>
  hold !== undefined && hold.stage !== 'Held' && hold.failedAt === undefined && hookRun?.metadata.name !== hold.hookRun;

/** The pod owns the run, so it outlasts the backup's object, and is measured while Temporal is unavailable. */
export function buildHoldRun(
  backup: Backup,
  which: 'before' | 'after',
  template: HookTemplate,
  pod: Pod,
): BuiltHookRun {
  const { metadata, spec, status } = backup;
  const step = spec.hooks![which]!;
  const built = buildHookRun({
    template,
    step: {
      ...step,
      activeDeadlineSeconds: step.activeDeadlineSeconds ?? template.spec.activeDeadlineSeconds ?? DEADLINE_SECONDS,
      ttlSecondsAfterFinished: TTL_SECONDS,
    },
    owner: pod,
    purpose: { type: 'backup', name: status.hold?.hookRun ?? '', podUid: pod.metadata.uid ?? '' },
    cause: `${which} the copy of ComputeNodeBackup ${metadata.name}`,
    builtIns: podArguments(pod),
  });
  if ('unresolved' in built) return built;
  const hookRun: HookRun = ownedByPod(built.hookRun, pod);
  hookRun.metadata.labels = { ...hookRun.metadata.labels, [BACKUP_LABEL]: metadata.name };
  return { ...built, hookRun };
}
