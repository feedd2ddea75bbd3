/** What has become of a restic pod's task. */
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { explainDeadNode, findStartProblem } from '../pods/container-problems.ts';
import { conditionOf, isTerminal, isTerminating } from '../pods/predicates.ts';
import type { ResticReport } from './protocol.ts';

export interface ResticPod {
  pod: Pod;
  report?: ResticReport;
  /** True if the pod is on a node that is not ready. */
  isNodeDown?: boolean;
  /** True if its node is out of service or deleted. */
  isFenced?: boolean;
}

export type TaskOutcome =
  { kind: 'running' | 'succeeded'; report: ResticReport } | { kind: 'starting' | 'failed'; cause: Cause };

const failed = (reason: string, message: string): TaskOutcome => ({ kind: 'failed', cause: { reason, message } });

/** Only a report counts as success. A pod that has reported watches its own progress, so `timeoutMs` limits only its start. */
export function outcomeOf(
  { pod, report, isNodeDown }: ResticPod,
  { nowMs, timeoutMs }: { nowMs: number; timeoutMs: number },
): TaskOutcome {
  const subject = `Pod ${pod.metadata.name}`;
  if (report?.state === 'succeeded') return { kind: 'succeeded', report };
  // A node that shuts down stops its pods, and those of a dead one are deleted.
  const hasOwnCause = report?.state === 'failed' && report.reason !== 'Interrupted';
  if (isNodeDown && !hasOwnCause) return { kind: 'failed', cause: explainDeadNode(pod) };
  if (isTerminating(pod)) return failed('PodLost', `${subject} was deleted`);
  if (report?.state === 'failed') return failed(report.reason ?? 'ResticFailed', report.message ?? `${subject} failed`);
  if (isTerminal(pod)) return failed('PodLost', `${subject} ended without a result: ${describeEnd(pod)}`);
  if (report !== undefined) return { kind: 'running', report };
  const isLate = nowMs - Date.parse(pod.metadata.creationTimestamp ?? '') > timeoutMs;
  return { kind: isLate ? 'failed' : 'starting', cause: explainStart(pod) };
}

function describeEnd({ status }: Pod): string {
  const { reason, message } = status?.containerStatuses?.[0]?.state?.terminated ?? {};
  return [reason ?? status?.phase, message?.trim().split('\n').at(-1)].filter(Boolean).join(', ');
}

function explainStart(pod: Pod): Cause {
  const subject = `Pod ${pod.metadata.name}`;
  const scheduled = conditionOf(pod, 'PodScheduled');
  if (scheduled?.status === 'False')
    return { reason: 'Unschedulable', message: `${subject} cannot be scheduled: ${scheduled.message}` };
  const message = `${subject} has not reported. If this lasts, see its events, and check that NetworkPolicies let it reach the API server`;
  return findStartProblem(pod) ?? { reason: 'WaitingForPod', message };
}
