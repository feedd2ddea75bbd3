/** A busy API server slows all work down without any error or condition, so only the log shows the cause. */
import type { Logger } from '../activities/ports.ts';
import type { ThrottleListener } from '../kubernetes/calls.ts';

const LOG_INTERVAL_MS = 30_000;

/** Each line counts the rejections since the line before. */
export function createThrottleLog(log: Pick<Logger, 'warn'>): ThrottleListener {
  let rejected = 0;
  let loggedAt = Number.NEGATIVE_INFINITY;
  return () => {
    rejected += 1;
    if (performance.now() - loggedAt < LOG_INTERVAL_MS) return;
    log.warn({ rejected }, 'the API server is rejecting requests because it is busy; retrying');
    rejected = 0;
    loggedAt = performance.now();
  };
}
