import { expect, test } from 'vitest';
import { OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { findCondition } from '../util/conditions.ts';
import { judgeAttention } from './attention.ts';
import type { Summary } from './phase.ts';

/** The status of the condition after each of these times, in seconds. */
function follow(steps: [number, Summary][], stepError?: object) {
  const { vm } = scenario({});
  Object.assign(vm.status, { stepError });
  return steps.map(([seconds, summary]) => {
    const condition = judgeAttention(vm, summary, [], OPTIONS.nowMs + 1000 * seconds);
    vm.status.conditions = condition ? [condition] : [];
    return findCondition(vm.status.conditions, 'NeedsAttention')?.status;
  });
}

const BOOTING: Summary = { phase: 'Running', reason: 'GuestNotReady' };

test('an obstacle needs attention after five minutes, however long the VM was stopped before', () => {
  const day = 86_400;
  const statuses = follow([
    [0, { phase: 'Stopped', reason: 'Requested' }],
    [day, BOOTING],
    [day + 299, BOOTING],
    [day + 300, BOOTING],
    [day + 301, BOOTING],
    [day + 302, { phase: 'Running' }],
  ]);
  expect(statuses).toEqual([undefined, 'Unknown', 'Unknown', 'True', 'True', undefined]);
});

test('a download may take any time', () => {
  const importing: Summary = { phase: 'Provisioning', reason: 'ImportingImage' };
  expect(follow([0, 7200].map((seconds) => [seconds, importing]))).toEqual([undefined, undefined]);
});

test.each([
  ['NoCapacity', ['Unknown', 'True']],
  ['TooManyMigrations', [undefined, undefined]],
])('a step that fails with %s for two minutes', (reason, statuses) => {
  const steps = [0, 120].map((seconds): [number, Summary] => [seconds, { phase: 'Pending' }]);
  expect(follow(steps, { step: 'placeVm', reason, message: 'No' })).toEqual(statuses);
});
