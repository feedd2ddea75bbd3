import { expect, test } from 'vitest';
import { podNamesOf } from './pod-names.ts';
import { type Lists, planWebhooks, REACH_CONDITION, readLists } from './reach.ts';

function roundTrip(names: Lists) {
  const { name, expression } = planWebhooks({ names, selectors: new Map() })[0]!;
  expect(expression.length).toBeLessThan(100_000);
  return readLists({ name, clientConfig: {}, matchConditions: [{ name: REACH_CONDITION, expression }] });
}

const deployments = (count: number) =>
  Array.from({ length: count }, (_, index) => podNamesOf('Deployment', { name: `${index}`.padStart(20, 'w') })).sort();

test.each([0, 1_500])('the names of %i workloads can be read back', (count) => {
  const names = new Map(count > 0 ? [['games', deployments(count)]] : []);
  expect(roundTrip(names)).toEqual(names);
});

test('beyond the limit, the largest namespace is covered whole, and at last all are', () => {
  const names = new Map(Object.entries({ large: deployments(2_000), small: deployments(2) }));
  expect(roundTrip(names)).toEqual(new Map(Object.entries({ large: ['[^/]*'], small: deployments(2) })));
  const namespaces = Array.from({ length: 1_500 }, (_, index) => `${index}`.padStart(63, 'n'));
  const many = new Map(namespaces.map((namespace) => [namespace, deployments(1)]));
  expect(planWebhooks({ names: many, selectors: many }).map(({ expression }) => expression.split(' ').at(-1))).toEqual([
    'true',
    'false',
    'true',
  ]);
});
