import { expect, it } from 'vitest';
import { seeds } from '../support/tier.ts';
import { HOOKED_DEPLOYMENT, HOOKED_STATEFUL_SET } from './kinds.ts';
import { findFailingRolloutSeeds } from './run-seeds.ts';

it.each(Object.entries({ GameDeployment: HOOKED_DEPLOYMENT, GameStatefulSet: HOOKED_STATEFUL_SET }))(
  '%s rollouts violate no invariant under post-update hook failures, pod loss and user commands',
  (_, kind) => {
    expect(findFailingRolloutSeeds(seeds(1_000), kind)).toEqual([]);
  },
);
