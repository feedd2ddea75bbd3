import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type Dispatcher, type DispatcherOptions, startDispatcher } from './dispatcher.ts';
import type { ReconcileRequest } from './work-queue.ts';

const LOBBY = 'gamedeployment/default/lobby';

let dispatcher: Dispatcher;
let sent: ReconcileRequest[];

const succeed: DispatcherOptions['send'] = async () => undefined;

/** Starts a dispatcher. By default no object is stale. */
function start(options: Partial<DispatcherOptions>): void {
  const { send = succeed } = options;
  dispatcher = startDispatcher({
    ...{ listen: () => () => undefined, findStale: async () => [], onSendResult: () => undefined },
    log: { info: () => undefined, warn: () => undefined },
    ...options,
    send: async (request) => {
      sent.push(request);
      await send(request);
    },
  });
}

/** Builds a finder that returns `keys` on the first call only. */
const once = (...keys: string[]) => {
  const left = [keys];
  return async () => left.shift() ?? [];
};

beforeEach(() => {
  sent = [];
  vi.useFakeTimers({ now: 0 });
});
afterEach(async () => {
  await dispatcher.stop();
  vi.useRealTimers();
});

describe('on becoming leader', () => {
  test('reconciles stale objects and unmatched workflows', async () => {
    start({ findStale: once(LOBBY), findUnmatched: async () => ['gamedeployment/default/lost'] });
    await vi.advanceTimersByTimeAsync(0);
    expect(sent).toEqual([
      { key: LOBBY, reason: 'resync' },
      { key: 'gamedeployment/default/lost', reason: 'resync' },
    ]);
  });

  test('sends all requests, at most 20 at a time', async () => {
    const { promise: blocked, resolve: unblock } = Promise.withResolvers<void>();
    const keys = Array.from({ length: 50 }, (_, index) => `gamedeployment/default/w${index}`);
    start({ send: () => blocked, findStale: once(...keys) });
    await vi.advanceTimersByTimeAsync(1_000);
    expect(sent).toHaveLength(20);
    unblock();
    await vi.advanceTimersByTimeAsync(1_000);
    expect(new Set(sent.map(({ key }) => key))).toEqual(new Set(keys));
  });
});

test('sends only the requests that are admitted', async () => {
  start({ findStale: once('gamedeployment/default/waiting', LOBBY), admit: ({ key }) => key === LOBBY });
  await vi.advanceTimersByTimeAsync(60_000);
  expect(sent).toEqual([{ key: LOBBY, reason: 'resync' }]);
});

describe('when Temporal is unavailable', () => {
  test('retries a request with backoff until it succeeds', async () => {
    let failures = 4;
    const send = async () => {
      failures -= 1;
      if (failures >= 0) throw new Error('unavailable');
    };
    start({ send, findStale: once(LOBBY) });
    await vi.advanceTimersByTimeAsync(60_000);
    expect(sent).toHaveLength(5);
  });

  test('retries the scan for unmatched workflows before the next resync', async () => {
    const responses = [Promise.reject(new Error('unavailable')), Promise.resolve([LOBBY])];
    start({ findUnmatched: async () => responses.shift() ?? [] });
    await vi.advanceTimersByTimeAsync(40_000);
    expect(sent).toEqual([{ key: LOBBY, reason: 'resync' }]);
  });

  test('sends nothing after stop', async () => {
    start({ send: () => Promise.reject(new Error('unavailable')), findStale: once(LOBBY) });
    await vi.advanceTimersByTimeAsync(0);
    await dispatcher.stop();
    await vi.advanceTimersByTimeAsync(600_000);
    expect(sent).toHaveLength(1);
  });
});

test('reconciles stale objects about every 5 minutes', async () => {
  start({ findStale: async () => [LOBBY] });
  await vi.advanceTimersByTimeAsync(250_000);
  expect(sent).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(100_000);
  expect(sent).toHaveLength(2);
  await vi.advanceTimersByTimeAsync(3_300_000);
  expect(sent.length).toBeGreaterThanOrEqual(11);
});

test('reconciles the object of a terminated workflow within seconds, before the next resync', async () => {
  const responses = [[], [LOBBY]];
  start({ findTerminated: async () => responses.shift() ?? [] });
  await vi.advanceTimersByTimeAsync(40_000);
  expect(sent).toEqual([{ key: LOBBY, reason: 'resync' }]);
});

test('keeps scanning for terminated workflows after a scan fails', async () => {
  let scans = 0;
  const findTerminated = async () => {
    scans += 1;
    if (scans === 1) throw new Error('unavailable');
    return scans === 2 ? [LOBBY] : [];
  };
  start({ findTerminated });
  await vi.advanceTimersByTimeAsync(40_000);
  expect(sent).toHaveLength(1);
});

test('keeps resyncing after a resync fails', async () => {
  let resyncs = 0;
  const findStale = async () => {
    resyncs += 1;
    throw new Error('injected error');
  };
  start({ findStale });
  await vi.advanceTimersByTimeAsync(1_200_000);
  expect(resyncs).toBeGreaterThanOrEqual(3);
});
