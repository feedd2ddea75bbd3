import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { useTestClock } from '../../../test/support/test-clock.ts';
import { RegistryProxy } from './registry-proxy.ts';

useTestClock('ticking');

const BLOB = Buffer.from(Uint32Array.from({ length: 25_000 }, (_, index) => index).buffer);

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function startProxy(nodeNameOf: () => string = () => 'real-1') {
  const proxy = new RegistryProxy(await listen(createHttpServer((_, response) => response.end(BLOB))), nodeNameOf);
  const listener = createServer();
  proxy.serve(listener);
  const port = await listen(listener);
  return { proxy, get: (path: string, method = 'GET') => fetch(`http://127.0.0.1:${port}/v2/${path}`, { method }) };
}

const isIntact = async (response: Response) => BLOB.equals(await response.bytes());

test('concurrent downloads share the rate', async () => {
  const { proxy, get } = await startProxy();
  const started = performance.now();
  proxy.throttle(4 * BLOB.length);
  expect(await Promise.all(['a/blobs/1', 'b/blobs/2'].map((path) => get(path).then(isIntact)))).toEqual([true, true]);
  expect(performance.now() - started).toBeGreaterThanOrEqual(500);
});

test('with a rate for each node, one node takes nothing from another', async () => {
  const nodes = ['real-1', 'real-2', 'real-1'];
  const { proxy, get } = await startProxy(() => nodes.shift() ?? '');
  vi.setTimerTickMode('manual');
  proxy.throttleEachNode(10 * BLOB.length);
  // That is the time for one blob.
  vi.advanceTimersByTime(100);
  expect([await isIntact(await get('a/blobs/1')), await isIntact(await get('a/blobs/1'))]).toEqual([true, true]);
  const started = performance.now();
  vi.setTimerTickMode('interval', 5);
  expect(await isIntact(await get('a/blobs/2'))).toBe(true);
  expect(performance.now() - started).toBeGreaterThanOrEqual(100);
});

test("a stall holds one repository's blobs until the limit is removed", async () => {
  const { proxy, get } = await startProxy();
  proxy.throttle(0, 'example/arena');
  const stalled = isIntact(await get('example/arena/blobs/1'));
  expect(await isIntact(await get('example/arena/manifests/1'))).toBe(true);
  expect(await isIntact(await get('library/busybox/blobs/1'))).toBe(true);
  expect(await Promise.race([stalled, Promise.resolve('pending')])).toBe('pending');
  proxy.throttle(Number.POSITIVE_INFINITY);
  expect(await stalled).toBe(true);
});

test('counts pulls by tag and by digest', async () => {
  const { proxy, get } = await startProxy();
  for (const reference of ['1?ns=docker.io', '1', 'sha256:abc']) await get(`a/b/manifests/${reference}`, 'HEAD');
  expect(proxy.pullsOf('a/b:1')).toEqual(['real-1', 'real-1']);
  expect(proxy.pullsOf('a/b@sha256:abc')).toEqual(['real-1']);
  expect(proxy.pullsOf('a/b:2')).toEqual([]);
});

test.each([-1, Number.NaN])('rejects the rate %d', (rate) => {
  expect(() => new RegistryProxy(0, String).throttle(rate)).toThrow('bytesPerSecond must be 0 or more');
});
