/** Tells an expired claim whose server does not answer from a long match. Both keep their pod. */
import type { MetricResult } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { getMoveMark } from '../pods/marks.ts';
import { isNodeReady } from '../pods/predicates.ts';
import { claimExpiresAtMs } from './claim.ts';
import { type ClaimContext, claimIdOf } from './end.ts';

/**
 * A refused connection, a timeout and an unexpected HTTP status are all errors, while an answer with players is a failed
 * measurement. One error among answers means little, and with a long interval it stays the latest result for a long time.
 */
const isErring = ({ phase, count = 0, consecutiveError = 0 }: MetricResult): boolean =>
  phase === 'Error' || consecutiveError > (count === 0 ? 0 : 1);

/** Says why nothing tells whether the match of this expired claim is over. Undefined if its hook gets answers. */
export function findWhyUnanswered(pod: Pod, { workload, node, hookRuns, nowMs }: ClaimContext): string | undefined {
  if (claimExpiresAtMs(pod, workload.spec.fleet) > nowMs) return undefined;
  // The planner starts no hook for such a pod.
  if (node === undefined || !isNodeReady(node)) return `node ${pod.spec.nodeName} is not Ready`;
  const run = hookRuns.find(({ metadata }) => metadata.name === getMoveMark(pod)?.hookRun);
  const result = run?.status?.metricResults?.find(isErring);
  if (run === undefined || result === undefined) return undefined;
  const error = result.measurements?.findLast(({ phase }) => phase === 'Error')?.message;
  return `HookRun ${run.metadata.name} cannot measure ${result.name}${error ? `: ${error.replace(/\.$/, '')}` : ''}`;
}

export const describeUnansweredClaim = (pod: Pod, why: string): { reason: string; message: string } => ({
  reason: 'ClaimUnanswered',
  message: `Claim "${claimIdOf(pod)}" on pod ${pod.metadata.name} has expired, and its server does not answer, so the pod stays claimed: ${why}.`,
});
