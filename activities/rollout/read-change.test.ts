import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { ROLLBACK_REQUEST_ANNOTATION } from '../../core/rollout/rollback-request.ts';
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

describe("after ana's rollback from v2, which gave v1 the number 3", () => {
  const request = { by: 'ana', reason: 'lag' };
  const template = { spec: { containers: [] } };

  async function read(numbers: Record<string, number>, uid = 'first', text?: string) {
    const annotations = {
      [ROLLBACK_REQUEST_ANNOTATION]: text ?? JSON.stringify({ ...request, uid: 'first', revision: 'v1', number: 3 }),
    };
    const client = { get: async () => ({ metadata: { uid, annotations }, spec: { template } }) };
    const reader = createChangeReader({ client, nowMs: () => 0 } as unknown as Ports, ({ name }) => ({
      template,
      number: numbers[name],
    }));
    const [before = '', after = ''] = Object.keys(numbers);
    const change = await reader({ kind: 'Deployment', namespace: 'games', name: 'lobby' })(before, after);
    return change!.rollbackRequest;
  }

  test('its rollout has her name and reason, even if the cache is behind', async () => {
    expect([await read({ v2: 2, v1: 3 }), await read({ v2: 2, v1: 1 })]).toEqual([request, request]);
  });

  test.each<[string, Parameters<typeof read>]>([
    ['the next edit', [{ v1: 3, v3: 4 }]],
    ['a later revert', [{ v2: 4, v1: 5 }]],
    ['a later revert that the cache does not show yet', [{ v2: 4, v1: 3 }]],
    ['a copy of the workload', [{ v2: 2, v1: 3 }, 'second']],
    ['a rollout with a garbled annotation', [{ v2: 2, v1: 3 }, 'first', '{"by":']],
  ])('%s is not credited to her', async (_, args) => {
    expect(await read(...args)).toBeUndefined();
  });
});
