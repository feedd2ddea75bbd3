import { expect, test } from 'vitest';
import { maskVariables } from './pod-output.ts';
import type { ProviderContext } from './types.ts';

test('masks the variables that come from ConfigMaps', async () => {
  const data: Record<string, object> = { all: { MODE: 'deadly' }, one: { map: 'desert', unused: 'failed' } };
  const get = async (_type: unknown, { name }: { name: string }) => ({ data: data[name] });
  const context = { ports: { client: { get } }, run: {} } as unknown as ProviderContext;
  const env = [{ name: 'MAP', valueFrom: { configMapKeyRef: { name: 'one', key: 'map' } } }];
  const containers = [{ env, envFrom: [{ prefix: 'GAME_', configMapRef: { name: 'all' } }] }];
  expect(await maskVariables('deadly failed on desert', { containers }, context)).toBe('$GAME_MODE failed on $MAP');
});
