import { expect, it } from 'vitest';
import { describeFault, traceFault } from './internal-error.ts';

const SECRET = 'hunter2';

it.each([
  [new TypeError(SECRET), 'TypeError'],
  [Object.assign(new Error('x'), { name: `Error ${SECRET}` }), 'Error'],
  [SECRET, 'Error'],
  [undefined, 'Error'],
])('reports only the name of %o', (error, name) => {
  expect(describeFault(error)).toBe(`internal error: ${name}`);
  expect(JSON.stringify(traceFault(error))).not.toContain(SECRET);
});

it('logs stack frames but omits a message that looks like a frame', () => {
  const { at } = traceFault(new RangeError(`${SECRET}\n    at ${SECRET}`));
  expect(at.join()).toContain('internal-error.test.ts');
  expect(at.join()).not.toContain(SECRET);
});
