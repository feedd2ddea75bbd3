/** Decides whether and when a message is sent again. */
import { backoffMs } from '../util/backoff.ts';

const RETRY_FOR_MS = 3_600_000;
const FIRST_DELAY_MS = 1_000;
const MAX_DELAY_MS = 120_000;

/** Why an attempt failed. */
export interface SendFailure {
  /** Contains nothing from the Secret or the response, except its status code. */
  cause: string;
  isPermanent?: boolean;
  retryAfterMs?: number;
}

export interface AttemptPosition {
  /** Starts at 1. */
  number: number;
  /** Since the first attempt. */
  elapsedMs: number;
}

/** Returns undefined if the receiver has accepted the message. */
export function judgeResponse(status: number, retryAfter: string | undefined, nowMs: number): SendFailure | undefined {
  if (status >= 200 && status < 300) return undefined;
  const cause = `the receiver answered ${status}`;
  if (status < 500 && status !== 408 && status !== 429) return { cause, isPermanent: true };
  return { cause, retryAfterMs: parseRetryAfter(retryAfter?.trim() ?? '', nowMs) };
}

/** The header has either seconds or an HTTP date. */
function parseRetryAfter(text: string, nowMs: number): number | undefined {
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text) * 1000;
  const atMs = text.endsWith('GMT') ? Date.parse(text) : Number.NaN;
  return Number.isNaN(atMs) ? undefined : Math.max(0, atMs - nowMs);
}

/**
 * Returns the delay before the next attempt, or undefined to give up. The backoff is added to `Retry-After`, and `jitter`
 * (0 to 1) varies it, so that messages that were refused together do not return together.
 */
export function planRetry(
  { isPermanent, retryAfterMs = 0 }: SendFailure,
  { number, elapsedMs }: AttemptPosition,
  jitter: number,
): number | undefined {
  const remainingMs = RETRY_FOR_MS - elapsedMs;
  if (isPermanent || remainingMs <= 0 || retryAfterMs > remainingMs) return undefined;
  const delayMs = (backoffMs(number - 1, FIRST_DELAY_MS, MAX_DELAY_MS) * (1 + jitter)) / 2;
  return Math.ceil(Math.min(retryAfterMs + delayMs, remainingMs));
}
