/**
 * Erases a kept disk or a discarded claim, and notes the result. Each activity reads from Kubernetes whether the disk may
 * go, so a run that is started by hand, reset or restored erases nothing else.
 */
import { ApplicationFailure, proxyActivities } from '@temporalio/workflow';
import type { ErasureActivities } from '../../activities/compute-node/erasure/activities.ts';
import {
  describeOutcome,
  type Erasure,
  type ErasureProgress,
  findInvalidField,
} from '../../core/compute-node/audit/erasure.ts';
import { writeNote } from '../audit/notes.ts';
import { displayPhase, runSteps, STEP_OPTIONS } from '../step-loop.ts';
import { failWithResult } from '../unsuccessful.ts';

const { advanceErasure } = proxyActivities<ErasureActivities>(STEP_OPTIONS);

const MAX_RETRY_MS = 30_000;

/** `progress` comes from the run that this one continues. */
export async function diskErasure(erasure: Erasure, progress: ErasureProgress = {}): Promise<object> {
  const invalid = findInvalidField(erasure);
  if (invalid !== undefined) throw ApplicationFailure.nonRetryable(`The field ${invalid} is missing or invalid`);
  let [waitedMs, checkedAtMs] = [0, Date.now()];
  const { result } = await runSteps<ErasureProgress>(erasure, {
    async run(step) {
      // An outage must not use up the time that a claim's erasure has.
      waitedMs = step === 'observe' ? 0 : waitedMs + Math.min(Date.now() - checkedAtMs, MAX_RETRY_MS);
      checkedAtMs = Date.now();
      const summary = step === 'release' ? 'Delete the claim' : 'Check the request, and erase the disk';
      const found = await advanceErasure.executeWithOptions({ summary }, [erasure, progress, waitedMs]);
      if (found.result && !progress.result) writeNote(describeOutcome(erasure, found.result));
      progress = { ...progress, next: undefined, ...found };
      return progress;
    },
    display: ({ result }) => displayPhase({ phase: result?.outcome ?? 'Erasing' }),
    isDone: ({ next }) => next === undefined,
    maxRetryMs: MAX_RETRY_MS,
    carry: () => progress,
  });
  return result!.outcome === 'Erased' ? result! : failWithResult(describeOutcome(erasure, result!), result!);
}
