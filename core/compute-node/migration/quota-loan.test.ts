import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { canonicalQuantity } from '../../util/quantity.ts';
import { moverName } from '../disks/mover.ts';
import { MOVER_LABEL } from '../names.ts';
import { mayBorrowQuota, quotaUsageOf, raisedLimits } from './quota-loan.ts';

const sized = (memoryMiB: number, vcpus = 1) => ({ machine: { vcpus, memoryMiB } });

test.for([
  ['Cordon', 'Live', {}, true],
  ['Cordon', 'Restart', sized(129), false],
  ['Cordon', 'Restart', sized(128, 2), false],
  ['Cordon', 'Stopped', { isDiskOnly: true }, true],
  ['Cordon', 'Stopped', {}, false],
  ['Cordon', undefined, {}, false],
  ['Command', 'Live', {}, false],
  ['Start', 'Stopped', {}, false],
  ['Start', 'Stopped', { isDiskOnly: true }, true],
] as const)('a move for a %s in mode %s to %j: %s', ([cause, mode, target, expected]) => {
  const { vm, instance } = scenario({ instance: { isCordoned: true } });
  const peer = { ...vm.status.placement, node: 'n2', ...target };
  vm.status.migration = migrationRecord({ cause, mode, phase: 'Preparing', sourceNode: 'n', peer });
  expect(mayBorrowQuota(vm, instance, peer)).toBe(expected);
});

test.for([
  [true, 64, true],
  [false, 64, false],
  [true, 8192, false],
] as const)('a mover with a cordon: %s, and %i MiB: %s', ([isCordoned, memoryMiB, expected]) => {
  const { vm, instance } = scenario({
    metadata: { namespace: 'team', name: moverName('team', 'd', 'db'), labels: { [MOVER_LABEL]: 'db' } },
    spec: { root: { disk: 'd' }, powerState: 'Stopped' },
    placement: sized(memoryMiB),
    instance: { isCordoned },
  });
  expect(mayBorrowQuota(vm, instance, vm.status.placement)).toBe(expected);
});

test('only the limits that refuse the pod rise, by what it lacks with the sidecar of its twin', () => {
  const podOf = (...sizes: string[]): Pod => ({
    metadata: { name: 'p' },
    spec: { containers: sizes.map((memory, index) => ({ name: `c${index}`, resources: { requests: { memory } } })) },
  });
  const usage = quotaUsageOf({ group: '', plural: 'pods' }, podOf('400Mi'), podOf('8Gi', '50Mi'));
  const hard = { 'requests.memory': '600Mi', memory: '1Gi', pods: '1', secrets: '0' };
  const used = { 'requests.memory': '450Mi', memory: '450Mi', pods: '1', secrets: '1' };
  expect(raisedLimits({ metadata: { name: 'q' }, status: { hard, used } }, usage)).toEqual({
    'requests.memory': canonicalQuantity('900Mi'),
    pods: canonicalQuantity(2),
  });
});
