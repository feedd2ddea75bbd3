import { expect, test, vi } from 'vitest';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { ApiError } from '../kubernetes/errors.ts';
import { withLimitRanges } from './limit-ranges.ts';

const forbidden = (message: string) => () =>
  Promise.reject(new ApiError(message, { reason: 'forbidden', status: 403, sent: true }));
const client = { list: forbidden('limitranges is forbidden') } as unknown as KubernetesClient;

test('without permission to list LimitRanges, the pod is created as if there were none', async () => {
  const createPod = vi.fn(async () => {});
  await withLimitRanges(client, 'team', createPod);
  expect(createPod).toHaveBeenCalledExactlyOnceWith([]);
});

test.each([
  ['cpu max limit to request ratio per Container is 10, but provided ratio is 16', /does not fit a LimitRange/],
  ['exceeded quota: pods', /^exceeded quota/],
])('the refusal "%s" is then reported as %s', async (refusal, expected) => {
  await expect(withLimitRanges(client, 'team', forbidden(refusal))).rejects.toThrow(expected);
});
