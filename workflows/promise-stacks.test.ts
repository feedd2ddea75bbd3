import { expect, it } from 'vitest';
import { withoutPromiseStacks } from './promise-stacks.ts';

const PatchedError = withoutPromiseStacks(Error);

it('skips the costly stack capture for errors without a message', () => {
  const error = new PatchedError();
  expect([error.stack, error instanceof Error, error instanceof PatchedError]).toEqual([undefined, true, true]);
});

it('keeps the stack of errors with a message and of subclasses', () => {
  class CustomError extends PatchedError {}
  for (const error of [new PatchedError('no'), new CustomError(), new CustomError('no')])
    expect(error.stack).toContain('promise-stacks.test.ts');
  expect(new CustomError()).toBeInstanceOf(PatchedError);
  expect(new PatchedError('no', { cause: 'this' }).cause).toBe('this');
});
