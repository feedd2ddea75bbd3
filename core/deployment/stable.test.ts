import { expect, test } from 'vitest';
import { SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { openRollout } from './stable.ts';

test('a rollout knows whether it replaces one that was waiting for approval', () => {
  const [newSet, ...oldSets] = new SimulatedDeployment({}, [10]).planInput().replicaSets;
  const sets = {
    sets: [newSet!, ...oldSets],
    newSet: newSet!,
    oldSets,
    usesLabels: false,
    isMember: false,
    hasSteps: true,
  };
  const replace = ({ state: { view, allowance } }: RolloutScenario) =>
    openRollout(sets, {
      from: 'a',
      to: 'b',
      rolledBack: false,
      spec: '',
      last: { number: 1, sequence: 1, allowance, view },
    });
  const rollout = new RolloutScenario([{ partition: 3 }, { pause: {} }]);
  expect(replace(rollout)).not.toHaveProperty('followsUnapproved');
  expect(replace(rollout.reach(3))).toHaveProperty('followsUnapproved', true);
});
