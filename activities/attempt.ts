/**
 * Wraps the Temporal activity context. Only this file and checkpointed.ts import `@temporalio/activity`, so that
 * activities can be tested without Temporal.
 */
import { Context } from '@temporalio/activity';

/** One attempt of an activity. */
export interface Attempt {
  /** Starts at 1. */
  number: number;
  /** Aborted when the attempt is canceled, times out or is rescheduled on another worker. */
  signal: AbortSignal;
  /** True for a local activity, which runs inside a workflow task (docs/adr/0018). */
  isLocal?: boolean;
  /** Reports liveness to the server. Cancellation is delivered in the heartbeat response. */
  heartbeat(): void;
}

/** Returns the attempt of the running activity. @throws Error outside an activity. */
export function currentAttempt(): Attempt {
  const context = Context.current();
  return {
    number: context.info.attempt,
    signal: context.cancellationSignal,
    isLocal: context.info.isLocal,
    // Local activities cannot heartbeat, and the SDK logs a warning for every call.
    heartbeat: () => {
      if (!context.info.isLocal) context.heartbeat();
    },
  };
}

/** Cancellation arrives with a heartbeat, so this interval is the delay that a user notices. */
const HEARTBEAT_MS = 2_000;
/** Observations heartbeat less often, because the workflow does not wait for their cancellation. */
export const OBSERVE_HEARTBEAT_MS = 4_000;

/**
 * Runs `work` while heartbeating. Every heartbeat costs Temporal a write, so the first one is sent only after a full
 * interval. Most attempts have finished by then.
 */
export async function withHeartbeat<T>(
  attempt: Attempt,
  work: () => Promise<T>,
  intervalMs = HEARTBEAT_MS,
): Promise<T> {
  const timer = setInterval(() => attempt.heartbeat(), intervalMs);
  try {
    return await work();
  } finally {
    clearInterval(timer);
  }
}
