/** Sums up a workload in one row. */
import { printable } from '../../../client/compute-node/status-text.ts';
import { findMembership } from '../../../client/release/membership.ts';
import { SCALED_TO_ZERO } from '../../../core/deployment/rollout-status.ts';
import { REPLICA_FAILURE } from '../../../core/outcome/deployment.ts';
import { NOT_OBSERVED } from '../../../core/outcome/outcome.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { OUTAGE_CONDITION } from '../../../core/workload/outage/status.ts';
import type { DeploymentCondition } from '../../../crds/deployment.ts';
import type { PodTemplateSpec } from '../../../crds/kubernetes.ts';
import type { Badge, ProgressCount, Row, Status } from '../../protocol/pages.ts';
import { findSince, toWords } from '../badges.ts';
import { findOutcomeWait, type Rollout } from './rollout.ts';

/** Pods take a while to start after a scale-out, which needs nobody. */
const NOT_READY_AFTER_MS = 120_000;

const LABELS: Readonly<Record<string, string>> = {
  RolloutAborted: 'Aborted',
  PausedByStepBasedHook: 'Hook failed',
  GateFailed: 'Hook failed',
  PostInplaceHookFailed: 'Hook failed',
  ProgressDeadlineExceeded: 'Past deadline',
  PartitionReached: 'Partition reached',
  WaitsForDeletion: 'Waits for deletion',
  Suspended: 'Suspended',
};

export function toWorkloadRow(rollout: Rollout, nowMs: number): Row {
  const { workload, open, steps } = rollout;
  const { kind, metadata, spec } = workload;
  const isAtStep = open?.step !== undefined && !open.isAborted && workload.status?.release?.gate !== 'Waiting';
  return {
    ...{ kind, namespace: metadata.namespace ?? '', name: metadata.name },
    status: toStatus(rollout, nowMs),
    position: isAtStep ? describePosition(open.step ?? 0, steps.length) : undefined,
    progress: spec.replicas === 0 ? undefined : toProgress(rollout),
    detail: listImages(spec.template),
    release: findMembership(workload)?.name,
  };
}

const describePosition = (step: number, count: number): string => (step < count ? `Step ${step}` : 'Final update');

export const listImages = ({ spec }: PodTemplateSpec): string =>
  printable(spec?.containers?.map(({ image }) => image).join(', '));

function toProgress({ workload: { spec, status = {} }, open, outcome }: Rollout): ProgressCount {
  const total = spec.replicas ?? 1;
  if (open === undefined || open.isAborted) return { done: status.readyReplicas ?? 0, total, unit: 'ready' };
  return { done: outcome.pods?.updatedReady ?? 0, total, unit: 'updated' };
}

function toStatus(rollout: Rollout, nowMs: number): Status {
  const { workload, outcome, open } = rollout;
  const { conditions } = workload.status ?? {};
  const message = printable(outcome.message);
  if (workload.metadata.deletionTimestamp !== undefined)
    return { tone: 'idle', label: 'Deleting', message: 'The workload is being deleted' };
  const outage = findCondition(conditions, OUTAGE_CONDITION);
  if (outage !== undefined)
    return {
      tone: 'waiting',
      label: 'Outage mode',
      message: printable(outage.message),
      since: outage.lastTransitionTime ?? undefined,
    };
  if (outcome.state === 'completed')
    return { ...(workload.spec.replicas === 0 ? SCALED_DOWN : { tone: 'healthy', label: 'Healthy' }), message };
  if (outcome.state === 'failed') {
    const since = findSince(conditions, 'Stalled', 'True') ?? findSince(conditions, 'Progressing', 'False');
    return { tone: 'failed', label: LABELS[outcome.reason] ?? toWords(outcome.reason), message, since };
  }
  const waitSince = findSince(conditions, 'Paused', 'True') ?? findSince(conditions, 'Ready', 'False');
  const { since = waitSince, until } = open?.pause ?? {};
  const status = {
    ...(outcome.state === 'paused' ? judgePause(rollout) : judgeProgress(rollout)),
    message,
    since,
    until,
  };
  const trouble = status.tone === 'failed' ? undefined : findPodTrouble(rollout, nowMs);
  return trouble === undefined ? status : { ...status, ...trouble, message: `${trouble.message}. ${message}` };
}

/** A pause hides the state of the pods from the status message, and a Deployment's message never has it. */
function findPodTrouble(
  { workload: { kind, status = {} }, outcome, open }: Rollout,
  nowMs: number,
): Status | undefined {
  const isLong = (time: string | null | undefined): boolean => nowMs - Date.parse(time ?? '') >= NOT_READY_AFTER_MS;
  const since = findSince(status.conditions, 'Available', 'False');
  if (isLong(since)) return { tone: 'failed', label: 'Unavailable', message: 'Too few pods are available', since };
  const { updated = 0, updatedReady = 0 } = outcome.pods ?? {};
  if (open === undefined || updatedReady >= updated) return undefined;
  // These waits begin once all updated pods are ready.
  const wereReady = open.pause?.reason === 'PausedByCanaryPauseStep' || status.release?.gate === 'Updated';
  const progressing = findCondition(status.conditions, 'Progressing') as DeploymentCondition | undefined;
  if (!wereReady && !(kind === 'Deployment' && isLong(progressing?.lastUpdateTime))) return undefined;
  const message = `Only ${updatedReady} of ${updated} updated pods are ready`;
  return { tone: 'waiting', label: 'Pods not ready', message };
}

const SCALED_DOWN: Badge = { tone: 'idle', label: 'Scaled to zero' };

function judgePause({ workload, outcome: { reason } }: Rollout): Badge {
  if (reason === SCALED_TO_ZERO.reason) return SCALED_DOWN;
  if (reason !== 'PausedByRelease') return { tone: 'waiting', label: LABELS[reason] ?? 'Paused' };
  const { gate, deleted } = findMembership(workload) ?? {};
  if (deleted) return { tone: 'waiting', label: 'Release deleted' };
  return { tone: 'queued', label: gate === 'Updated' ? 'Updated' : 'Queued' };
}

function judgeProgress(rollout: Rollout): Badge {
  const { workload, open } = rollout;
  const { reason } = rollout.outcome;
  if (findOutcomeWait(rollout)?.containerReason !== undefined) return { tone: 'failed', label: 'Pods failing' };
  const isRefused = workload.status?.conditions?.some(({ type }) => type === REPLICA_FAILURE);
  if (isRefused || reason === 'PodCreateFailed') return { tone: 'failed', label: 'Pods refused' };
  if (reason === NOT_OBSERVED.reason) return { tone: 'progressing', label: 'Pending' };
  if (open?.pause?.until !== undefined) return { tone: 'progressing', label: 'Timed pause' };
  if (open?.hookRun !== undefined && open.pause === undefined) return { tone: 'progressing', label: 'Running hook' };
  if (workload.status?.conditions?.some((each) => each.reason === 'Prewarming'))
    return { tone: 'progressing', label: 'Pulling images' };
  if (reason === 'GateWaiting') return { tone: 'progressing', label: 'Waiting for hooks' };
  return {
    tone: 'progressing',
    label: open === undefined ? 'Not ready' : 'Updating',
  };
}
