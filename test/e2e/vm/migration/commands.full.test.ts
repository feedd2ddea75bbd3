/** A user or the guest wants something else, at each point of a live migration. Select cases with -t. */

import { rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { DISK_ROOT } from '../../../../core/compute-node/names.ts';
import { GuestVm } from '../../../../devstack/vm/guest-vm.ts';
import { VM_PREREQUISITES } from '../../../../devstack/vm/operator.ts';
import { describeWith } from '../../../support/prerequisites.ts';
import { findDisk } from '../disk-scenarios.ts';
import { ERASE_AT_ONCE, useVmFixture } from '../fixture.ts';
import { ABORT, GUEST_REBOOT, RESTART, releaseAfterOrder, STOP } from './commands.ts';
import { Hold, POINTS, type Point } from './holds.ts';
import { sharedVm, testFault } from './matrix.ts';
import { Move } from './move.ts';

describeWith(VM_PREREQUISITES, 'a live migration', () => {
  const fixture = useVmFixture({ realNodes: 2, ...ERASE_AT_ONCE });
  for (const fault of [ABORT, STOP, RESTART, GUEST_REBOOT]) testFault(fixture, fault);

  async function deleteAt(point: Point, deletionPolicy: 'Delete' | 'Retain'): Promise<Move> {
    const vm = await sharedVm(fixture);
    await vm.patchSpec({ deletionPolicy });
    const move = await Move.prepare(fixture, vm);
    const hold = await Hold.at(move, point);
    await Promise.all([vm.delete(), releaseAfterOrder(move, hold, point)]);
    await move.writer.stop();
    move.expectOneCopy();
    return move;
  }

  test.for(POINTS)('the VM is deleted at %s', async (point) => {
    const move = await deleteAt(point, 'Delete');
    await move.expectOnly(undefined);
  });

  test.for(['Copying', 'Yielded', 'Accepted'] as const)('the VM is deleted with Retain at %s', async (point) => {
    const move = await deleteAt(point, 'Retain');
    const side = move.target.hasRootDisk() ? move.target : move.source;
    const [directory = ''] = side.diskFiles()[0]!.split('/');
    onTestFinished(() => rmSync(side.path(`${DISK_ROOT}/${directory}`), { recursive: true }));
    await move.expectOnly(directory);
    const disk = await findDisk(fixture, directory);
    const next = await GuestVm.create(fixture.stack, 'next', { image: undefined, root: { disk } });
    onTestFinished(() => next.delete());
    await next.waitForBoot();
    expect((await move.writer.verify(() => next.endpoint())).lost).toEqual([]);
  });
});
