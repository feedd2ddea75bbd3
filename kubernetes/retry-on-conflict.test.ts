import { expect, test, vi } from 'vitest';
import { ApiError } from './errors.ts';
import { retryOnConflict } from './retry-on-conflict.ts';

const conflict = new ApiError('changed', { reason: 'conflict', sent: true });

test('returns the result of the first attempt without a conflict', async () => {
  const work = vi.fn().mockRejectedValueOnce(conflict).mockResolvedValue('written');
  expect(await retryOnConflict(work)).toBe('written');
  expect(work.mock.calls).toEqual([[1], [2]]);
});

test.each([
  ['a conflict after the last attempt', conflict, 3],
  ['a timeout at once, because the write may have landed', new ApiError('late', { reason: 'timeout', sent: true }), 1],
])('throws %s', async (_, error, attempts) => {
  const work = vi.fn().mockRejectedValue(error);
  await expect(retryOnConflict(work, 3)).rejects.toBe(error);
  expect(work).toHaveBeenCalledTimes(attempts);
});
