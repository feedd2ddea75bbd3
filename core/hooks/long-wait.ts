/**
 * A hook before a stop can wait for players for days. If its worker dies, a late takeover only leaves the server running
 * for longer, so such a run does without frequent heartbeats. Each is a write for Temporal, and Temporal Cloud bills it.
 * Other hooks may have to stop a bad rollout, or keep a pod out of service.
 */
import type { HookRun } from '../../crds/hook-run.ts';
import { getLifecycleHookType } from './new-hook-run.ts';
import { deadlineMs } from './schedule.ts';

const LONG_AFTER_MS = 60_000;
/** A takeover must not use up the time before a deadline. The workflow hears of a run only every ten minutes. */
const DEADLINE_MARGIN_MS = 900_000;

export function isLongWait(run: HookRun, nowMs: number): boolean {
  const type = getLifecycleHookType(run);
  const startedAtMs = Date.parse(run.status?.startedAt ?? '');
  return (
    (type === 'predelete' || type === 'preinplace') &&
    nowMs >= startedAtMs + LONG_AFTER_MS &&
    nowMs < deadlineMs(run.spec, startedAtMs) - DEADLINE_MARGIN_MS
  );
}
