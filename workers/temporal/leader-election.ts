/** The leader election activity. A process leads, and runs the dispatcher, for as long as its attempt heartbeats. */
import { setTimeout as delay } from 'node:timers/promises';
import { currentAttempt, withHeartbeat } from '../../activities/attempt.ts';
import type { Dispatcher } from '../watchers/dispatcher.ts';

/** After one term the activity completes normally and the workflow continues as new. */
const TERM_MS = 6 * 3_600_000;
const CHECK_INTERVAL_MS = 1_000;
/** A leader whose stores are stale for this long steps down, so that another process can take over. */
const MAX_STALE_MS = 30_000;

export interface LeaderElectionOptions {
  open: () => Dispatcher;
  areStoresFresh: () => boolean;
  onLeaderChange: (isLeader: boolean) => void;
}

export function createLeaderActivity({
  open,
  areStoresFresh,
  onLeaderChange,
}: LeaderElectionOptions): () => Promise<void> {
  return async () => {
    const attempt = currentAttempt();
    const dispatcher = open();
    onLeaderChange(true);
    try {
      await withHeartbeat(attempt, () => waitForEndOfTerm(attempt.signal, areStoresFresh));
    } finally {
      onLeaderChange(false);
      await dispatcher.stop();
    }
  };
}

/** @throws the signal's reason on cancellation, or an Error if the stores stay stale. */
async function waitForEndOfTerm(signal: AbortSignal, areStoresFresh: () => boolean): Promise<void> {
  const endsAt = performance.now() + TERM_MS;
  let lastFreshAt = performance.now();
  while (performance.now() < endsAt) {
    if (areStoresFresh()) lastFreshAt = performance.now();
    else if (performance.now() - lastFreshAt > MAX_STALE_MS)
      throw new Error('stepping down as leader: the caches are stale');
    await delay(CHECK_INTERVAL_MS, undefined, { signal });
  }
}
