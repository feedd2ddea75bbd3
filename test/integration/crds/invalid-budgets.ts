/** Invalid values of partition, maxUnavailable, maxSurge and createBatch. */
import type { InvalidCase } from './invalid.ts';
import { type MakeManifest, makeGameDeployment, makeGameStatefulSet } from './objects.ts';

const STRATEGY = 'spec.updateStrategy';
const ROLLING = 'spec.updateStrategy.rollingUpdate';
const BOUNDED_PERCENTAGE = 'a count from 0 up or a percentage from 0% to 100%';
const PERCENTAGE = 'a count from 0 up or a percentage, such as';

function invalidField(object: MakeManifest, path: string, value: unknown, wantMessage?: string): InvalidCase {
  return { name: `${path}: ${JSON.stringify(value)}`, object, set: { [path]: value }, wantPath: path, wantMessage };
}

const malformed: InvalidCase[] = [
  ...[-1, '50', '-10%', '101%', '1.5%', '%', 'ten', ''].map((value) =>
    invalidField(makeGameDeployment, `${STRATEGY}.partition`, value, BOUNDED_PERCENTAGE),
  ),
  invalidField(makeGameDeployment, `${STRATEGY}.partition`, true),
  invalidField(makeGameDeployment, `${STRATEGY}.maxUnavailable`, 1.5),
  invalidField(makeGameDeployment, `${STRATEGY}.maxUnavailable`, '200%', BOUNDED_PERCENTAGE),
  invalidField(makeGameDeployment, `${STRATEGY}.maxSurge`, '25', PERCENTAGE),
  invalidField(makeGameDeployment, 'spec.scaleStrategy.createBatch', -1, PERCENTAGE),
  invalidField(makeGameStatefulSet, `${ROLLING}.maxSurge`, -1, PERCENTAGE),
  invalidField(makeGameStatefulSet, `${ROLLING}.maxUnavailable`, '-1%', BOUNDED_PERCENTAGE),
  invalidField(makeGameStatefulSet, `${ROLLING}.partition`, '150%', BOUNDED_PERCENTAGE),
  invalidField(makeGameStatefulSet, 'spec.scaleStrategy.createBatch', 'all', PERCENTAGE),
];

const tooLarge: InvalidCase[] = [150_001, '10000%'].flatMap((value) => [
  invalidField(makeGameDeployment, `${STRATEGY}.maxSurge`, value),
  invalidField(makeGameStatefulSet, `${ROLLING}.maxSurge`, value),
  invalidField(makeGameDeployment, 'spec.scaleStrategy.createBatch', value),
]);

/** If both limits are zero, no pod could ever be updated. */
const zeros = [0, '0%'].flatMap((maxUnavailable) => [0, '0%'].map((maxSurge) => ({ maxUnavailable, maxSurge })));
const bothZero = zeros.flatMap((both): InvalidCase[] => [
  {
    name: `a GameDeployment with ${JSON.stringify(both)}`,
    object: makeGameDeployment,
    set: { [STRATEGY]: both },
    wantPath: `${STRATEGY}.maxUnavailable`,
    wantMessage: 'cannot both be zero',
  },
  {
    name: `a GameStatefulSet with ${JSON.stringify(both)}`,
    object: makeGameStatefulSet,
    set: { [ROLLING]: both },
    wantPath: `${ROLLING}.maxUnavailable`,
    wantMessage: 'cannot both be zero',
  },
]);

export const INVALID_BUDGETS: readonly InvalidCase[] = [...malformed, ...tooLarge, ...bothZero];
