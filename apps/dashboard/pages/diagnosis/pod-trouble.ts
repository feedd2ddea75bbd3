/** Why a pod does not serve, in the words of the kubelet or the scheduler. This explains a verdict, and never makes one. */

import { isClaimed } from '../../../../core/claims/claim.ts';
import { findLastExit } from '../../../../core/pods/crash.ts';
import {
  conditionOf,
  FAILURE_WAITING_REASONS,
  isReady,
  isTerminal,
  readyConditionOf,
} from '../../../../core/pods/predicates.ts';
import { printable } from '../../../../core/util/printable.ts';
import { truncateText } from '../../../../core/util/truncate.ts';
import type { ContainerStatus, Pod } from '../../../../crds/kubernetes.ts';

/** Starting, stopping and an in-place update take a moment, which is no trouble. */
const GRACE_MS = 30_000;
/** A container in a crash loop can be ready between its crashes. */
const RECENT_CRASH_MS = 300_000;
/** A container that has finished its work, or that the kubelet has stopped, ends with one of these. */
const STOP_EXIT_CODES: readonly number[] = [0, 137, 143];
const MAX_MESSAGE_LENGTH = 1_000;

export interface Finding {
  reason: string;
  message: string;
  container?: ContainerStatus;
  /** Which run of `container` has a log that may tell why. */
  run?: 'current' | 'previous';
}

/** A match server exits when its match is over. */
export const hasEndedMatch = (pod: Pod): boolean => isClaimed(pod) && pod.status?.phase === 'Succeeded';

export function explainPod(pod: Pod, nowMs: number): Finding | undefined {
  const found = judge(pod, nowMs);
  return found && { ...found, reason: printable(found.reason), message: shorten(found.message) };
}

function judge(pod: Pod, nowMs: number): Finding | undefined {
  const { metadata, status = {} } = pod;
  const isLong = (time: string | null | undefined): boolean => nowMs - Date.parse(time ?? '') >= GRACE_MS;
  if (metadata.deletionTimestamp !== undefined)
    return isLong(metadata.deletionTimestamp) ? describeStuckDeletion(pod) : undefined;
  if (hasEndedMatch(pod)) return undefined;
  const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  if (isTerminal(pod)) {
    const container = containers.find(({ state }) => state?.terminated?.exitCode);
    const reason = status.reason ?? status.phase ?? '';
    return { reason, message: status.message ?? 'The pod has ended', container, run: container && 'current' };
  }
  const scheduled = conditionOf(pod, 'PodScheduled');
  if (scheduled?.status === 'False')
    return { reason: scheduled.reason ?? 'Unschedulable', message: scheduled.message ?? '' };
  const [failure] = containers.flatMap((container) => judgeContainer(pod, container, nowMs) ?? []);
  if (failure !== undefined) return failure;
  const ready = readyConditionOf(pod);
  if (isReady(pod) || !isLong(ready?.lastTransitionTime ?? metadata.creationTimestamp)) return undefined;
  const container = containers.find((each) => !each.ready);
  const waiting = container?.state?.waiting;
  return {
    reason: waiting?.reason ?? ready?.reason ?? 'NotReady',
    message: waiting?.message ?? ready?.message ?? 'No kubelet has reported on this pod',
    container,
    run: container === undefined || waiting !== undefined ? undefined : 'current',
  };
}

function judgeContainer(pod: Pod, container: ContainerStatus, nowMs: number): Finding | undefined {
  const { waiting, terminated } = container.state ?? {};
  const { reason = '', message = '' } = waiting ?? {};
  // With the other reasons, this image has not started. An earlier run would be that of another image.
  if (FAILURE_WAITING_REASONS.has(reason))
    return { reason, message, container, run: reason === 'CrashLoopBackOff' ? 'previous' : undefined };
  const exit = findLastExit(pod, container);
  const isCrash = exit?.reason === 'OOMKilled' || !STOP_EXIT_CODES.includes(exit?.exitCode ?? 0);
  if (!isCrash || !(nowMs - Date.parse(exit?.finishedAt ?? '') < RECENT_CRASH_MS)) return undefined;
  return terminated === undefined
    ? { reason: 'Restarted', message: 'The container was restarted after a crash', container, run: 'previous' }
    : { reason: 'Crashed', message: 'The container has exited', container, run: 'current' };
}

const describeStuckDeletion = ({ metadata: { finalizers = [] } }: Pod): Finding => ({
  reason: 'Terminating',
  message:
    finalizers.length > 0
      ? `Its grace period has ended, and it still has the finalizers ${finalizers.join(', ')}`
      : 'Its grace period has ended, and the kubelet has not confirmed that it has stopped',
});

/** Such as `Exit code 137 (OOMKilled)`, with the termination message. */
export function describeExit({ container, run }: Finding): string | undefined {
  const exit = run && (run === 'previous' ? container?.lastState : container?.state)?.terminated;
  if (!exit) return undefined;
  const { exitCode, reason, message } = exit;
  return shorten(`Exit code ${exitCode}${reason ? ` (${reason})` : ''}${message ? `: ${message}` : ''}`);
}

const shorten = (text: string): string => truncateText(printable(text), MAX_MESSAGE_LENGTH);
