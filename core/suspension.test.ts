import { expect, it } from 'vitest';
import { isSuspended } from './suspension.ts';

it.each([
  ['true', true],
  ['yes', true],
  ['1', true],
  ['false', false],
  ['', false],
  [undefined, false],
])('holdfast.dev/suspend: %j suspends the workload: %s', (value, want) => {
  const annotations = value === undefined ? undefined : { 'holdfast.dev/suspend': value };
  expect(isSuspended({ annotations })).toBe(want);
});
