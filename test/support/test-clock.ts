/** A clock for unit tests of code that has time limits. It stands still while the machine stalls. */
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { beforeEach, vi } from 'vitest';
import { pause } from '../../kubernetes/deadline.ts';

/**
 * - `manual`: only the test advances the clock.
 * - `skipping`: the clock jumps to the next timer whenever the code waits. For tests without I/O.
 * - `ticking`: the clock follows real time, but by at most TICK_MS for each turn of the event loop. For tests with
 *   servers in the same process. To reach a timeout, wait until the request arrives, and then advance the clock.
 */
type ClockMode = 'manual' | 'skipping' | 'ticking';

const TICK_MS = 5;

/** Gives each test of the file or suite fake timers. Call it before other hooks are registered. */
export function useTestClock(mode: ClockMode): void {
  beforeEach(({ onTestFinished }) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'] });
    if (mode === 'skipping') vi.setTimerTickMode('nextTimerAsync');
    if (mode === 'ticking') vi.setTimerTickMode('interval', TICK_MS);
    // Vitest's fake timers cover neither of these. The sync passes a replacement on to named imports.
    const real = { delay: timers.setTimeout, timeout: AbortSignal.timeout.bind(AbortSignal) };
    timers.setTimeout = delay;
    AbortSignal.timeout = timeout;
    syncBuiltinESMExports();
    // Unlike afterEach, this runs after the test's own cleanups, which may wait for a timer.
    onTestFinished(() => {
      vi.setTimerTickMode('manual').useRealTimers();
      timers.setTimeout = real.delay;
      AbortSignal.timeout = real.timeout;
      syncBuiltinESMExports();
    });
  });
}

async function delay<T = void>(ms = 1, value?: T, { signal }: { signal?: AbortSignal } = {}): Promise<T> {
  if (await pause(ms, signal)) return value as T;
  throw Object.assign(new Error('The operation was aborted', { cause: signal?.reason }), { name: 'AbortError' });
}

function timeout(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')), ms);
  return controller.signal;
}
