import { expect, test } from 'vitest';
import { type QmpClient, QmpRefusal, QmpSilence } from '../../qemu/qmp.ts';
import { continueMigration } from './qemu.ts';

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
