/**
 * The verdict on a Deployment that has a canary. The planner sees no pods, so workers/deployment/pod-check.ts finds their
 * trouble, and the planner keeps that finding while it can still be true.
 */
import type { Deployment, DeploymentCondition, ReplicaSet } from '../../crds/deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import {
  chooseAttention,
  isFailure,
  NEEDS_ATTENTION,
  readAttention,
  toAttentionCondition,
  withoutAttention,
} from '../outcome/attention.ts';
import { describeFailedPods, findPodTrouble, POD_TROUBLE_REASONS, REPEATED_FAILURES } from '../outcome/pod-trouble.ts';
import { isTerminal } from '../pods/predicates.ts';
import { factsOf, type Reason } from '../reasons.ts';
import { findCondition } from '../util/conditions.ts';
import type { EventNote } from '../util/events.ts';
import { isControlledBy } from '../util/ownership.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';
import { conditionsOf } from './conditions.ts';
import { findNewReplicaSet } from './find-new-replica-set.ts';
import { hasCanaryAnnotation } from './forms.ts';
import { findReplicaFailure, judgeDeployment } from './outcome.ts';
import { sizeOf } from './replica-sets.ts';
import { isCompleted, readRecord } from './rollout-record.ts';

const RECENT_FAILURE_MS = 600_000;

/**
 * The ReplicaSets whose pods may be in trouble, apart from those that are being replaced. A pod in a crash loop can be
 * ready for a moment, so ready pods count as long as the verdict is `PodsFailing`.
 */
export function listSuspectSets(deployment: Deployment, sets: ReplicaSet[]): ReplicaSet[] {
  const conditions = conditionsOf(deployment);
  const isFailing = readAttention(conditions)?.reason === 'PodsFailing';
  const suspects = sets.filter((set) => (isFailing ? 0 : (set.status?.readyReplicas ?? 0)) < sizeOf(set));
  const pause = findCondition(conditions, 'Paused', 'True');
  if (suspects.length === 0 || (pause !== undefined && pause.reason !== 'Prewarming')) return suspects;
  const newSet = findNewReplicaSet(deployment, sets);
  return suspects.filter((set) => set === newSet);
}

/** `pods` are those that the Deployment selects. */
export function judgePods(
  deployment: Deployment,
  sets: ReplicaSet[],
  pods: Pod[],
  nowMs: number,
): Cause<Reason> | undefined {
  const suspects = listSuspectSets(deployment, sets);
  const own = pods.filter((pod) => suspects.some((set) => isControlledBy(pod, set.metadata)));
  // A ReplicaSet replaces its Failed pods at once, and leaves them behind.
  const failed = own.filter(
    (pod) => isTerminal(pod) && nowMs - parseTimestampMs(pod.metadata.creationTimestamp) < RECENT_FAILURE_MS,
  );
  const isShort = suspects.some((set) => (set.status?.readyReplicas ?? 0) < sizeOf(set));
  if (failed[0] !== undefined && failed.length >= REPEATED_FAILURES && isShort) return describeFailedPods(failed[0]);
  return findPodTrouble(own, conditionsOf(deployment), nowMs).trouble;
}

export function findStoredPodTrouble(deployment: Deployment, sets: ReplicaSet[]): Cause<Reason> | undefined {
  const stored = readAttention(conditionsOf(deployment));
  const reason = POD_TROUBLE_REASONS.find((each) => each === stored?.reason);
  if (stored === undefined || reason === undefined) return undefined;
  const foundAtMs = parseTimestampMs(findCondition(conditionsOf(deployment), NEEDS_ATTENTION)?.lastUpdateTime);
  const existed = ({ metadata }: ReplicaSet): boolean => !(parseTimestampMs(metadata.creationTimestamp) > foundAtMs);
  return listSuspectSets(deployment, sets).some(existed) ? { ...stored, reason } : undefined;
}

/** `deployment` has the status that is about to be written. */
export function withAttention(
  deployment: Deployment,
  sets: ReplicaSet[],
  podTrouble: Cause<Reason> | undefined,
  nowMs: number,
): { conditions: DeploymentCondition[]; events: EventNote[] } {
  const conditions = conditionsOf(deployment);
  const attention = hasCanaryAnnotation(deployment) ? findAttention(deployment, sets, podTrouble) : undefined;
  if (attention === undefined) return { conditions: withoutAttention(conditions), events: [] };
  const next = toAttentionCondition(attention, conditions, nowMs);
  const stored = findCondition(conditions, NEEDS_ATTENTION);
  if (stored?.reason === next.reason && stored?.message === next.message) return { conditions, events: [] };
  const { reason } = attention;
  // `Paused`, `Stalled` and a missed deadline have events already.
  const hasEvent =
    factsOf(reason).hasOwnEvent ||
    reason === 'ProgressDeadlineExceeded' ||
    ['Paused', 'Stalled', NEEDS_ATTENTION].some((type) => findCondition(conditions, type)?.reason === reason);
  return {
    conditions: [...withoutAttention(conditions), { ...next, lastUpdateTime: formatRfc3339(nowMs) }],
    events: hasEvent
      ? []
      : [{ type: isFailure(attention) ? 'Warning' : 'Normal', reason, message: next.message ?? '' }],
  };
}

function findAttention(deployment: Deployment, sets: ReplicaSet[], podTrouble?: Cause<Reason>): Cause | undefined {
  const outcome = judgeDeployment(deployment, sets);
  if (outcome.reason === 'PausedByRelease' && readRecord(deployment)?.last?.view.release?.deletedAtMs !== undefined)
    return { reason: 'ReleaseDeleted', message: outcome.message };
  const refusal = findReplicaFailure(listSuspectSets(deployment, sets));
  const trouble = refusal ? ({ reason: 'PodCreateFailed', message: refusal.message ?? '' } as const) : podTrouble;
  return chooseAttention(outcome, findEmptyStable(deployment, sets) ?? trouble);
}

/** With traffic weights, the canary's pods do not stand in for the stable ones, but they hide that those are missing. */
function findEmptyStable(deployment: Deployment, sets: ReplicaSet[]): Cause<Reason> | undefined {
  const record = readRecord(deployment);
  const stable = sets.find(({ metadata }) => metadata.name === record?.from);
  if (record?.traffic === undefined || record.from === record.to || isCompleted(record)) return undefined;
  if (stable === undefined || sizeOf(stable) === 0 || stable.status?.readyReplicas) return undefined;
  if (!sets.some(({ status }) => status?.readyReplicas)) return undefined;
  return {
    reason: 'StableUnavailable',
    message: `The stable ReplicaSet ${record.from} has no ready pod, so requests to Service ${record.traffic.settings.stableService} fail`,
  };
}
