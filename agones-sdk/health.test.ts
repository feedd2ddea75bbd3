import { expect, test } from 'vitest';
import { HealthCheck } from './health.ts';

const DEFAULTS = { disabled: false, periodSeconds: 5, failureThreshold: 3, initialDelaySeconds: 5 };

/** Undefined if it stays healthy for an hour. */
const secondsUntilUnhealthy = (check: HealthCheck): number | undefined =>
  Array.from({ length: 3_600 }, (_, index) => index + 1).find(() => check.tick(1_000));

test("the clock starts with the game's first call, and each ping sets it back", () => {
  const check = new HealthCheck(DEFAULTS, false);
  expect(secondsUntilUnhealthy(check)).toBeUndefined();
  check.recordPing();
  expect(secondsUntilUnhealthy(check)).toBe(26);
  check.recordPing();
  check.recordCall();
  expect(secondsUntilUnhealthy(check)).toBe(21);
});

test('after a restart of the sidecar, only a ping starts it', () => {
  const check = new HealthCheck(DEFAULTS, true);
  check.recordCall();
  expect(secondsUntilUnhealthy(check)).toBeUndefined();
  check.recordPing();
  expect(secondsUntilUnhealthy(check)).toBe(26);
});

test('it can be disabled', () => {
  const check = new HealthCheck({ ...DEFAULTS, disabled: true }, false);
  check.recordPing();
  expect(secondsUntilUnhealthy(check)).toBeUndefined();
});

test('a game counts as working only after its first ping', () => {
  const check = new HealthCheck(DEFAULTS, false);
  check.recordCall();
  expect(check.isProven).toBe(false);
  check.recordPing();
  expect(check.isProven).toBe(true);
});
