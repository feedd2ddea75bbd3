/**
 * Implements `closeRollout`. Stores the rollout's summary on its ControllerRevision, which outlives Temporal's
 * retention.
 */

import { readSummaries, summaryText } from '../../core/rollout/summary.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { EARLIER_ROLLOUTS_ANNOTATION, ROLLOUT_SUMMARY_ANNOTATION } from '../../core/well-known-keys.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { controllerRevisions } from '../../kubernetes/resource-types.ts';
import type { Attempt } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import type { CloseRolloutRequest } from './types.ts';

/** A rollback goes to a revision that has had a rollout before. */
const MAX_EARLIER = 2;

/** Does nothing if the revision is gone or has another controller. @throws ApiError (retryable). */
export async function closeRollout(
  { client }: Pick<Ports, 'client'>,
  { key, uid, result, runId }: CloseRolloutRequest,
  { signal }: Attempt,
): Promise<void> {
  const ref = { namespace: key.namespace, name: result.toRevision };
  try {
    const revision = await client.get(controllerRevisions, ref, { signal });
    if (!isControlledBy(revision, { namespace: key.namespace, uid })) return;
    const text = summaryText({ ...result, runId });
    // An earlier attempt may have written the summary and lost the response.
    if (revision.metadata.annotations?.[ROLLOUT_SUMMARY_ANNOTATION] === text) return;
    // A workflow task that is repeated closes the same run again, at another time.
    const earlier = readSummaries(revision)
      .filter((each) => each.runId !== runId || each.number !== result.number)
      .slice(0, MAX_EARLIER);
    const annotations = {
      [ROLLOUT_SUMMARY_ANNOTATION]: text,
      ...(earlier.length > 0 && { [EARLIER_ROLLOUTS_ANNOTATION]: JSON.stringify({ rollouts: earlier }) }),
    };
    const patch = mergePatch({ uid: revision.metadata.uid }, { metadata: { annotations } });
    await client.patch(controllerRevisions, ref, patch, { signal });
  } catch (error) {
    if (!isApiError(error, 'notFound')) throw error;
  }
}
