import { expect, onTestFinished, test, vi } from 'vitest';
import type { PlayerTotal } from '../../core/outcome/player-totals.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { publishPlayers } from './publish.ts';

const aTotal = (namespace: string, players: number) =>
  ({
    workload: { metadata: { namespace, uid: namespace } },
    players,
    servers: { silent: 0 },
    occupied: [],
  }) as unknown as PlayerTotal;

test("writes a namespace's own counts when they change or grow old, and deletes them with the last workload", async () => {
  vi.useFakeTimers();
  const writes: string[] = [];
  const client = {
    patch: async (
      _: unknown,
      { namespace }: { namespace: string },
      { body }: { body: { metadata: { annotations: object } } },
    ) => writes.push(`${namespace} ${Object.values(body.metadata.annotations)[0]}`),
    delete: async (_: unknown, { namespace }: { namespace: string }) => writes.push(`${namespace} deleted`),
  };
  let totals = [aTotal('a', 1), aTotal('b', 2)];
  const stop = publishPlayers({ client, log: { warn: vi.fn() }, nowMs: Date.now } as never, () => totals);
  onTestFinished(() => {
    stop();
    vi.useRealTimers();
  });
  const after = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    return writes.splice(0);
  };
  expect(await after(10_000)).toEqual(['a a:1:0', 'b b:2:0']);
  totals = [aTotal('a', 1), aTotal('b', 3)];
  expect(await after(2_000)).toEqual(['b b:3:0']);
  totals = [aTotal('a', 1)];
  expect(await after(10_000)).toEqual(['b deleted', 'a a:1:0']);
});

test.each(['notFound', 'forbidden'] as const)('forgets a deleted namespace that answers %s', async (reason) => {
  vi.useFakeTimers();
  const client = { patch: vi.fn(), delete: vi.fn(() => Promise.reject(apiError(reason))) };
  let totals = [aTotal('a', 1)];
  const stop = publishPlayers({ client, log: { warn: vi.fn() }, nowMs: Date.now } as never, () => totals);
  onTestFinished(() => {
    stop();
    vi.useRealTimers();
  });
  await vi.advanceTimersByTimeAsync(1);
  totals = [];
  await vi.advanceTimersByTimeAsync(600_000);
  expect(client.delete).toHaveBeenCalledOnce();
});
