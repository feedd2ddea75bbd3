/**
 * Builds the record of a stop. Whoever has a permit of `advanceStop` stores it before the write, so a crash cannot lose it.
 * settle.ts then decides whether the stop has happened.
 */
import { AUDIT_RECORD, HOLDFAST_API_VERSION } from '../../crds/api.ts';
import type { AuditRecord, AuditRecordSpec, StopRecord } from '../../crds/audit-record.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isRemovalAllowed } from '../admission/protection.ts';
import { findRestartRequester, isRestartRequested } from '../admission/requests.ts';
import { claimExpiresAtMs, fleetOf, isClaimed, isClaimedForMatch } from '../claims/claim.ts';
import { hasOpenClaim } from '../claims/end.ts';
import { asksBeforeStop } from '../game-stop/decide.ts';
import { findStopHookType } from '../game-stop/hook.ts';
import { mayCutOffPlayers } from '../game-stop/last-check.ts';
import type { Count, Grounds } from '../game-stop/types.ts';
import { runningContainers } from '../pods/containers.ts';
import {
  conditionOf,
  deletionRequestedAtMs,
  hasRunningContainer,
  hasStarted,
  isActive,
  isTerminating,
  revisionNameOf,
} from '../pods/predicates.ts';
import { hasEvictionsReviewed } from '../pods/protected.ts';
import { shortHash } from '../util/hash.ts';

export type Reasons = Pick<
  StopRecord,
  'cause' | 'user' | 'command' | 'force' | 'fieldManager' | 'reason' | 'isInPlace' | 'revision'
>;

/** `pod` is as it was before the stop. */
interface StoppedServer extends Partial<Grounds> {
  pod: Pod;
  workload: WorkloadOrGuard;
  count?: Count;
  nowMs: number;
}

export const hashImages = ({ spec }: Pod): string =>
  shortHash(String(runningContainers(spec).map(({ image }) => image)));

export const toRecord = (name: string, spec: AuditRecordSpec): AuditRecord => ({
  apiVersion: HOLDFAST_API_VERSION,
  kind: AUDIT_RECORD.kind,
  metadata: { name },
  spec,
});

/** A fleet stops servers all day. Those that are free, or whose match is over, are only counted. */
export function isRecorded({ pod, workload, count, nowMs }: StoppedServer): boolean {
  if (!isActive(pod)) return false;
  if (findRestartRequester(pod) !== undefined) return true;
  if (!hasStarted(pod) && !hasRunningContainer(pod)) return false;
  if (workload.kind !== 'GameDeployment' || workload.spec.fleet === undefined)
    return hasEvictionsReviewed(workload) || asksBeforeStop(workload, 'restart') || isRestartRequested(pod);
  const hasMatch = hasOpenClaim(pod, workload) && nowMs < claimExpiresAtMs(pod, fleetOf(workload));
  return hasMatch || (typeof count === 'number' && count > 0);
}

/** Every attempt of one stop gives the same name. A pod is deleted once, and an update in place ends certain processes. */
function nameOf(pod: Pod, isInPlace = false): string {
  const { uid = '' } = pod.metadata;
  const processes = (pod.status?.containerStatuses ?? []).map(({ containerID }) => containerID);
  return isInPlace ? `${uid}-${shortHash([hashImages(pod), ...processes].join())}` : uid;
}

export function buildStopRecord(server: StoppedServer, reasons: Reasons): AuditRecord {
  const { pod, workload, permit, hook, count, nowMs } = server;
  const { namespace = '', name, uid: podUid = '' } = pod.metadata;
  const stop: StopRecord = {
    time: new Date(nowMs).toISOString(),
    podUid,
    revision: revisionNameOf(pod),
    images: hashImages(pod),
    ...reasons,
    players: typeof count === 'number' ? count : permit === 'stopped' ? 0 : undefined,
    isClaimed:
      (count === 0 ? isClaimedForMatch(pod) : isClaimed(pod)) || reasons.cause === 'GameServerDeletion' || undefined,
    isForced: (permit !== undefined && mayCutOffPlayers(permit)) || (!reasons.isInPlace && isRemovalAllowed(pod)),
    hook,
  };
  const owner = { namespace, kind: workload.kind, name: workload.metadata.name };
  return toRecord(nameOf(pod, reasons.isInPlace), { ...owner, pod: name, stop });
}

/** For a pod that has gone without a permit, as with its node or its namespace. `after` is the first version that shows that. */
export function buildUnpermittedRecord(server: StoppedServer, after: Pod): AuditRecord {
  const disruption = conditionOf(after, 'DisruptionTarget');
  // A request that still waited has not caused this.
  const requester = findRestartRequester(after);
  const reasons: Reasons =
    disruption?.status === 'True'
      ? { cause: 'Disruption', reason: disruption.reason?.slice(0, 1024) }
      : requester?.force
        ? requester
        : { cause: 'Deletion' };
  const nowMs = (isTerminating(after) && deletionRequestedAtMs(after)) || server.nowMs;
  // The count is that of the last poll, and somebody may have joined since.
  return buildUnawaitedRecord({ ...server, count: server.count || undefined, nowMs }, reasons);
}

/** For a removal that has waited for neither the players nor the hook. */
export function buildUnawaitedRecord(server: StoppedServer, reasons: Reasons): AuditRecord {
  const record = buildStopRecord(
    { ...server, hook: findStopHookType(server.workload, 'eviction') && 'unawaited' },
    reasons,
  );
  return { ...record, spec: { ...record.spec, stop: { ...record.spec.stop!, isForced: true } } };
}
