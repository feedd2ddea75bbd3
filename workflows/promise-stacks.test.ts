import { expect, it } from 'vitest';
import { withoutPromiseStacks } from './promise-stacks.ts';

const Light = withoutPromiseStacks(Error);

it('errors without a message have no stack: making one costs the time', () => {
  const idle = new Light();
  expect([idle.stack, idle instanceof Error, idle instanceof Light]).toEqual([undefined, true, true]);
});

it('errors that say something have one, and so have those of a class of their own', () => {
  class Refused extends Light {}
  for (const error of [new Light('no'), new Refused(), new Refused('no')])
    expect(error.stack).toContain('promise-stacks.test.ts');
  expect(new Refused()).toBeInstanceOf(Light);
  expect(new Light('no', { cause: 'this' }).cause).toBe('this');
});
