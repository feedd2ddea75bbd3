/**
 * Combines a caller's abort signal with a timeout, like Go's context.WithTimeout. Unlike `AbortSignal.any`, it leaks
 * nothing on a long-lived parent signal.
 */

export type DeadlineReason = 'expired' | 'aborted';

export interface Deadline {
  readonly signal: AbortSignal;
  /** Returns why the signal was aborted, if it was. */
  ended(): DeadlineReason | undefined;
  /** Cancels the timeout. The parent signal still applies. */
  cancelTimeout(): void;
  /** Must be called when the work is done. */
  release(): void;
}

export function startDeadline(timeoutMs: number, parent: AbortSignal | undefined): Deadline {
  const controller = new AbortController();
  let ended: DeadlineReason | undefined;
  const end = (reason: DeadlineReason) => {
    ended ??= reason;
    controller.abort();
  };
  const onAbort = () => end('aborted');
  const timer = setTimeout(end, timeoutMs, 'expired');
  if (parent?.aborted) onAbort();
  else parent?.addEventListener('abort', onAbort, { once: true });
  const cancelTimeout = () => clearTimeout(timer);
  return {
    signal: controller.signal,
    ended: () => ended,
    cancelTimeout,
    release: () => {
      cancelTimeout();
      parent?.removeEventListener('abort', onAbort);
    },
  };
}

/** Stops waiting for work that cannot be canceled. @throws the abort reason, or the error of `work`. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    if (signal.aborted) onAbort();
    else signal.addEventListener('abort', onAbort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}

/** Sleeps for `ms`. Resolves to false as soon as the signal is aborted. */
export function pause(ms: number, signal: AbortSignal | undefined): Promise<boolean> {
  if (signal?.aborted) return Promise.resolve(false);
  return new Promise((resolve) => {
    const onAbort = () => {
      clearTimeout(timer);
      resolve(false);
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', onAbort);
      resolve(true);
    }, ms);
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}
