import { once } from 'node:events';

/** Does not wait for `work` to notice the signal. @throws after the time limit, or the error of `work`. */
export async function runWithTimeout<T>(work: (signal: AbortSignal) => T | Promise<T>, timeoutMs: number): Promise<T> {
  const timeout = new AbortController();
  const error = new Error(`no decision within ${timeoutMs / 1000} s`);
  const timer = setTimeout(() => timeout.abort(error), timeoutMs);
  const timedOut = once(timeout.signal, 'abort').then(() => Promise.reject(error));
  try {
    return await Promise.race([timedOut, work(timeout.signal)]);
  } finally {
    clearTimeout(timer);
  }
}
