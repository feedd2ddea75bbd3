import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { eventually } from './eventually.ts';
import { HANG_LIMIT_MS } from './hang-limit.ts';

/** The clock jumps to the hang limit once the wait has started. */
function skipToLimit() {
  const now = vi.spyOn(performance, 'now').mockReturnValueOnce(0).mockReturnValue(HANG_LIMIT_MS);
  onTestFinished(() => now.mockRestore());
}

describe('eventually', () => {
  test('returns the first value that is neither undefined, null nor false', async () => {
    const results = [undefined, false, null, new Error('not yet'), 0];
    const value = await eventually('there is a result', () => {
      const result = results.shift();
      if (result instanceof Error) throw result;
      return result;
    });
    expect(value).toBe(0);
    expect(results).toEqual([]);
  });

  test('reports the last value on timeout', async () => {
    skipToLimit();
    const waiting = eventually('five pods are ready', () => ({ ready: 3 }), { until: () => false });
    await expect(waiting).rejects.toThrow(
      `gave up after ${HANG_LIMIT_MS} ms waiting until five pods are ready; last seen: { ready: 3 }`,
    );
  });

  test('reports the last error of the probe', async () => {
    skipToLimit();
    const waiting = eventually('the server responds', () => Promise.reject(new Error('ECONNREFUSED')));
    await expect(waiting).rejects.toThrow('the last probe failed: ECONNREFUSED');
  });

  test('does not wait for a probe that hangs', async () => {
    skipToLimit();
    const waiting = eventually('the server responds', () => new Promise<string>(() => undefined));
    await expect(waiting).rejects.toThrow('the probe never returned');
  });
});
