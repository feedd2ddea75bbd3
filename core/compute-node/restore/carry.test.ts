import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { LONG_AGO, NOW, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { TASK_CONTAINERS } from '../names.ts';
import { findCarryFailure, resolveCarryFailure } from './carry.ts';

const NO_SPACE = { terminated: { exitCode: 1, message: 'no space' } };
const FAILING = { state: { waiting: {} }, lastState: NO_SPACE };

test.for<[string, string, object | undefined, number, boolean | undefined]>([
  ['is mounting', NOW, undefined, 1, undefined],
  ['never mounts', LONG_AGO, undefined, 1, true],
  ['has just failed', NOW, FAILING, 1, false],
  ['waits for an expansion', NOW, FAILING, 2, undefined],
  ['never gets its expansion', LONG_AGO, FAILING, 2, true],
  ['copies again', LONG_AGO, { state: { running: {} }, lastState: NO_SPACE }, 1, undefined],
])('whether the failure of a pod that %s is lasting', ([, creationTimestamp, container, requestMiB, isLasting]) => {
  const claims = [{ name: 'root', capacityMiB: 1, requestMiB }];
  const { vm, instance } = scenario({ placement: { claimName: 'root' }, instance: { claims } });
  const containerStatuses = container && [{ name: TASK_CONTAINERS.carry, ...container }];
  const status = { phase: container ? 'Running' : 'Pending', containerStatuses };
  const pod = { metadata: { name: 'carry', creationTimestamp }, status } as Pod;
  expect(findCarryFailure(vm, instance, pod, OPTIONS.nowMs)?.isLasting).toBe(isLasting);
});

test('only a lasting failure leaves disks behind, and never one that the spec has', () => {
  const { vm } = scenario({ spec: { dataDisks: [{ name: 'cache', sizeGiB: 1 }] } });
  const resolve = (filesToCarry: string[], isLasting: boolean) => {
    vm.status.recovery = { earlier: { filesToCarry } } as never;
    return resolveCarryFailure(vm, { problem: 'EIO', isLasting });
  };
  expect(resolve(['cache', 'removed'], true)).toMatchObject({ reason: 'DiskLeftBehind', rest: ['cache'] });
  for (const outcome of [resolve(['cache', 'removed'], false), resolve(['cache'], true)])
    expect(outcome).toEqual({ reason: 'CopyFailed', message: expect.stringContaining('remove its entry') });
});
