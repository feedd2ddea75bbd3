/** Retries startup steps, so that a temporarily unavailable server does not crash the process. */
import { setTimeout as delay } from 'node:timers/promises';
import { formatErrorLine } from '../core/errors.ts';
import { backoffMs } from '../core/util/backoff.ts';

const FIRST_RETRY_MS = 1_000;
/** A leader that notices Temporal's return 10 s after another replica loses its Lease (docs/adr/0031). */
const MAX_RETRY_MS = 4_000;

export interface StartupRetryOptions {
  isTransient: (error: unknown) => boolean;
  /** Called with the message of each transient error. */
  onProblem: (problem: string) => void;
  signal: AbortSignal;
}

/**
 * Retries transient errors indefinitely, with exponential backoff.
 * @throws the first permanent error, or AbortError once `signal` is aborted.
 */
export async function retryTransientErrors<T>(
  attempt: () => Promise<T>,
  { isTransient, onProblem, signal }: StartupRetryOptions,
): Promise<T> {
  for (let retries = 0; ; retries += 1) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error)) throw error;
      onProblem(formatErrorLine(error));
    }
    await delay(backoffMs(retries, FIRST_RETRY_MS, MAX_RETRY_MS), undefined, { signal });
  }
}
