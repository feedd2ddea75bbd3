import { expect, onTestFinished, test, vi } from 'vitest';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { createAccessCheck } from './access.ts';

/** Each token is the name of its user, except those that begin with `junk`. */
function setUp() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const server = { readers: ['prometheus'], isDown: false };
  const create = vi.fn(async (_: unknown, { spec }: { spec: { token?: string; user?: string } }) => {
    if (server.isDown) throw new Error('unavailable');
    if (spec.token === undefined) return { status: { allowed: server.readers.includes(spec.user ?? '') } };
    return { status: spec.token.startsWith('junk') ? {} : { authenticated: true, user: { username: spec.token } } };
  });
  const check = createAccessCheck({ create } as unknown as KubernetesClient, { warn: vi.fn() });
  return { server, create, check };
}

test('scrapes share one review, and a withdrawn role ends them after the next', async () => {
  const { server, create, check } = setUp();
  expect(await Promise.all([check('prometheus', 'a'), check('prometheus', 'a')])).toEqual(['allowed', 'allowed']);
  expect(await check('prometheus', 'a')).toBe('allowed');
  expect(create).toHaveBeenCalledTimes(2);
  server.readers = [];
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await check('prometheus', 'a')).toBe('allowed');
  await vi.advanceTimersByTimeAsync(0);
  expect(await check('prometheus', 'a')).toBe('forbidden');
});

test('an outage of the API server admits nobody new, and a known reader for five minutes', async () => {
  const { server, check } = setUp();
  await check('prometheus', 'a');
  server.isDown = true;
  await vi.advanceTimersByTimeAsync(299_000);
  expect([await check('prometheus', 'a'), await check('stranger', 'b')]).toEqual(['allowed', 'unknown']);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await check('prometheus', 'a')).toBe('unknown');
});

test('a flood causes few reviews, and keeps no reader out', async () => {
  const { create, check } = setUp();
  for (let index = 0; index < 100; index++)
    expect(await check(`junk${index}`, 'b')).toBe(index ? 'busy' : 'unauthorized');
  expect(create).toHaveBeenCalledTimes(1);
  expect(await check('prometheus', 'a')).toBe('allowed');
  await vi.advanceTimersByTimeAsync(0);
  create.mockClear();
  for (let index = 0; index < 100; index++) await check('junk', `address${index}`);
  expect(create).toHaveBeenCalledTimes(31);
  expect(await check('prometheus', 'a')).toBe('allowed');
});
