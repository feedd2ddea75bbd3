import { expect, test } from 'vitest';
import { LONG_AGO, NOW, OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { findCondition } from '../util/conditions.ts';
import { GUEST_HUNG } from './guest-faults.ts';
import { findObstacle } from './migration/eligibility.ts';
import { planVm } from './plan.ts';

const UNREADY = { conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: LONG_AGO }] };

test('a hung guest is not Ready and needs attention, but does not hold up a drain', () => {
  const { vm, instance } = scenario({ agent: GUEST_HUNG, podStatus: UNREADY });
  const { status } = planVm(vm, instance, OPTIONS);
  expect(status).toMatchObject({ phase: 'Running', ...GUEST_HUNG });
  expect(findCondition(status.conditions, 'Ready')).toMatchObject({ status: 'False', ...GUEST_HUNG });
  expect(findCondition(status.conditions, 'NeedsAttention')).toMatchObject({ status: 'True', reason: 'GuestHung' });
  expect(findObstacle({ ...vm, status: { ...vm.status, phase: status.phase } }, instance)).toBeUndefined();
});

test('the agent is not blamed for the time that a fault has kept the pod unready', () => {
  const { vm, instance } = scenario({ agent: { since: NOW }, podStatus: UNREADY });
  const { status } = planVm(vm, instance, OPTIONS);
  expect([status.phase, status.reason]).toEqual(['Running', undefined]);
});
