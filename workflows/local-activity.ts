/**
 * Short calls run as local activities, which add one history event instead of six and skip the task queue
 * (docs/adr/0018). Pod writes never do: only a heartbeating activity learns that another attempt has replaced it.
 */
import { CancellationScope, TemporalFailure } from '@temporalio/workflow';

/** Signals wait while a local activity runs, so the timeout is short. Slower calls fall back to a regular activity. */
export const LOCAL_ACTIVITY_OPTIONS = { startToCloseTimeout: '5 seconds', retry: { maximumAttempts: 1 } } as const;

/**
 * Calls `local`, and `remote` if that fails. Both must be idempotent.
 * A failed local activity throws an ActivityFailure when it runs, but only the cause on replay. Catching their common
 * base class keeps the workflow deterministic.
 */
export async function runLocalFirst<T>(local: () => Promise<T>, remote: () => Promise<T>): Promise<T> {
  try {
    return await local();
  } catch (error) {
    if (!(error instanceof TemporalFailure) || CancellationScope.current().consideredCancelled) throw error;
    return await remote();
  }
}
