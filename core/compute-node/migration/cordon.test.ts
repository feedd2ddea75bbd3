import { expect, test } from 'vitest';
import { type Changes, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { planVm } from '../plan.ts';
import { deservesWarningEvent } from '../warnings.ts';

function plan(changes: Changes) {
  const { vm, instance } = scenario({
    ...changes,
    instance: { isCordoned: true, isBeingRemoved: true, ...changes.instance },
  });
  const { migration, conditions = [] } = planVm(vm, instance, OPTIONS).status;
  return [
    migration?.strategy,
    ...conditions.filter(deservesWarningEvent).map(({ type, reason }) => `${type} ${reason}`),
  ];
}

const AT_RISK = 'DiskAtRisk NodeBeingRemoved';
const policy = (onCordon: string) => ({ spec: { migration: { onCordon } } });

test.for<[string, Changes, unknown[]]>([
  ['has no policy', {}, ['LiveOrRestart']],
  ['is off', { agent: { state: 'stopped' } }, ['LiveOrRestart']],
  ['must stay', policy('Stay'), [undefined, AT_RISK, 'DrainBlocked PolicyStay']],
  ['may not reboot', policy('Live'), [undefined, AT_RISK, 'DrainBlocked NetworkMode']],
  [
    'must stay, on a claim',
    { ...policy('Stay'), placement: { claimName: 'root' } },
    [undefined, 'DrainBlocked PolicyStay'],
  ],
  ['cannot be read', { instance: { node: 'NotReady' } }, ['LiveOrRestart', AT_RISK, 'DrainBlocked NodeUnreachable']],
])('on a node that is being removed, a VM that %s', ([, changes, expected]) => {
  expect(plan(changes)).toEqual(expected);
});

test('a plain cordon does not move a VM without a policy', () => {
  expect(plan({ instance: { isBeingRemoved: false } })).toEqual([undefined]);
});
