import { expect, test } from 'vitest';
import { scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { listRelatedDisks } from './leftovers.ts';

test('the disk that a restore is replacing is no leftover, although its node agent still reports it', () => {
  const { vm } = scenario({});
  const storage = { listDisksOwnedBy: () => [{ name: 'replaced' }, { name: 'retained' }] } as never;
  const previous = { ...vm.status.placement, diskId: 'replaced' };
  const recovery = {
    sequence: 1,
    node: 'n',
    phase: 'Placed',
    lastCommandAt: '2030-01-01T00:00:00Z',
    previous,
  } as const;
  expect(listRelatedDisks({ ...vm, status: { ...vm.status, recovery } }, storage)).toEqual([{ name: 'retained' }]);
});
