import { expect, test, vi } from 'vitest';
import { SATA_ROOT_ID } from '../../qemu/disk-devices.ts';
import { type QmpClient, QmpRefusal, QmpSilence } from '../../qemu/qmp.ts';
import type { Drive } from '../drives.ts';
import { continueMigration, limitWrites, pieceBytes, querySource, startMirrors } from './qemu.ts';

const failingToContinue = (error: Error): QmpClient =>
  ({
    execute: (command: string) => (command === 'migrate-continue' ? Promise.reject(error) : Promise.resolve([])),
  }) as QmpClient;

test('continuing a migration that has already continued is no failure', async () => {
  const refusal = new QmpRefusal('Migration not in expected state: device');
  await expect(continueMigration(failingToContinue(refusal))).resolves.toBeUndefined();
  await expect(continueMigration(failingToContinue(new QmpSilence('timed out')))).rejects.toThrow('timed out');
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

test("the lowest limit on writes lets a SATA disk empty its queue within Linux's timeout", async () => {
  const execute = vi.fn(async (_command: string, _args?: object) => [
    { qdev: SATA_ROOT_ID, inserted: { 'node-name': 'root' } },
  ]);
  await limitWrites({ execute } as unknown as QmpClient, { bytesPerSecond: 1, diskBytes: 2 ** 30, drives: ['root'] });
  const limit = execute.mock.lastCall![1] as Record<string, number>;
  expect(limit).not.toHaveProperty('iops_size');
  expect(Math.max(32 / limit.iops_wr!, (40 * 2 ** 20) / limit.bps_wr!)).toBeLessThan(30);
});

test('the copied disks share one limit on writes, and a disk in a claim has none', async () => {
  const devices = ['root', 'config', 'data-file', 'data-claim'].map((node) => ({
    qdev: node,
    inserted: { 'node-name': node },
  }));
  const execute = vi.fn(async (_command: string, _args?: object) => devices);
  const drives: Drive[] = ['root', 'config', 'data-file', 'idle-claim'];
  await limitWrites({ execute } as unknown as QmpClient, { bytesPerSecond: 2 ** 20, diskBytes: 2 ** 30, drives });
  expect(execute.mock.calls.slice(1).map(([, limit]) => limit)).toMatchObject([
    { id: 'root', group: 'transfer', iops_wr: 256 },
    { id: 'data-file', group: 'transfer', iops_wr: 256 },
  ]);
});
