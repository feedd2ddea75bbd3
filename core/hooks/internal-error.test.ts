import { expect, it } from 'vitest';
import { describeInternalError, internalErrorLogFields } from './internal-error.ts';

const SECRET = 'hunter2';

it.each([
  [new TypeError(SECRET), 'TypeError'],
  [Object.assign(new Error('x'), { name: `Error ${SECRET}` }), 'Error'],
  [SECRET, 'Error'],
  [undefined, 'Error'],
])('reports only the name of %o', (error, name) => {
  expect(describeInternalError(error)).toBe(`internal error: ${name}`);
  expect(JSON.stringify(internalErrorLogFields(error))).not.toContain(SECRET);
});

it('logs stack frames but omits a message that looks like a frame', () => {
  const { at } = internalErrorLogFields(new RangeError(`${SECRET}\n    at ${SECRET}`));
  expect(at.join()).toContain('internal-error.test.ts');
  expect(at.join()).not.toContain(SECRET);
});
