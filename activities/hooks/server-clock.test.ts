import { expect, it } from 'vitest';
import { clampToServerClock } from './server-clock.ts';

const SERVER_MS = Date.parse('2026-01-01T00:00:00Z');

it.each([
  ['that is behind is advanced to server time', -30_000, 5_000],
  ['that is not behind is used as is', 40_000, 45_000],
])('a clock %s', (_title, aheadMs, expected) => {
  let elapsedMs = 700.5;
  const now = clampToServerClock(
    () => SERVER_MS + aheadMs + elapsedMs - 700.5,
    SERVER_MS,
    () => elapsedMs,
  );
  expect(now() - SERVER_MS).toBe(Math.max(0, aheadMs));
  elapsedMs += 5_000;
  expect(now() - SERVER_MS).toBe(expected);
});
