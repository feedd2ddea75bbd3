/**
 * Updates and scales a GameStatefulSet under every combination of lifecycle hooks, reserved ordinals, pod management
 * policy and update type.
 */
import { describe, expect, it } from 'vitest';
import type { GameStatefulSetSpec } from '../../../crds/game-stateful-set.ts';
import { DRAIN } from './fake-hooks.ts';
import { InOrderRunner } from './run-in-order.ts';
import { completed, scale, steadyState, template } from './script.ts';
import { statefulSet } from './types.ts';

const HOOKS: Record<string, Partial<GameStatefulSetSpec>> = {
  'no hook': {},
  'pre-delete hook': { preDeleteUpdateStrategy: DRAIN },
  'pre-update hook': { preInplaceUpdateStrategy: DRAIN },
  'post-update hook': { postInplaceUpdateStrategy: DRAIN },
  'all hooks': {
    preDeleteUpdateStrategy: DRAIN,
    preInplaceUpdateStrategy: DRAIN,
    postInplaceUpdateStrategy: DRAIN,
  },
};
/** Reserved ordinals, and the ordinals that three replicas get as a result. */
const ORDINALS: Record<string, { reserved: number[] | undefined; names: number[] }> = {
  'reserveOrders unset': { reserved: undefined, names: [0, 1, 2] },
  'reserveOrders empty': { reserved: [], names: [0, 1, 2] },
  'first ordinal reserved': { reserved: [0], names: [1, 2, 3] },
  'middle ordinal reserved': { reserved: [1], names: [0, 2, 3] },
  'several ordinals reserved': { reserved: [0, 2, 3], names: [1, 4, 5] },
};
const STRATEGIES = (['OrderedReady', 'Parallel'] as const).flatMap((podManagementPolicy) =>
  (['RollingUpdate', 'InplaceUpdate'] as const).map((type) => ({ podManagementPolicy, type })),
);

const MATRIX = Object.entries(HOOKS).flatMap(([hook, spec]) =>
  Object.entries(ORDINALS).flatMap(([ordinals, { reserved, names }]) =>
    STRATEGIES.map((strategy) => ({ hook, ordinals, ...strategy, spec, reserved, names })),
  ),
);

describe('lifecycle hooks with reserved ordinals', () => {
  it.each(MATRIX)(
    'converges with $hook, $ordinals, $podManagementPolicy, $type',
    ({ hook, podManagementPolicy, type, spec, reserved, names }) => {
      const updateStrategy = { type, rollingUpdate: { maxUnavailable: 1 } };
      const scenario = statefulSet({
        ...{ name: 'hooks-and-ordinals', title: 'Update and scaling converge' },
        spec: { replicas: 3, reserveOrders: reserved, podManagementPolicy, updateStrategy, ...spec },
        script: [template('r2'), completed, scale(2), steadyState, scale(3), steadyState],
      });
      const { finalState, checkpoints, violations, trace } = new InOrderRunner(scenario).run();
      expect(violations).toEqual([]);
      expect(checkpoints.map(({ isDone }) => isDone)).toEqual([true, true, true]);
      const pods = names.map((ordinal) => `lobby-${ordinal} of r2 with game:2 and side:2`);
      expect(finalState.slice(0, 3)).toEqual(pods);
      const runsHook = hook !== 'post-update hook' || type === 'InplaceUpdate';
      expect(trace.includes('start hook')).toBe(hook !== 'no hook' && runsHook);
    },
  );
});
