import { expect, test, vi } from 'vitest';
import { type QmpClient, QmpRefusal, QmpSilence } from '../../qemu/qmp.ts';
import { continueMigration, pieceBytes, querySource, startMirrors } from './qemu.ts';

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
  await startMirrors(qmp, ['root'], 2 ** 30);
  expect(execute).toHaveBeenCalledWith('blockdev-mirror', expect.objectContaining({ 'on-target-error': 'stop' }));

  execute.mockResolvedValue([{ device: 'outgoing-root', status: 'paused', 'io-status': 'nospace', offset: 1, len: 2 }]);
  expect((await querySource(qmp)).jobs).toMatchObject([{ drive: 'root', error: 'No space left on device' }]);
});

test("a mirror tracks single pages, unless the bitmaps would take too much of the pod's memory", () => {
  expect([0, 256, 257, 1024, 65_536].map((gib) => pieceBytes(gib * 2 ** 30))).toEqual([
    4096, 4096, 8192, 16_384, 65_536,
  ]);
});
