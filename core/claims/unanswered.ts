/** Explains why a pod stays claimed after its claim has expired: its node or its server does not answer. */
import type { Pod } from '../../crds/kubernetes.ts';
import type { Cause } from '../cause.ts';
import { describeUnanswered } from '../hooks/unanswered.ts';
import { getMoveMark } from '../pods/marks.ts';
import { isNodeReady } from '../pods/predicates.ts';
import { claimExpiresAtMs } from './claim.ts';
import type { ClaimContext } from './end.ts';
import { formatClaimIds } from './matches.ts';

/** Says why nothing tells whether the match of this expired claim is over. Undefined if its hook gets answers. */
export function findWhyUnanswered(pod: Pod, { workload, node, hookRuns, nowMs }: ClaimContext): string | undefined {
  if (claimExpiresAtMs(pod, workload.spec.fleet) > nowMs) return undefined;
  // The planner starts no hook for such a pod.
  if (node === undefined || !isNodeReady(node)) return `node ${pod.spec.nodeName} is not Ready`;
  const run = hookRuns.find(({ metadata }) => metadata.name === getMoveMark(pod)?.hookRun);
  return run && describeUnanswered(run);
}

export const describeUnansweredClaim = (pod: Pod, why: string): Cause => ({
  reason: 'ClaimUnanswered',
  message: `Claim ${formatClaimIds(pod)} on pod ${pod.metadata.name} has expired, and its server does not answer, so the pod stays claimed: ${why}.`,
});
