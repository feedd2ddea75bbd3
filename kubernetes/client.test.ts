import { errors } from 'undici';
import { expect, onTestFinished, test, vi } from 'vitest';
import { kubeconfigFor } from '../test/support/fixtures/kubeconfig.ts';
import { AgentPools } from './agents.ts';
import { createKubernetesClient } from './client.ts';
import { pods } from './resource-types.ts';

test.each([
  [300, 330_000],
  [600, 630_000],
])('a watch that the server ends after %i s fails only after %i ms of silence', async (timeoutSeconds, bodyTimeout) => {
  const request = vi.fn().mockRejectedValue(new errors.BodyTimeoutError());
  const pools = vi.spyOn(AgentPools.prototype, 'for').mockReturnValue({ watches: { request } } as never);
  const client = createKubernetesClient({ kubeconfigText: kubeconfigFor({}) });
  onTestFinished(() => {
    pools.mockRestore();
    return client.close();
  });
  const watch = client.watch(pods, { timeoutSeconds, signal: new AbortController().signal });
  await expect(watch.next()).rejects.toMatchObject({ reason: 'timeout' });
  expect(request.mock.calls).toMatchObject([[{ bodyTimeout }]]);
});

test('the response that opens a watch reports the time, because an idle process sends nothing else', async () => {
  const response = { statusCode: 200, headers: { date: 'Thu, 01 Jan 1970 02:00:00 GMT' }, body: [] };
  const watches = { request: async () => response };
  const pools = vi.spyOn(AgentPools.prototype, 'for').mockReturnValue({ watches } as never);
  const onServerTime = vi.fn();
  const client = createKubernetesClient({ kubeconfigText: kubeconfigFor({}), onServerTime });
  onTestFinished(() => {
    pools.mockRestore();
    return client.close();
  });
  await client.watch(pods, { timeoutSeconds: 300, signal: new AbortController().signal }).next();
  expect(onServerTime.mock.calls).toEqual([[7_200_000, expect.any(Number)]]);
});
