import { create } from '@bufbuild/protobuf';
import { Code, type ConnectError } from '@connectrpc/connect';
import { expect, test, vi } from 'vitest';
import { ApiError } from '../../kubernetes/errors.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { ReleaseRequestSchema } from './generated/claims_pb.ts';
import { AllocatorService, MAX_OPEN_REQUESTS, MAX_REQUEST_MS, type ServicePorts } from './service.ts';

useTestClock('manual');

/** The API server hangs until the test ends the outage. */
function start() {
  const outage = Promise.withResolvers<string[]>();
  const unclaim = vi.fn(() => outage.promise);
  const ports = {
    namespaces: { get: () => ({ name: 'games', claimant: { unclaim }, openIntent() {} }) },
    metrics: { countRequest() {}, setOpenRequests() {} },
  };
  const service = new AllocatorService(ports as unknown as ServicePorts, {} as never);
  const send = () =>
    service
      .release(create(ReleaseRequestSchema, { id: 'match' }), {
        access: 'all',
        idempotencyKey: undefined,
        signal: new AbortController().signal,
      })
      .then(
        () => 'served',
        ({ code }: ConnectError) => code,
      );
  return { outage, unclaim, send, waiting: Array.from({ length: MAX_OPEN_REQUESTS }, send) };
}

test('refuses a request beyond the limit at once, and serves again after the outage', async () => {
  const { outage, unclaim, send, waiting } = start();
  expect(await send()).toBe(Code.Unavailable);
  expect(unclaim).toHaveBeenCalledTimes(MAX_OPEN_REQUESTS);
  outage.reject(new ApiError('connection reset', { reason: 'network', sent: true }));
  expect(new Set(await Promise.all(waiting))).toEqual(new Set([Code.Unavailable]));
  unclaim.mockResolvedValue([]);
  expect(await send()).toBe('served');
});

test('answers at its own time limit, but keeps the place until the work has ended', async () => {
  const { outage, send, waiting } = start();
  await vi.advanceTimersByTimeAsync(MAX_REQUEST_MS);
  expect(new Set(await Promise.all(waiting))).toEqual(new Set([Code.DeadlineExceeded]));
  expect(await send()).toBe(Code.Unavailable);
  outage.resolve([]);
  await vi.advanceTimersByTimeAsync(0);
  expect(await send()).toBe('served');
});
