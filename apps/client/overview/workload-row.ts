/** Sums up a workload in one row. */

import { SCALED_TO_ZERO } from '../../../core/deployment/rollout-status.ts';
import { countDesired } from '../../../core/kinds.ts';
import { chooseAttention } from '../../../core/outcome/attention.ts';
import { NOT_OBSERVED } from '../../../core/outcome/outcome.ts';
import { listImages } from '../../../core/pods/images.ts';
import { factsOf } from '../../../core/reasons.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { printable } from '../../../core/util/printable.ts';
import { OUTAGE_CONDITION } from '../../../core/workload/outage/status.ts';
import { findAddressCondition, findPathCondition } from '../../../core/workload/status/leader-conditions.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { describeClaims } from '../claims/describe.ts';
import { findMembership } from '../release/membership.ts';
import { findOutcomeWait, type Rollout } from './rollout.ts';
import type { Badge, ProgressCount, Row, Status } from './types.ts';
import { findSince, readVerdict } from './verdict.ts';

export function toWorkloadRow(rollout: Rollout): Row {
  const { workload, open, steps } = rollout;
  const { kind, metadata, spec, status } = workload;
  const isAtStep = open?.step !== undefined && !open.isAborted && status?.release?.gate !== 'Waiting';
  const weight = status?.traffic ? `, weight ${status.traffic.weight}` : '';
  // A workload without pods has no images in its status.
  const images = (status?.images ?? listImages([spec.template])).map((image) => printable(image));
  return {
    ...{ kind, namespace: metadata.namespace ?? '', name: metadata.name, labels: metadata.labels },
    status: toStatus(rollout),
    position: isAtStep ? describePosition(open.step ?? 0, steps.length) + weight : undefined,
    progress: spec.replicas === 0 ? undefined : toProgress(rollout),
    claims: describeClaims(workload),
    detail: images.join(', '),
    images,
    release: findMembership(workload)?.name,
  };
}

const describePosition = (step: number, count: number): string => (step < count ? `Step ${step}` : 'Final update');

function toProgress({ workload: { spec, status = {} }, open, outcome }: Rollout): ProgressCount {
  const total = countDesired({ spec, status });
  const isUpdating = open === undefined ? status.traffic?.isHandingOver : !open.isAborted;
  if (!isUpdating) return { done: status.readyReplicas ?? 0, total, unit: 'ready' };
  return { done: outcome.pods?.updatedReady ?? 0, total: outcome.pods?.desired ?? total, unit: 'updated' };
}

export const WAITING_FOR_PLAYERS: Badge = { tone: 'progressing', label: 'Waiting for players' };
const SCALED_DOWN: Badge = { tone: 'idle', label: 'Scaled to zero' };

const toWaitingStatus = (label: string, { reason, message, lastTransitionTime }: Condition): Status => ({
  ...{ tone: 'waiting', label, reason },
  message: printable(message),
  since: lastTransitionTime ?? undefined,
});

function toStatus(rollout: Rollout): Status {
  const { workload, outcome, open } = rollout;
  const { conditions } = workload.status ?? {};
  const message = printable(outcome.message);
  if (workload.metadata.deletionTimestamp !== undefined)
    return {
      tone: 'idle',
      label: 'Deleting',
      message: outcome.reason === 'Deleting' ? message : 'The workload is being deleted',
    };
  // The leader writes this condition alone, because the workflow that would write a verdict cannot run.
  const outage = findCondition(conditions, OUTAGE_CONDITION);
  if (outage !== undefined) return toWaitingStatus('Outage mode', outage);
  // A Deployment gets a verdict only if it has a canary, and its record can be a write ahead of it.
  const fallback = workload.kind === 'Deployment' ? chooseAttention(outcome) : undefined;
  // Until the spec is observed, the verdict is about an earlier one.
  const verdict = outcome.reason === NOT_OBSERVED.reason ? undefined : readVerdict(conditions, fallback);
  // One pause can follow another without a change of the condition.
  const pausedSince = factsOf(verdict?.reason).isHalt ? open?.pause?.since : undefined;
  if (verdict !== undefined) return { ...verdict, since: pausedSince ?? verdict.since };
  const unreachable = outcome.state === 'completed' ? findAddressCondition(workload) : undefined;
  if (unreachable !== undefined) return toWaitingStatus('No address', unreachable);
  const closed = outcome.state === 'completed' ? findPathCondition(workload) : undefined;
  if (closed !== undefined) return toWaitingStatus('Path closed', closed);
  if (outcome.state === 'completed')
    return { ...(workload.spec.replicas === 0 ? SCALED_DOWN : { tone: 'healthy', label: 'Healthy' }), message };
  const waitSince = findSince(conditions, 'Paused', 'True') ?? findSince(conditions, 'Ready', 'False');
  const { since = waitSince, until } = open?.pause ?? {};
  return { ...describeWait(rollout), message, since, until };
}

function describeWait(rollout: Rollout): Badge {
  const { workload, open, outcome } = rollout;
  const { reason } = outcome;
  if (reason === SCALED_TO_ZERO.reason) return SCALED_DOWN;
  if (reason === 'PausedByRelease')
    return { tone: 'queued', label: findMembership(workload)?.gate === 'Updated' ? 'Updated' : 'Queued' };
  const progressing = (label: string): Badge => ({ tone: 'progressing', label });
  if (reason === NOT_OBSERVED.reason) return progressing('Pending');
  if (workload.status?.traffic?.isHandingOver) return progressing('Handing over');
  if (open?.pause?.until !== undefined) return progressing('Timed pause');
  if (open?.hookRun !== undefined && open.pause === undefined) return progressing('Running hook');
  if (workload.status?.conditions?.some((each) => each.reason === 'Prewarming')) return progressing('Pulling images');
  if (findOutcomeWait(rollout)?.waitsForPlayers) return WAITING_FOR_PLAYERS;
  if (reason === 'GateWaiting') return progressing('Waiting for hooks');
  if (reason === 'FleetFull') return progressing('At maxPods');
  return progressing(open === undefined ? 'Not ready' : 'Updating');
}
