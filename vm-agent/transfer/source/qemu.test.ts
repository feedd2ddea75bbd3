import { expect, test, vi } from 'vitest';
import { type QmpClient, QmpRefusal, QmpSilence } from '../../qemu/qmp.ts';
import { continueMigration, querySource, startMirrors } from './qemu.ts';

const failingToContinue = (error: Error): QmpClient =>
  ({
    execute: (command: string) => (command === 'migrate-continue' ? Promise.reject(error) : Promise.resolve([])),
  }) as QmpClient;

test('continuing a migration that has already continued is no failure', async () => {
  const refusal = new QmpRefusal('Migration not in expected state: device');
  await expect(continueMigration(failingToContinue(refusal), ['root'])).resolves.toBeUndefined();
  await expect(continueMigration(failingToContinue(new QmpSilence('timed out')), ['root'])).rejects.toThrow(
    'timed out',
  );
});

test('a mirror pauses at an error of its target, because one that ends by itself can block every later mirror', async () => {
  const execute = vi.fn(async (): Promise<object[]> => []);
  const qmp = { execute } as unknown as QmpClient;
  await startMirrors(qmp, ['root']);
  expect(execute).toHaveBeenCalledWith('blockdev-mirror', expect.objectContaining({ 'on-target-error': 'stop' }));

  execute.mockResolvedValue([{ device: 'outgoing-root', status: 'paused', 'io-status': 'nospace', offset: 1, len: 2 }]);
  expect((await querySource(qmp)).jobs).toMatchObject([{ drive: 'root', error: 'No space left on device' }]);
});
