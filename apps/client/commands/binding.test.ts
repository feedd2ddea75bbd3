import { expect, test } from 'vitest';
import { releaseAt } from '../../../test/support/fixtures/release-views.ts';
import { completeBinding, resumesPastFailure } from './binding.ts';

const HALTED = releaseAt('HookFailed');
const FROZEN = releaseAt('HookFailed', { freeze: { time: '', message: '' } });

test('only a bound resume is guarded against a failure', () => {
  const binding = { version: '2', stage: 'europe' };
  expect(completeBinding('resume', binding, HALTED)).toEqual({ ...binding, unlessFailed: true });
  expect(completeBinding('resume', { revision: 'lobby-2' }, undefined).unlessFailed).toBe(true);
  expect(completeBinding('resume', { step: 1 }, HALTED)).toEqual({ step: 1 });
  expect(completeBinding('skip', binding, HALTED)).toEqual(binding);
});

test('the end of a freeze passes no failure', () => {
  expect(completeBinding('resume', { version: '2' }, FROZEN).unlessFailed).toBeUndefined();
  expect([FROZEN, HALTED].map((release) => resumesPastFailure('resume', {}, release))).toEqual([false, true]);
});
