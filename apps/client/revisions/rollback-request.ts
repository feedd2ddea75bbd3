/** Records who rolls a workload back, and why. */

import {
  ROLLBACK_REQUEST_ANNOTATION,
  type RollbackRequest,
  type RollbackTarget,
} from '../../../core/rollout/rollback-request.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { reviewSelf } from '../../../kubernetes/self-review.ts';
import type { HistoryEntry } from '../workload/view.ts';

/** A rollback must not fail for want of a name. */
export async function requestRollback(client: KubernetesClient, reason: string | undefined): Promise<RollbackRequest> {
  const self = await reviewSelf(client).catch(() => undefined);
  return { by: self?.user, reason };
}

export function toRollbackAnnotation(
  request: RollbackRequest,
  { metadata: { uid } }: KubernetesObject,
  revision: string,
  entries: readonly HistoryEntry[],
): Record<string, string> {
  const target: RollbackTarget = { uid, revision, number: Math.max(...entries.map(({ number }) => number)) + 1 };
  return { [ROLLBACK_REQUEST_ANNOTATION]: JSON.stringify({ ...request, ...target }) };
}
