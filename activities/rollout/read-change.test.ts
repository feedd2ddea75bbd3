import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { Ports } from '../ports.ts';
import { createChangeReader } from './read-change.ts';

test('a read that fails before it is finished is no unhandled rejection, and gives no change', async () => {
  const warn = vi.fn();
  const ports = { client: { get: () => Promise.reject(new Error('unavailable')) }, log: { warn } } as unknown as Ports;
  const finish = createChangeReader(
    ports,
    () => undefined,
  )({ kind: 'GameDeployment', namespace: 'games', name: 'lobby' });
  await nextTurn();
  expect(warn).not.toHaveBeenCalled();
  expect(await finish('old', 'new')).toBeUndefined();
  expect(warn).toHaveBeenCalledOnce();
});
