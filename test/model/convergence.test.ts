import { expect, it } from 'vitest';
import { seeds } from '../support/tier.ts';
import { findConvergenceFailures } from './convergence.ts';
import { DEPLOYMENT, STATEFUL_SET } from './kinds.ts';

it.each(Object.entries({ GameDeployment: DEPLOYMENT, GameStatefulSet: STATEFUL_SET }))(
  'a %s converges after random faults and then plans no moves',
  (_, kind) => {
    expect(findConvergenceFailures(seeds(2_000), kind)).toEqual([]);
  },
);
