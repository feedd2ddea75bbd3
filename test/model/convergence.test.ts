import { expect, it } from 'vitest';
import { seedCount } from '../support/tier.ts';
import { findConvergenceFailures } from './convergence.ts';
import { DEPLOYMENT, STATEFUL_SET } from './kinds.ts';

const PARTS = 4;
const SIZE = seedCount(500);
const KINDS = { GameDeployment: DEPLOYMENT, GameStatefulSet: STATEFUL_SET };
const parts = Array.from({ length: PARTS }, (_, part) => part);

it.each(parts.flatMap((part) => (['GameDeployment', 'GameStatefulSet'] as const).map((kind) => ({ kind, part }))))(
  'a $kind converges after random faults and then plans no moves, part $part',
  ({ kind, part }) => {
    expect(findConvergenceFailures(1 + part * SIZE, 1 + (part + 1) * SIZE, KINDS[kind])).toEqual([]);
  },
);
