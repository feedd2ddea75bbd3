/** The target loses its storage, or a part of it, while the controller is away. */
import { describe, expect, test } from 'vitest';
import { Random } from '../random.ts';
import { Move } from './move.ts';
import type { Setup } from './setup.ts';
import type { TargetPart } from './target.ts';

/** Returns once the copy has begun. The last request that the target has got is the one with the offer. */
function script(setup: Setup) {
  const random = new Random(1);
  const move = new Move(setup, random);
  const { source, target } = move;
  const actions = {
    source: () => move.stepAgent('Source'),
    target: () => move.stepAgent('Target'),
    qemu: () => source.advanceQemu(random),
    write: () => move.write(),
    relayToSource: () => move.relayTo('Source'),
    relayToTarget: () => move.relayTo('Target'),
  };
  const runUntil = (isDone: () => boolean, names = Object.keys(actions) as (keyof typeof actions)[]) => {
    for (let step = 0; step < 1000 && !isDone(); step++) {
      actions[names[step % names.length]!]();
      expect(move.findViolation()).toBeUndefined();
    }
    expect(isDone()).toBe(true);
  };
  const runAloneUntil = (isDone: () => boolean) => runUntil(isDone, ['source', 'target', 'qemu', 'write']);
  runUntil(() => source.report?.details !== undefined, ['source']);
  move.relayTo('Target');
  runUntil(() => source.report?.state === 'copying', ['target', 'relayToSource', 'source']);
  return {
    move,
    source,
    target,
    runUntil,
    runAloneUntil,
    yieldDisk: () => runAloneUntil(() => source.report?.state === 'yielded'),
    /** The call arrives, but its answer does not. */
    commitUnheard() {
      target.isReachable = true;
      runUntil(() => source.report?.state === 'yielded', ['source', 'qemu']);
      move.stepAgent('Source');
      target.isReachable = false;
      runUntil(() => target.qemu === 'running', ['target']);
      move.write();
    },
    /** The target begins again from its old request, and listens with a new disk. */
    wipe() {
      move.loseTargetParts();
      runUntil(() => target.qemu === 'waiting', ['target']);
      move.stepAgent('Target');
      expect([target.report?.state, target.writes]).toEqual(['copying', -1]);
    },
    expectRollBack() {
      runUntil(() => source.report?.state === 'rolledBack' && (setup.mode === 'Stopped' || source.isGuestRunning));
      // Only a target that has lost its files refuses without a record.
      runUntil(
        () => target.record === 'refused' || (target.record === 'none' && target.report?.reason === 'TargetDiskLost'),
      );
      expect(source.disk).toBe('present');
    },
  };
}

const LIVE = { mode: 'Live', hasDataDisk: true } as const;

describe('a target that loses all its storage', () => {
  test.each(['Stopped', 'Restart', 'Live'] as const)('a %s move refuses the new disk of a wiped target', (mode) => {
    const { yieldDisk, wipe, expectRollBack, move, target } = script({ mode });
    yieldDisk();
    wipe();
    move.relayTo('Target');
    expectRollBack();
    expect([move.controller.order, target.writes]).toEqual(['TakeBack', -1]);
  });

  test('a wiped target hears of the yield while it prepares its new disk', () => {
    const { yieldDisk, expectRollBack, runUntil, move, target } = script({ mode: 'Stopped' });
    yieldDisk();
    // The request is late, so the controller has not seen the new key.
    move.loseTargetParts();
    const late = move.controller.reconcile('Target', { source: move.source.report, target: target.report });
    runUntil(() => target.record === 'incoming', ['target']);
    move.deliver(late);
    runUntil(() => target.record !== 'incoming', ['target']);
    expect(target.report).toMatchObject({ state: 'refused', reason: 'TargetDiskLost' });
    expectRollBack();
  });

  test('the target is wiped between the end of the copy and the yield', () => {
    const { runAloneUntil, yieldDisk, wipe, expectRollBack, source } = script({ mode: 'Restart' });
    runAloneUntil(() => source.qemu?.jobs[0]?.state === 'concluded');
    wipe();
    yieldDisk();
    expectRollBack();
  });

  test('the new disk is refused although the source has lost its pod too', () => {
    const { yieldDisk, wipe, expectRollBack, move, source } = script({ mode: 'Stopped' });
    yieldDisk();
    source.losePod();
    move.stepAgent('Source');
    wipe();
    expectRollBack();
  });

  test('the source keeps its disk if the target is wiped after it has answered the call', () => {
    const { runAloneUntil, wipe, expectRollBack, source } = script({ ...LIVE, isTargetReachable: true });
    runAloneUntil(() => source.report?.state === 'accepted');
    wipe();
    expectRollBack();
  });

  test('a guest that wrote to a data disk there boots again, although the target refuses because of an abort', () => {
    const { commitUnheard, wipe, expectRollBack, move, source, target } = script(LIVE);
    commitUnheard();
    wipe();
    move.abort();
    expectRollBack();
    expect([target.report?.reason, source.qemu?.id]).toEqual([undefined, 2]);
  });

  test('a guest with a data disk keeps its memory if the target has lost only its pod', () => {
    const { yieldDisk, expectRollBack, source, target } = script(LIVE);
    yieldDisk();
    target.losePod();
    expectRollBack();
    expect(source.qemu?.id).toBe(1);
  });
});

describe('a target that loses its disk after the commit, and its pod before it has reported that', () => {
  /** The agent is killed after its action, and before it has stored the result. */
  function stepWithoutReport(move: Move) {
    let chances = 0;
    move.stepAgent('Target', () => ++chances === 2);
  }

  /** The next pod finds no reason for the refusal in the last report. */
  function loseDiskAndReason(move: Move) {
    move.loseTargetParts(['pod', 'disk', 'marker']);
    stepWithoutReport(move);
    move.target.losePod();
    move.stepAgent('Target');
    expect(move.target.report?.state).toBe('refused');
  }

  test.each(['Stopped', 'Restart', 'Live'] as const)('is not adopted in a %s move', (mode) => {
    const { runAloneUntil, expectRollBack, move, source } = script({ mode, isTargetReachable: true });
    runAloneUntil(() => source.report?.state === 'accepted');
    loseDiskAndReason(move);
    expectRollBack();
  });

  test('makes a guest with a data disk boot again, although the source has not heard of the commit', () => {
    const { commitUnheard, expectRollBack, move, source } = script(LIVE);
    commitUnheard();
    loseDiskAndReason(move);
    expectRollBack();
    expect(source.qemu?.id).toBe(2);
  });

  test('makes a guest with a data disk boot again, although the target has not stored its own commit', () => {
    const { yieldDisk, expectRollBack, move, source, target } = script(LIVE);
    yieldDisk();
    move.relayTo('Target');
    for (const _action of ['accept', 'activate']) stepWithoutReport(move);
    expect([target.qemu, target.report?.state]).toEqual(['running', 'copying']);
    move.write();
    loseDiskAndReason(move);
    expectRollBack();
    expect(source.qemu?.id).toBe(2);
  });
});

describe.each<TargetPart[][]>([
  [['disk']],
  [['disk', 'pod']],
  [['disk', 'marker', 'pod']],
  [['disk', 'marker', 'status']],
])('a target that loses %j', (parts) => {
  test('during the copy does not report a commit', () => {
    const { expectRollBack, move, target } = script({ mode: 'Stopped' });
    move.loseTargetParts(parts);
    move.stepAgent('Target');
    expectRollBack();
    expect(target.report?.reason).toBe('TargetDiskLost');
  });

  test('after the commit and a restart of its pod ends its guest, and is not adopted', () => {
    const { runUntil, runAloneUntil, expectRollBack, move, source, target } = script({
      ...LIVE,
      isTargetReachable: true,
    });
    runAloneUntil(() => source.report?.state === 'accepted');
    target.losePod();
    runUntil(() => target.qemu === 'running', ['target']);
    move.loseTargetParts(parts);
    runUntil(() => target.report?.state === 'refused', ['target']);
    expectRollBack();
  });

  test('after the commit ends its guest, and the source does not resume on its answer', () => {
    const { commitUnheard, runUntil, expectRollBack, move, source, target } = script(LIVE);
    commitUnheard();
    move.loseTargetParts(parts);
    runUntil(() => target.report?.state === 'refused', ['target', 'write']);
    target.isReachable = true;
    move.stepAgent('Source');
    move.stepAgent('Source');
    expectRollBack();
    expect(source.qemu?.id).toBe(2);
  });
});
