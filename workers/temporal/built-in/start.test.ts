import { expect, onTestFinished, test, vi } from 'vitest';
import { Shutdown } from '../../shutdown.ts';
import { keepCertificates } from './certificates.ts';
import { startBuiltInTemporal } from './start.ts';

vi.mock('./certificates.ts', () => ({ keepCertificates: vi.fn(() => Promise.reject(new Error('forbidden'))) }));

const DAY_MS = 86_400_000;

test('a running controller keeps checking the certificates, also after a failure, until it stops', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const log = { error: vi.fn() };
  const shutdown = new Shutdown();
  startBuiltInTemporal({ client: {}, log, nowMs: Date.now } as never, 'operators', shutdown);
  await vi.advanceTimersByTimeAsync(DAY_MS);
  expect(keepCertificates).toHaveBeenLastCalledWith({}, 'operators', Date.now());
  expect(log.error).toHaveBeenLastCalledWith({ problem: 'forbidden' }, expect.any(String));
  await shutdown.run();
  await vi.advanceTimersByTimeAsync(DAY_MS);
  expect(keepCertificates).toHaveBeenCalledTimes(4);
});
