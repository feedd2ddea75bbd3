import { expect, test } from 'vitest';
import { apiError } from '../../../test/support/fixtures/fake-api-server.ts';
import { NOW, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import type { VmPorts } from '../ports.ts';
import { findRefusedExpansion } from './in-place.ts';

const REFUSAL = expect.stringContaining('PersistentVolumeClaim old needs 119Gi');

/** The earlier claim has 22Gi, for a root disk and a data disk of 10 GiB each. */
test.for<[string, { name?: string; sizeGiB?: number; isManaged?: boolean; isRefused?: boolean }, unknown]>([
  ['a disk of the same size', { sizeGiB: 10, isRefused: true }, undefined],
  ['a grown disk, if the claim expands', {}, undefined],
  ['a grown disk, if the expansion is refused', { isRefused: true }, REFUSAL],
  ["a grown disk, if the claim is the user's", { isManaged: false }, REFUSAL],
  ['a file that can stay behind', { name: 'removed', isRefused: true }, undefined],
])('whether an undo is refused for %s', async ([, changes, expected]) => {
  const { name = 'cache', sizeGiB = 100, isManaged = true, isRefused } = changes;
  const { vm } = scenario({ spec: { root: { sizeGiB: 50 }, dataDisks: [{ name: 'cache', sizeGiB: 100 }] } });
  const earlier = {
    placement: { ...vm.status.placement, claimName: 'old' },
    replacedAt: NOW,
    replacedBy: 'j',
    rootSizeGiB: 10,
    dataDiskFiles: [{ name: 'cache', sizeGiB: 10 }],
  };
  Object.assign(vm.status, { dataDiskFiles: [{ name, sizeGiB }], recovery: { earlier } });
  const claim = { name: 'old', isManaged, requestMiB: 22 * 1024, capacityMiB: 22 * 1024 };
  const patch = (...args: unknown[]) => {
    expect(args.at(-1)).toEqual({ dryRun: true });
    return isRefused ? Promise.reject(apiError('forbidden')) : Promise.resolve();
  };
  const connection = { client: { patch }, cache: { storage: { findVolumeClaim: () => claim } } };
  const ports = { clusters: { find: () => ({ kind: 'connected', connection }) } } as unknown as VmPorts;
  expect(await findRefusedExpansion(ports, vm)).toEqual(expected);
});
