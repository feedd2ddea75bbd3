/** What runs without Temporal, and after how long. See docs/guides/operating.md#when-temporal-is-down. */
import type { TemporalHealthCheck } from '../temporal/health-check.ts';

export type Fallback = 'gates' | 'bootstrap' | 'fleets' | 'pods' | 'drainHooks';

/** Milliseconds since the first failed health check, or `reported`: as soon as /readyz names a problem. */
type Start = number | 'reported';

const listStarts = (outageAfterMs: number): Record<Fallback, Start> => ({
  /** Every replica opens the readiness gates of pods whose in-place update has completed. */
  gates: 'reported',
  /** In replace mode, every replica rolls out the Deployments of the bootstrap namespaces. */
  bootstrap: 'reported',
  /** The leader refills fleets. Claims empty a buffer in seconds, and a surplus pod there ends no match. */
  fleets: Math.min(5_000, outageAfterMs),
  /** Outage mode: the leader replaces the lost pods of all game workloads, and scales them and Deployments out. */
  pods: outageAfterMs,
  /** The leader measures the HookRuns of evictions and deletions, and pulls images for PlayerGuards. */
  drainHooks: outageAfterMs,
});

/**
 * The leader also refills a fleet that has lacked pods and got none for this long, although Temporal is healthy. One lost task
 * costs a workflow 10 s, and waiting for that is quicker than a hand-over.
 */
export const DELAYED_FLEETS_AFTER_MS = 12_000;

export type IsFallbackDue = (fallback: Fallback) => boolean;

export function createFallbackCheck(
  temporal: Pick<TemporalHealthCheck, 'problem' | 'unavailableForMs'>,
  outageAfterMs: number,
): IsFallbackDue {
  const starts = listStarts(outageAfterMs);
  return (fallback) => {
    const start = starts[fallback];
    return start === 'reported' ? temporal.problem !== undefined : temporal.unavailableForMs >= start;
  };
}
