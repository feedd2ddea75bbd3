/** Faults in which something that a migration needs is unavailable. */
import { rmSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { DISK_ROOT } from '../../../../core/compute-node/names.ts';
import { afterCommit, type Fault, MOVES, STAYS, whileCopying } from './matrix.ts';
import type { Move } from './move.ts';

const FILLER = `${DISK_ROOT}/.filler`;

export const CONTROLLER_KILLED: Fault = {
  name: 'the controller is killed',
  outcomes: { ...whileCopying(MOVES), Switching: [MOVES], Yielded: [MOVES], ...afterCommit(MOVES) },
  async inject(move, hold) {
    const { controller } = move.fixture;
    await controller.kill();
    try {
      await hold.release();
      await move.waitForGuestOn(move.target);
      await move.writer.waitForWrites(3);
    } finally {
      await controller.start();
    }
  },
};

export const serverHangs = (name: 'temporal' | 'kube-apiserver'): Fault => ({
  name: `${name} hangs`,
  outcomes: { Copying: [MOVES], Yielded: [MOVES] },
  async inject(move, hold) {
    const server = move.fixture.stack.process(name);
    server.freeze();
    try {
      await hold.release();
      await move.waitForGuestOn(move.target);
    } finally {
      server.resume();
    }
  },
});

/** After the yield, the controller relays what the agents cannot tell each other. */
export const NETWORK_CUT: Fault = {
  name: 'the network is cut',
  outcomes: { ...whileCopying(STAYS), Switching: [STAYS], Yielded: [MOVES], Accepted: [MOVES] },
  reasons: ['TargetUnreachable', 'CopyStalled', 'PauseTooLong', 'MigrationFailed'],
  async inject(move, hold, point) {
    await hold.releaseWithoutNetwork();
    if (point === 'Preparing' || point === 'Copying') await expectWritesDuringMove(move);
  },
};

export const TARGET_HANGS: Fault = {
  name: "the target's qemu hangs",
  outcomes: { ...whileCopying(STAYS), Switching: [STAYS], Yielded: [STAYS], Accepted: [MOVES] },
  reasons: ['TargetUnreachable', 'CopyStalled', 'PauseTooLong', 'MigrationFailed'],
  async inject(move, hold, point) {
    const thaw = await move.target.freeze('qemu');
    onTestFinished(thaw);
    await hold.release();
    if (point === 'Preparing' || point === 'Copying') await expectWritesDuringMove(move);
    await move.waitForEnd();
    thaw();
  },
};

/** The guest must not wait until the agents give up. */
async function expectWritesDuringMove({ writer, source }: Move): Promise<void> {
  await writer.waitForWrites(10);
  expect((await source.report())?.state).toMatch(/preparing|copying/);
}

/** From the pause on, the target has all data. It refuses only if it sees the shortage before the yield. */
export const TARGET_FULL: Fault = {
  name: "the target's storage is full",
  outcomes: { ...whileCopying(STAYS), Switching: [STAYS, MOVES], Yielded: [STAYS, MOVES], ...afterCommit(MOVES) },
  reasons: ['TargetFull'],
  async prepare({ target: { machine }, vm }) {
    await machine.shell('mount -t tmpfs -o size=512m tmpfs "$1"', DISK_ROOT);
    onTestFinished(async () => {
      if ((await machine.shell('ls "$1"', DISK_ROOT)) !== '') await vm.delete();
      await machine.shell('umount --lazy "$1"', DISK_ROOT);
    });
  },
  async inject(move, hold, point) {
    const { target } = move;
    await target.machine.shell('cat /dev/zero 2>&1 >"$1" | grep "No space left"', FILLER);
    if (point === 'CopyingMemory') await move.run('dd if=/dev/urandom of=/data/more bs=256k count=1 conv=fsync');
    await hold.release();
    await move.waitForEnd();
    rmSync(target.path(FILLER));
  },
};
