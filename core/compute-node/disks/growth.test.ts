import { expect, test } from 'vitest';
import { scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { toDefinition } from '../definition.ts';
import { explainSize, largerTargetGiB, volumeClaimExpansion } from './growth.ts';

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

test.for([
  [{}, true, [40, undefined]],
  [{}, undefined, [undefined, 44]],
  [{ storage: 'PersistentVolumeClaim' }, true, [undefined, 44]],
] as const)(
  'the root %j on a claim whose isUnlimited is %s grows at once, or after an expansion',
  ([root, isUnlimited, expected]) => {
    const claims = [{ name: 'vm-db-i', isManaged: true, isUnlimited, capacityMiB: 10_240, requestMiB: 10_240 }];
    const { vm, instance } = scenario({ spec: { root: { ...root, sizeGiB: 40 } }, instance: { claims } });
    Object.assign(vm.status, { rootStorage: 'PersistentVolumeClaim', rootSizeGiB: 2 });
    const { growToGiB } = toDefinition(vm, vm.status.placement, instance);
    expect([growToGiB, volumeClaimExpansion(vm, instance)?.sizeGiB]).toEqual(expected);
    expect([10, 50].map((gib) => largerTargetGiB(vm, gib * 1024))).toEqual([44, undefined]);
  },
);
