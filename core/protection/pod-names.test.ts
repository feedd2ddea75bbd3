import { expect, test } from 'vitest';
import { podNamesOf, toRegExp } from './pod-names.ts';

const LONG = 'a'.repeat(52);
const cut = (generateName: string) => `${generateName.slice(0, 58)}x2x4z`;

test.each([
  ['GameDeployment', 'arena', ['arena-x2x4z'], ['arena-0', 'arena-redis', 'arena-db-10', 'arena-6d4f8b7c9-x2x4z']],
  ['GameStatefulSet', 'eu.zone', ['eu.zone-0', 'eu.zone-120'], ['eu-zone-0', 'eu.zone-db-0', 'my-eu.zone-0']],
  ['StatefulSet', 'world', ['world-0'], ['world-1-0', 'world-']],
  ['Deployment', 'world', ['world-6d4f8b7c9-x2x4z', 'world-bk7hq2-x2x4z'], ['world-db-x2x4z', 'world-backup-x2x4z']],
  ['Deployment', LONG, [cut(`${LONG}-6d4f8b7c9-`)], [`${LONG}-cache`]],
  ['Deployment', LONG + LONG, [cut(LONG + LONG)], [`${LONG}-0`]],
  ['ReplicaSet', LONG + LONG, [cut(LONG + LONG)], [LONG + LONG]],
])('the pods of the %s %s', (kind, name, own, others) => {
  const pattern = toRegExp([podNamesOf(kind, { name })]);
  expect([...own, ...others].filter((each) => pattern.test(each))).toEqual(own);
});
