import { expect, it } from 'vitest';
import { seedCount } from '../support/tier.ts';
import { HOOKED_DEPLOYMENT, HOOKED_STATEFUL_SET } from './kinds.ts';
import { findFailingRolloutSeeds } from './run-seeds.ts';

const PARTS = 4;
const SIZE = seedCount(250);
const KINDS = { GameDeployment: HOOKED_DEPLOYMENT, GameStatefulSet: HOOKED_STATEFUL_SET };
const parts = Array.from({ length: PARTS }, (_, part) => part);

it.each(parts.flatMap((part) => (['GameDeployment', 'GameStatefulSet'] as const).map((kind) => ({ kind, part }))))(
  '$kind rollouts violate no invariant under post-update hook failures, pod loss and user commands, part $part',
  ({ kind, part }) => {
    expect(findFailingRolloutSeeds(1 + part * SIZE, 1 + (part + 1) * SIZE, KINDS[kind])).toEqual([]);
  },
);
