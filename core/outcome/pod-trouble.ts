/** Decides when pods that are not ready need attention. Game workloads and Deployments use the same rules. */

import type { Condition, Container, ContainerStatus, Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { findLastExit, updatedAtMs } from '../pods/crash.ts';
import { isFinishedHelper } from '../pods/finished-helpers.ts';
import { isTrustedReady } from '../pods/in-place/readiness.ts';
import {
  conditionOf,
  describeFailingProbe,
  FAILURE_WAITING_REASONS,
  isActive,
  isScheduled,
  readyConditionOf,
} from '../pods/predicates.ts';
import { isPingOverdue } from '../pods/silent-game.ts';
import type { Reason } from '../reasons.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { truncateText } from '../util/truncate.ts';
import { readAttention } from './attention.ts';
import { toSummary } from './waiting.ts';

/** The most urgent first. */
export const POD_TROUBLE_REASONS: readonly Reason[] = ['PodsFailing', 'PodsUnschedulable', 'PodsNotReady'];

/** A Secret or a database that arrives in the same commit can be a few seconds late. */
export const FAILING_AFTER_MS = 30_000;
export const STUCK_AFTER_MS = 120_000;
/** Pulling a large image, or running init containers, takes minutes. This is the default progress deadline. */
export const STARTING_AFTER_MS = 600_000;
/** One evicted pod is simply replaced. */
export const REPEATED_FAILURES = 3;
const MAX_DETAIL_LENGTH = 400;
const NO_PING =
  'its game has sent no health ping. If it needs longer to start, raise spec.fleet.agonesHealth.initialDelaySeconds';

export interface PodTrouble {
  trouble?: Cause<Reason>;
  /** When `trouble` may change without a change of any pod. */
  recheckAtMs?: number;
}

interface Suspect extends Cause<Reason> {
  name: string;
  dueAtMs: number;
}

/** Names one pod, and no count or time, so that the message changes only with its cause. `stored` are the owner's conditions. */
export function findPodTrouble(
  pods: readonly Pod[],
  stored: readonly Condition[] | undefined,
  nowMs: number,
): PodTrouble {
  let first: Suspect | undefined;
  let recheckAtMs: number | undefined;
  const previous = readAttention(stored);
  for (const pod of pods) {
    if (!isActive(pod) || isTrustedReady(pod, nowMs)) continue;
    const suspect = { ...examinePod(pod, previous), name: pod.metadata.name };
    if (suspect.dueAtMs > nowMs) recheckAtMs = Math.min(recheckAtMs ?? suspect.dueAtMs, suspect.dueAtMs);
    else if (first === undefined || compare(suspect, first) < 0) first = suspect;
  }
  if (first?.reason !== 'PodsFailing' && previous?.reason === 'PodsFailing') {
    // A pod in a crash loop can be ready between its crashes, and nobody should resume its canary then.
    const calmAtMs = pods.reduce((latest, pod) => Math.max(latest, lastCrashAtMs(pod)), 0) + STUCK_AFTER_MS;
    if (calmAtMs > nowMs) return { trouble: toTrouble({ ...previous, reason: 'PodsFailing' }), recheckAtMs: calmAtMs };
  }
  return first ? { trouble: toTrouble(first) } : { recheckAtMs };
}

const toTrouble = ({ reason, message }: Cause<Reason>): Cause<Reason> => ({
  reason,
  message: toSummary(message),
});

/** For pods that end before they have served. It names none, because each replacement has another name. */
export function describeFailedPods(pod: Pod): Cause<Reason> {
  const { status = {} } = pod;
  const exited =
    status.containerStatuses?.filter((each) => each.state?.terminated !== undefined && !isFinishedHelper(pod, each)) ??
    [];
  const container = exited.find(({ state }) => state?.terminated?.exitCode !== 0) ?? exited[0];
  const exit = container && `container ${container.name} exited with code ${container.state?.terminated?.exitCode}`;
  const isUnfinished = status.phase === 'Running' || status.phase === 'Pending';
  const ending = isUnfinished ? 'before they are ready' : `as ${status.reason ?? status.phase}`;
  return toTrouble({
    reason: 'PodsFailing',
    message: withDetail(`Pods keep ending ${ending}`, status.message ?? exit),
  });
}

/** The start of the latest container that follows a crash of the current image, or 0. */
function lastCrashAtMs(pod: Pod): number {
  const times = (isActive(pod) ? (pod.status?.containerStatuses ?? []) : []).map((container) => {
    const crash = findLastExit(pod, container);
    return (crash && parseTimestampMs(container.state?.running?.startedAt ?? crash.finishedAt)) || 0;
  });
  return Math.max(0, ...times);
}

const compare = (left: Suspect, right: Suspect): number =>
  POD_TROUBLE_REASONS.indexOf(left.reason) - POD_TROUBLE_REASONS.indexOf(right.reason) ||
  left.dueAtMs - right.dueAtMs ||
  (left.name < right.name ? -1 : 1);

/** Says what is wrong with a pod that is not ready, and when that will need attention. */
export function examinePod(pod: Pod, previous?: ReturnType<typeof readAttention>): Omit<Suspect, 'name'> {
  const { name, creationTimestamp } = pod.metadata;
  const condition = isScheduled(pod) ? readyConditionOf(pod) : conditionOf(pod, 'PodScheduled');
  const sinceMs = Math.max(parseTimestampMs(condition?.lastTransitionTime ?? creationTimestamp) || 0, updatedAtMs(pod));
  if (!isScheduled(pod)) {
    const message = withDetail(`Pod ${name} cannot be scheduled`, condition?.message);
    return { reason: 'PodsUnschedulable', message, dueAtMs: sinceMs + STUCK_AFTER_MS };
  }
  const containers = [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])];
  const failing = containers.find(isBackingOff);
  const failsAtMs = sinceMs + FAILING_AFTER_MS;
  if (failing !== undefined)
    return { reason: 'PodsFailing', message: describeFailure(pod, failing), dueAtMs: failsAtMs };
  // Between two back-offs the kubelet tries again, and the verdict must not flap.
  const wasFailing = previous?.reason === 'PodsFailing' && sinceMs < parseTimestampMs(previous.since);
  if (wasFailing && containers.some(isRetrying)) return { ...previous, reason: 'PodsFailing', dueAtMs: failsAtMs };
  return { reason: 'PodsNotReady', ...examineUnready(pod, sinceMs) };
}

/** One failed pull is no back-off yet. */
const isBackingOff = ({ state }: ContainerStatus): boolean =>
  FAILURE_WAITING_REASONS.has(state?.waiting?.reason ?? '') && state?.waiting?.reason !== 'ErrImagePull';

const isRetrying = ({ ready, restartCount, state }: ContainerStatus): boolean =>
  !ready && (restartCount > 0 || state?.waiting?.reason === 'ErrImagePull');

function describeFailure({ metadata }: Pod, { name, state, lastState }: ContainerStatus): string {
  const { reason, message } = state?.waiting ?? {};
  const { exitCode, reason: exitReason = 'Error' } = lastState?.terminated ?? {};
  // The kubelet's message for a crash loop has only the current back-off.
  const exit = exitCode === undefined ? undefined : `it exited with code ${exitCode} (${exitReason})`;
  return withDetail(
    `${reason} in container ${name} of pod ${metadata.name}`,
    reason === 'CrashLoopBackOff' ? exit : message,
  );
}

function examineUnready(pod: Pod, sinceMs: number): Pick<Suspect, 'message' | 'dueAtMs'> {
  const { name } = pod.metadata;
  const { containerStatuses: containers = [], phase } = pod.status ?? {};
  const waiting = containers.find(({ state }) => state?.waiting !== undefined);
  if (waiting !== undefined || phase !== 'Running')
    return {
      message: withDetail(`Pod ${name} has not started`, waiting?.state?.waiting?.reason),
      dueAtMs: sinceMs + STARTING_AFTER_MS,
    };
  const startsMs = containers.map(({ state }) => parseTimestampMs(state?.running?.startedAt) || 0);
  const allowedMs = 1000 * Math.max(0, ...pod.spec.containers.map(startupSecondsOf));
  const cause = isPingOverdue(pod) ? NO_PING : (describeFailingProbe(pod) ?? readyConditionOf(pod)?.message);
  return {
    message: withDetail(`Pod ${name} is not ready`, cause),
    dueAtMs: Math.max(sinceMs, Math.max(0, ...startsMs) + allowedMs) + STUCK_AFTER_MS,
  };
}

/** How long the probes of a container say that its start may take. */
function startupSecondsOf({ startupProbe, readinessProbe }: Container): number {
  const read = (probe: unknown, field: string): number => Number(fieldsOf(probe)[field] ?? 0);
  const attempts = read(startupProbe, 'failureThreshold') * read(startupProbe, 'periodSeconds');
  return Math.max(read(startupProbe, 'initialDelaySeconds') + attempts, read(readinessProbe, 'initialDelaySeconds'));
}

const withDetail = (text: string, detail: string | undefined): string =>
  detail ? `${text}: ${truncateText(detail, MAX_DETAIL_LENGTH)}` : text;
