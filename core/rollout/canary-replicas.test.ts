import { expect, test } from 'vitest';
import type { CanaryStep } from '../../crds/canary-step.ts';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { resolvePartition } from '../workload/plan/limits.ts';
import { effectiveSplit, partitionAt } from './allowance.ts';
import { hashSteps, toStep } from './steps-hash.ts';

const convert = (steps: CanaryStep[]) => steps.map((step) => toStep(step));

test.each([
  [1, 5, 1],
  [9, 5, 5],
  [1, 0, 0],
  ['10%', 5, 1],
  ['1%', 1, 1],
  ['50%', 5, 3],
  ['100%', 5, 5],
])('canaryReplicas %s of %i updates %i', (canaryReplicas, replicas, updated) => {
  const split = effectiveSplit(convert([{ canaryReplicas }]), 0);
  expect(replicas - resolvePartition(partitionAt(split, replicas), replicas)).toBe(updated);
});

test('it carries over until a step has either field, and keeps all pods for a worker that does not know it', () => {
  const steps = convert([{ canaryReplicas: 1 }, { pause: {} }, { partition: 2 }, { canaryReplicas: 4 }]);
  expect([0, 1, 2, 3, 4].map((index) => effectiveSplit(steps, index))).toEqual([
    { partition: '100%', canaryPods: 1 },
    { partition: '100%', canaryPods: 1 },
    { partition: 2 },
    { partition: '100%', canaryPods: 4 },
    { partition: 0 },
  ]);
});

test('a higher count waits for its own pods, and so does a hook', () => {
  const rollout = new RolloutScenario(
    convert([{ canaryReplicas: 1 }, { canaryReplicas: 2 }, { hook: { templateName: 'a' } }]),
  );
  expect(rollout.reach().state.view.summary).toBe('Step 1 is updating 2 pods to lobby-new');
  expect(rollout.created).toEqual([]);
  expect(rollout.reach().created).toEqual([{ stepIndex: 2, attempt: 1 }]);
});

test('adding or removing traffic is an edit of the steps', () => {
  const steps = [{ canaryReplicas: 1 }];
  expect(toStep(steps[0]!, { traffic: {} })).toEqual({ canaryReplicas: 1 });
  expect(hashSteps(steps, { traffic: {} })).not.toBe(hashSteps(steps));
});
