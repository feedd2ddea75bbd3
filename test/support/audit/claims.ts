/**
 * Checks the claims of a fleet against the audit log, without the predicates in core/. It is for runs in which no claim
 * may be ended by Holdfast: without `podsToDelete`, `claimSeconds` and crashing containers.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Pod } from '../../../crds/kubernetes.ts';
import { type AuditEvent, orderWrites } from './audit-log.ts';
import { isActive, isAvailable, isGateClosed, revisionOf } from './pod-predicates.ts';
import { PodReplay } from './pod-replay.ts';

export interface ClaimAudit {
  /** `<pod name>/<claim ID>` of each claim that the API server accepted. */
  granted: string[];
  violations: string[];
}

const stateOf = ({ metadata }: Pod) => metadata.labels?.['holdfast.dev/state'];
const claimOf = ({ metadata }: Pod) => metadata.labels?.['holdfast.dev/claim'];
const isMarked = ({ metadata: { annotations = {} } }: Pod) =>
  'holdfast.dev/move' in annotations || 'holdfast.dev/updated' in annotations;

/** An eviction has no resourceVersion to order it by. It shows in the kubelet's next write of the pod. */
const isPodWrite = ({ objectRef }: AuditEvent): boolean =>
  objectRef?.resource === 'pods' && (objectRef.subresource ?? 'status') === 'status';

export function checkClaims(events: readonly AuditEvent[], claimantAgent: string): ClaimAudit {
  const audit: ClaimAudit = { granted: [], violations: [] };
  const replay = new PodReplay();
  for (const write of orderWrites(events.filter(isPodWrite))) {
    const { verb, userAgent = '', auditID } = write.event;
    for (const change of replay.changesOf(write)) {
      replay.apply(change, { isOurs: false, atMs: write.respondedMs, minReadySeconds: 0 });
      const [before, after] = [change.before?.object, change.after];
      if (before === undefined) continue;
      const isClaim =
        stateOf(after) === 'claimed' && (stateOf(before) !== 'claimed' || claimOf(before) !== claimOf(after));
      if (isClaim) audit.granted.push(`${after.metadata.name}/${claimOf(after)}`);
      const problem = isClaim
        ? findClaimProblem(before)
        : (findDisruption(before, after, userAgent.startsWith(claimantAgent)) ?? findOfferProblem(after));
      if (problem) audit.violations.push(`${change.key} ${problem}: ${verb} by ${userAgent}, audit ID ${auditID}`);
    }
  }
  return audit;
}

function findClaimProblem(pod: Pod): string | undefined {
  if (stateOf(pod) === 'claimed') return 'is claimed twice';
  return stateOf(pod) === 'free' && isAvailable(pod, 0, 0) ? undefined : 'is claimed while it is not free';
}

function findDisruption(before: Pod, after: Pod, isByClaimant: boolean): string | undefined {
  if (stateOf(before) !== 'claimed' || !isActive(before)) return undefined;
  if (after.metadata.deletionTimestamp !== undefined) return 'is deleted while claimed';
  if (!isDeepStrictEqual(before.spec, after.spec) || revisionOf(before) !== revisionOf(after))
    return 'is updated while claimed';
  if (isMarked(after)) return 'is marked while claimed';
  if (isGateClosed(after)) return 'has its readiness gate closed while claimed';
  return stateOf(after) === 'claimed' || isByClaimant ? undefined : 'loses its claim';
}

const findOfferProblem = (pod: Pod): string | undefined =>
  stateOf(pod) === 'free' && (isMarked(pod) || isGateClosed(pod)) ? 'is offered during a move' : undefined;
