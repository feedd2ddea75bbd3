import { expect, test } from 'vitest';
import type { IntOrString } from '../../crds/kubernetes.ts';
import { findBackwardStep } from './backward-steps.ts';

const messageFor = (partitions: (IntOrString | undefined)[], replicas: number): string | undefined =>
  findBackwardStep(
    'GameDeployment',
    { steps: partitions.map((partition) => (partition === undefined ? { pause: {} } : { partition })) },
    replicas,
  )?.message;

test.each<[IntOrString[], number]>([
  [['90%', '50%', '50%', 0], 10],
  [[9, '50%', 1], 10],
  [['100%', 20], 10],
  [['50%', 2], 0],
])('%j of %i replicas does not rise', (partitions, replicas) => {
  expect(messageFor(partitions, replicas)).toBeUndefined();
});

test.each<[(IntOrString | undefined)[], number, string]>([
  [['10%', undefined, '50%', '100%'], 10, 'steps[2].partition has no effect: 50% is above the 10% of step 0.'],
  [['10%', '20%'], 1, 'steps[1].partition has no effect: 20% is above the 10% of step 0.'],
  [[5, 1, 2], 0, 'steps[2].partition has no effect: 2 is above the 1 of step 1.'],
  [[9, '50%'], 20, 'steps[1].partition has no effect at the current replicas: 50% is above the 9 of step 0.'],
])('%j of %i replicas rises', (partitions, replicas, want) => {
  expect(messageFor(partitions, replicas)).toContain(
    `spec.updateStrategy.canary.${want} A partition counts the pods that stay old`,
  );
});

test('canaryReplicas must not fall, except with traffic or between a count and a percentage', () => {
  const find = (values: IntOrString[], traffic?: object) =>
    findBackwardStep('Deployment', { steps: values.map((canaryReplicas) => ({ canaryReplicas })), traffic }, 10);
  expect(find(['90%', '50%'])?.message).toContain(
    'steps[1].canaryReplicas updates no pod: 50% is below the 90% of step 0.',
  );
  expect([find([2, '10%', 2, '50%']), find([2, 1], {})]).toEqual([undefined, undefined]);
});
