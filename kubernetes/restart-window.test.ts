import { expect, onTestFinished, test, vi } from 'vitest';
import { kubeconfigFor } from '../test/support/fixtures/kubeconfig.ts';
import { useTestClock } from '../test/support/test-clock.ts';
import { AgentPools } from './agents.ts';
import { createKubernetesClient } from './client.ts';
import { pods } from './resource-types.ts';

useTestClock('skipping');

/** Each answer is a status or the code of a connection error. The last one repeats. */
function setUp(...answers: (number | string)[]) {
  const request = vi.fn(async () => {
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    if (typeof answer === 'string') throw Object.assign(new Error(answer), { code: answer });
    return { statusCode: answer, headers: {}, body: { text: async () => '{}' } };
  });
  const pools = vi
    .spyOn(AgentPools.prototype, 'for')
    .mockReturnValue({ calls: { request }, watches: { request } } as never);
  const client = createKubernetesClient({ kubeconfigText: kubeconfigFor({}) });
  onTestFinished(() => {
    pools.mockRestore();
    return client.close();
  });
  const create = (options = {}) =>
    client.create(pods, { metadata: { namespace: 'default', name: 'a' } } as never, options).then(
      () => 'created',
      ({ reason }) => reason,
    );
  return { client, request, create };
}

test('a write outlasts the refusals of a starting server, even if only a watch has seen the outage', async () => {
  const { client, create } = setUp('ECONNREFUSED', 403, 403, 201);
  const watch = client.watch(pods, { timeoutSeconds: 300, signal: new AbortController().signal });
  await expect(watch.next()).rejects.toMatchObject({ reason: 'network' });
  await vi.advanceTimersByTimeAsync(60_000);
  expect(await create()).toBe('created');
});

test('a refusal that lasts is reported', async () => {
  const { create } = setUp('ECONNREFUSED', 403);
  expect([await create(), await create()]).toEqual(['network', 'forbidden']);
});

test('nothing is repeated after its deadline', async () => {
  const { create } = setUp('ECONNREFUSED', 403, 201);
  expect([await create(), await create({ notAfter: performance.now() + 100 })]).toEqual(['network', 'aborted']);
});

test('a lost connection alone delays no refusal', async () => {
  const { create, request } = setUp('ECONNRESET', 403);
  expect([await create(), await create(), request.mock.calls.length]).toEqual(['network', 'forbidden', 2]);
});
