import { beforeEach, describe, expect, test, vi } from 'vitest';
import { RestClient } from './calls.ts';
import { TokenBucket } from './token-bucket.ts';
import type { HttpRequest, HttpResponse } from './transport.ts';

/** Returns the responses in order and repeats the last. throttling.full.test.ts covers a real API server. */
function fakeTransport(...responses: HttpResponse[]) {
  const sent: { request: HttpRequest; at: number; timeoutMs: number }[] = [];
  const transport = {
    send: async (request: HttpRequest, limits: { timeoutMs: number }) => {
      sent.push({ request, at: performance.now(), timeoutMs: limits.timeoutMs });
      const response = responses.length > 1 ? responses.shift() : responses[0];
      return response!;
    },
  };
  return { transport, sent };
}

const ok: HttpResponse = { status: 200, body: '{"ok":true}', retryAfter: undefined };
const busy: HttpResponse = { status: 429, body: '', retryAfter: '1' };
const overloaded: HttpResponse = { status: 503, body: '', retryAfter: '1' };
const post: HttpRequest = { method: 'POST', path: '/x' };
const get: HttpRequest = { method: 'GET', path: '/x' };

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

async function settle<T>(call: Promise<T>): Promise<{ value?: T; error?: unknown }> {
  const settled = call.then(
    (value) => ({ value }),
    (error: unknown) => ({ error }),
  );
  await vi.runAllTimersAsync();
  return settled;
}

test('sets a server timeout that is shorter than the client timeout', async () => {
  const { transport, sent } = fakeTransport(ok);
  await new RestClient(transport, undefined).send(get, {});
  await new RestClient(transport, undefined).send(get, { timeoutMs: 3_000 });
  expect(sent.map(({ request, timeoutMs }) => [request.query?.get('timeout'), timeoutMs])).toEqual([
    ['10s', 12_000],
    ['3s', 5_000],
  ]);
});

describe('retries', () => {
  test('reports a refusal even if the server always seems to be starting', async () => {
    const { transport, sent } = fakeTransport({ ...ok, status: 403, mayBeStarting: true });
    const { error } = await settle(new RestClient(transport, undefined).send(post, {}));
    expect([error, sent.length]).toMatchObject([{ reason: 'forbidden' }, 11]);
  });

  test.each<[string, HttpRequest, HttpResponse, number]>([
    ['retries a write after 429 with Retry-After', post, busy, 2],
    ['retries a read after 429 with Retry-After', get, busy, 2],
    ['retries a read after 503 with Retry-After', get, overloaded, 2],
    ['does not retry a write after 503, because it may have been applied', post, overloaded, 1],
    ['does not retry 429 without Retry-After', post, { ...busy, retryAfter: undefined }, 1],
    ['does not retry 500', get, { ...overloaded, status: 500 }, 1],
    ['does not retry 409', post, { ...busy, status: 409 }, 1],
  ])('%s', async (_title, request, first, wantSent) => {
    const { transport, sent } = fakeTransport(first, ok);
    const { value } = await settle(new RestClient(transport, undefined).send(request, {}));
    expect(sent).toHaveLength(wantSent);
    expect(value).toEqual(wantSent === 2 ? { ok: true } : undefined);
    if (wantSent === 2) expect(sent[1]!.at - sent[0]!.at).toBeGreaterThanOrEqual(1_000);
  });

  test('stops after six attempts', async () => {
    const { transport, sent } = fakeTransport(busy);
    const { error } = await settle(new RestClient(transport, undefined).send(post, {}));
    expect(error).toMatchObject({ reason: 'tooManyRequests' });
    expect(sent).toHaveLength(6);
  });

  test('a write that cannot be retried before its deadline still pauses briefly, and counts as not sent', async () => {
    const { transport, sent } = fakeTransport({ ...busy, retryAfter: '8' });
    const startedAt = performance.now();
    const { error } = await settle(new RestClient(transport, undefined).send(post, { notAfter: startedAt + 4_000 }));
    expect(error).toMatchObject({ reason: 'tooManyRequests', sent: false });
    expect([sent.length, Math.round(performance.now() - startedAt)]).toEqual([1, 2_000]);
  });

  test("a webhook's denial with status 429 counts as sent", async () => {
    const { transport } = fakeTransport({ ...busy, retryAfter: undefined });
    expect((await settle(new RestClient(transport, undefined).send(post, {}))).error).toMatchObject({ sent: true });
  });

  test("the caller's delay replaces Retry-After", async () => {
    const { transport, sent } = fakeTransport({ ...busy, retryAfter: '32' }, ok);
    await settle(new RestClient(transport, undefined).send(post, { retryAfterMs: 100 }));
    expect(sent.map(({ at }) => Math.round(at - sent[0]!.at))).toEqual([0, 100]);
  });

  test('fails immediately if Retry-After exceeds the retry budget', async () => {
    const { transport, sent } = fakeTransport({ ...busy, retryAfter: '60' });
    const { error } = await settle(new RestClient(transport, undefined).send(post, {}));
    expect(error).toMatchObject({ reason: 'tooManyRequests', retryAfterMs: 60_000 });
    expect(sent).toHaveLength(1);
  });
});

describe('client-side rate limiting', () => {
  test('throttles writes but not reads', async () => {
    const { transport, sent } = fakeTransport(ok);
    const client = new RestClient(transport, new TokenBucket({ qps: 1, burst: 1 }));
    await settle(Promise.all([client.send(post, {}), client.send(post, {}), client.send(get, {})]));
    const startedAt = sent[0]!.at;
    const timings = sent.map(({ request, at }) => `${request.method} ${Math.round(at - startedAt)}`);
    expect(timings.sort()).toEqual(['GET 0', 'POST 0', 'POST 1000']);
  });

  test('does not send a write whose token would arrive after notAfter', async () => {
    const { transport, sent } = fakeTransport(ok);
    const client = new RestClient(transport, new TokenBucket({ qps: 1, burst: 1 }));
    await client.send(post, {});
    const { error } = await settle(client.send(post, { notAfter: performance.now() + 100 }));
    expect(error).toMatchObject({ reason: 'aborted', sent: false });
    expect(sent).toHaveLength(1);
  });
});

test('reports a non-JSON response as an ApiError', async () => {
  const { transport } = fakeTransport({ ...ok, body: '<html>' });
  const { error } = await settle(new RestClient(transport, undefined).send(get, {}));
  expect(error).toMatchObject({ reason: 'other', sent: true });
});
