/**
 * A clock that never lags the Temporal server. User commands carry the server's timestamp and apply only to hooks that
 * had failed by then. A worker with a slow clock would backdate `finishedAt`, so a command could skip a later failure.
 */

/** `scheduledAtMs` is when the server scheduled the attempt, which is a lower bound on the server's time. */
export function clampToServerClock(
  nowMs: () => number,
  scheduledAtMs: number,
  monotonicMs = () => performance.now(),
): () => number {
  const startMs = monotonicMs();
  return () => Math.max(nowMs(), scheduledAtMs + Math.floor(monotonicMs() - startMs));
}
