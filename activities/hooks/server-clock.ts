/**
 * User commands carry the Temporal server's time, and apply only to hooks that had failed by then. If that clock is ahead
 * of the API server's, a command could skip a later failure. So a failure is never dated before Temporal's time. Nothing
 * else in a hook may use that time, because it would end the wait for players.
 */
import { isTerminal } from '../../core/hooks/phases.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import type { HookRunStatus } from '../../crds/hook-run.ts';

export function dateFailure(status: HookRunStatus, temporalMs: number | undefined): HookRunStatus {
  if (temporalMs === undefined || !isTerminal(status.phase) || status.phase === 'Successful') return status;
  if (parseTimestampMs(status.finishedAt) >= temporalMs) return status;
  return { ...status, finishedAt: new Date(temporalMs).toISOString() };
}
