import { expect, test } from 'vitest';
import { scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { toDefinition } from '../definition.ts';
import { explainSize } from './growth.ts';

function onClaim(sizeGiB: number, claimGiB: number, status: object) {
  const claims = [{ name: 'own', capacityMiB: claimGiB * 1024, requestMiB: claimGiB * 1024 }];
  const spec = { root: { claimName: 'own', sizeGiB } };
  const { vm, instance } = scenario({
    spec,
    placement: { claimName: 'own' },
    instance: { claims },
    runtime: { disks: [] },
  });
  Object.assign(vm.status, status);
  const definition = toDefinition(vm, vm.status.placement, instance);
  return [definition.sizeGiB, definition.growToGiB, explainSize(vm, instance)?.reason];
}

test.for([
  [20, 22, { bootCount: 0 }, [20, 20, undefined]],
  [20, 2, { bootCount: 0 }, [1, undefined, undefined]],
  [20, 2, { rootSizeGiB: 1 }, [undefined, undefined, 'WaitingForClaim']],
  [20, 22, { rootSizeGiB: 1 }, [undefined, 20, 'WaitingForGuest']],
  [20, 22, { rootSizeGiB: 20 }, [undefined, 20, undefined]],
  [10, 22, { rootSizeGiB: 20 }, [undefined, 10, 'CannotShrink']],
] as const)('%i GiB on a claim of %iGi, with the status %j', ([sizeGiB, claimGiB, status, expected]) => {
  expect(onClaim(sizeGiB, claimGiB, status)).toEqual(expected);
});
