import { describe, expect, test } from 'vitest';
import { eventually } from './eventually.ts';

const quick = { timeoutMs: 200, intervalMs: 5 };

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
    const waiting = eventually('five pods are ready', () => ({ ready: 3 }), { ...quick, until: () => false });
    await expect(waiting).rejects.toThrow(
      'gave up after 200 ms waiting until five pods are ready; last seen: { ready: 3 }',
    );
  });

  test('reports the last error of the probe', async () => {
    const waiting = eventually('the server responds', () => Promise.reject(new Error('ECONNREFUSED')), quick);
    await expect(waiting).rejects.toThrow('the last probe failed: ECONNREFUSED');
  });

  test('does not wait for a probe that hangs', async () => {
    const waiting = eventually('the server responds', () => new Promise<string>(() => undefined), quick);
    await expect(waiting).rejects.toThrow('the probe never returned');
  });
});
