import { expect, test } from 'vitest';
import { OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { findCondition } from '../util/conditions.ts';
import { planVm } from './plan.ts';

const livenessProbe = { tcpSocket: { port: 22 } };

function plan(canProbe: boolean, restart?: object): (string | undefined)[] {
  const { vm, instance } = scenario({ spec: { livenessProbe, restart }, agent: { canProbe } });
  const { status, step } = planVm(vm, instance, OPTIONS);
  const reasons = ['LivenessProbeInactive', 'RestartRequired'].map(
    (type) => findCondition(status.conditions, type)?.reason,
  );
  return [...reasons, step];
}

test('a probe needs no restart, and the status says if the agent ignores it', () => {
  expect(plan(true)).toEqual([undefined, undefined, undefined]);
  expect(plan(false)).toEqual(['NoRoute', 'SpecChanged', undefined]);
});

test('a restart replaces only a pod in which the probe cannot reach the guest', () => {
  expect(plan(false, { id: '1' })).toContain('deleteVmPod');
  expect(plan(true, { id: '1' })).not.toContain('deleteVmPod');
});
