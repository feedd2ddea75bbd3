import { expect, onTestFinished, test, vi } from 'vitest';
import { kubeconfigFor } from '../test/support/fixtures/kubeconfig.ts';
import type { KubernetesClient } from './client.ts';
import { InvalidKubeconfigError } from './inline-kubeconfig.ts';
import { type FollowOptions, KubeconfigFollower } from './kubeconfig-follower.ts';

const SECRET = { namespace: 'games', name: 'eu', key: 'first' };
const ROTATED = btoa(kubeconfigFor({ server: 'https://other.test' }));
const nextPoll = () => vi.advanceTimersByTimeAsync(10_000);

async function setUp(options: Partial<FollowOptions<{ id: number; stop(): Promise<void> }, Error>> = {}) {
  vi.useFakeTimers();
  const data: Record<string, string | undefined> = { first: btoa(kubeconfigFor({})), second: ROTATED };
  const closed: string[] = [];
  let count = 0;
  const follower = new KubeconfigFollower(SECRET, {
    client: { get: async () => ({ data }) } as unknown as KubernetesClient,
    createClient: () => ({ close: async () => void closed.push('client') }) as KubernetesClient,
    connect() {
      const id = ++count;
      return { id, stop: async () => void closed.push(`connection ${id}`) };
    },
    classifyError: (error) => ({ problem: error as Error }),
    ...options,
  });
  onTestFinished(async () => {
    await follower.stop();
    vi.useRealTimers();
  });
  await vi.advanceTimersByTimeAsync(0);
  return { follower, data, closed };
}

test('replaces the connection only when the kubeconfig changes, and closes each one', async () => {
  const { follower, data, closed } = await setUp();
  await nextPoll();
  expect(follower.connection?.id).toBe(1);
  data.first = ROTATED;
  await nextPoll();
  expect(follower.connection?.id).toBe(2);
  await follower.stop();
  expect(closed).toEqual(['connection 1', 'client', 'connection 2', 'client']);
});

test('reads another Secret without waiting for the next poll', async () => {
  const { follower } = await setUp();
  follower.follow({ ...SECRET, key: 'second' });
  await vi.advanceTimersByTimeAsync(0);
  expect(follower.connection?.id).toBe(2);
});

test('keeps the old connection while the handover is delayed', async () => {
  const delaysHandover = vi.fn(() => true);
  const { follower, data, closed } = await setUp({ delaysHandover });
  data.first = ROTATED;
  await nextPoll();
  expect([follower.connection?.id, closed]).toEqual([1, []]);
  delaysHandover.mockReturnValue(false);
  await nextPoll();
  expect(follower.connection?.id).toBe(2);
});

test('keeps the connection during a problem for as long as asked, and recovers', async () => {
  const { follower, data } = await setUp({
    classifyError: (error, unusableForMs) => ({ problem: error as Error, keepsConnection: unusableForMs < 15_000 }),
  });
  data.first = undefined;
  await nextPoll();
  expect([follower.connection?.id, follower.problem?.message]).toEqual([1, 'Secret games/eu has no key first']);
  await nextPoll();
  expect(follower.connection).toBeUndefined();
  data.first = ROTATED;
  await nextPoll();
  expect([follower.connection?.id, follower.problem]).toEqual([2, undefined]);
});

test.each([
  ['outlasts a DNS outage', new Error('ENOTFOUND'), 1],
  ['ends when its address is refused', new InvalidKubeconfigError('refused'), undefined],
])('an open connection %s', async (_, error, id) => {
  const checkRoute = vi.fn().mockResolvedValueOnce({ server: 'https://api.test' }).mockRejectedValue(error);
  const { follower } = await setUp({ checkRoute });
  await nextPoll();
  expect(follower.connection?.id).toBe(id);
});
