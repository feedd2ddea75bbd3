/** The list functions that take a predicate. */

import type { Iteration, Value } from './syntax.ts';

/** `test` and `compute` evaluate the predicate for one element. An error in either aborts the evaluation. */
export function iterate(
  name: Iteration,
  list: readonly Value[],
  test: (element: Value) => boolean,
  compute: (element: Value) => Value,
): Value {
  switch (name) {
    case 'all':
      return list.every(test);
    case 'any':
      return list.some(test);
    case 'none':
      return !list.some(test);
    case 'one':
      return list.filter(test).length === 1;
    case 'filter':
      return list.filter(test);
    case 'map':
      return list.map(compute);
    case 'count':
      return list.filter(test).length;
  }
}
