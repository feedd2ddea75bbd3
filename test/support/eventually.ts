/** Polls until a condition holds. Tests use this instead of sleeping for a fixed time. */
import { setTimeout as delay } from 'node:timers/promises';
import { inspect } from 'node:util';
import { HANG_LIMIT_MS } from './hang-limit.ts';

export interface EventuallyOptions<T> {
  /** Minimum delay between probes. By default it grows with the time waited, so that a long wait costs little. */
  intervalMs?: number;
  /** The condition on the probe's value. By default, anything but `undefined`, `null` and `false` satisfies it. */
  until?: (value: T) => boolean;
}

/** A probe that starts a process would otherwise use most of a core, so slow probes get longer pauses, up to this. */
const MAX_PAUSE_MS = 500;
const MIN_PAUSE_MS = 20;

/**
 * Calls `probe` until its value satisfies the condition, and returns that value. A probe that throws is retried.
 * @throws Error at the hang limit, with `what`, the time waited and the last value or error.
 */
export async function eventually<T>(
  what: string,
  probe: () => T | Promise<T>,
  options: EventuallyOptions<T> = {},
): Promise<NonNullable<Exclude<T, false>>> {
  const { intervalMs, until = isPresent } = options;
  const firstAt = performance.now();
  const deadline = firstAt + HANG_LIMIT_MS;
  let last: ProbeResult<T> = { kind: 'timeout' };
  for (;;) {
    const startedAt = performance.now();
    const result = await runProbe(probe, deadline - startedAt);
    if (result.kind === 'value' && until(result.value)) return result.value as NonNullable<Exclude<T, false>>;
    if (result.kind !== 'timeout') last = result;
    const now = performance.now();
    // A fake clock starts at 0, and pauses of 0 ms would keep it from ever advancing.
    const leastMs = intervalMs ?? MIN_PAUSE_MS + Math.max(0, now - firstAt) / 10;
    const pauseMs = Math.min(Math.max(leastMs, 3 * (now - startedAt)), MAX_PAUSE_MS);
    if (now + pauseMs >= deadline)
      throw new Error(`gave up after ${HANG_LIMIT_MS} ms waiting until ${what}; ${describe(last)}`);
    await delay(pauseMs);
  }
}

type ProbeResult<T> = { kind: 'value'; value: T } | { kind: 'error'; error: unknown } | { kind: 'timeout' };

/** Runs the probe once, for at most `remainingMs`. */
async function runProbe<T>(probe: () => T | Promise<T>, remainingMs: number): Promise<ProbeResult<T>> {
  const stopped = new AbortController();
  const settled = (async (): Promise<ProbeResult<T>> => {
    try {
      return { kind: 'value', value: await probe() };
    } catch (error) {
      return { kind: 'error', error };
    }
  })();
  const timedOut = delay(Math.max(1, remainingMs), undefined, { signal: stopped.signal }).then(
    (): ProbeResult<T> => ({ kind: 'timeout' }),
    (): ProbeResult<T> => ({ kind: 'timeout' }),
  );
  try {
    return await Promise.race([settled, timedOut]);
  } finally {
    stopped.abort();
  }
}

function isPresent(value: unknown): boolean {
  return value !== undefined && value !== null && value !== false;
}

function describe(last: ProbeResult<unknown>): string {
  if (last.kind === 'timeout') return 'the probe never returned';
  if (last.kind === 'value') return `last seen: ${truncate(inspect(last.value, { depth: 6, breakLength: 120 }))}`;
  return `the last probe failed: ${truncate(last.error instanceof Error ? last.error.message : inspect(last.error))}`;
}

function truncate(text: string): string {
  return text.length > 2_000 ? `${text.slice(0, 2_000)}…` : text;
}
