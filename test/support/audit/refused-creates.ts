/** Finds the pod creates that a quota or a policy has refused. */
import type { Pod } from '../../../crds/kubernetes.ts';
import { owningWorkload } from './pod-predicates.ts';
import { type AuditEvent, isDryRun, toCommittedWrite } from './write-order.ts';

/** A policy chooses its code. A conflict, throttling or a server error is no refusal. */
const REFUSAL_CODES = [400, 403, 422];

/** Returns the time of each workload's first refusal, by uid. */
export function findFirstRefusals(events: readonly AuditEvent[]): Map<string, number> {
  const firstMs = new Map<string, number>();
  for (const event of events) {
    if (event.verb !== 'create' || isDryRun(event) || !REFUSAL_CODES.includes(event.responseStatus?.code ?? 0))
      continue;
    const { resource, respondedMs } = toCommittedWrite(event);
    const owner = resource === 'pods' && event.requestObject ? owningWorkload(event.requestObject as Pod) : undefined;
    if (owner !== undefined && !firstMs.has(owner)) firstMs.set(owner, respondedMs);
  }
  return firstMs;
}
