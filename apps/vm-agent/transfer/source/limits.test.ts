import { expect, test } from 'vitest';
import { HELPER_ID } from '../helper.ts';
import { decideSource } from './decide.ts';
import { findFailure } from './failures.ts';
import { Pacer } from './pace.ts';
import { isWorthReporting, measureProgress } from './progress.ts';
import { StallWatch } from './stall-watch.ts';
import type { SourceAttempt, SourceQemu } from './types.ts';

const attemptIn = (stage: SourceAttempt['stage'], fields: Partial<SourceAttempt> = {}): SourceAttempt => ({
  ...{ id: 'id', role: 'Source', mode: 'Live', privateKey: '', processId: 1, drives: ['root'], diskBytes: 1000 },
  ...{ stage, sinceMs: 0, ...fields },
});

const qemuWith = (doneBytes: number, remainingBytes: number): SourceQemu => ({
  runState: 'running',
  jobs: [{ drive: 'root', state: 'copying', doneBytes, remainingBytes }],
  migration: { doneBytes, remainingBytes },
});

/** The second at which the watch gives up within ten minutes, and why. */
function watch(attempt: SourceAttempt, qemuAt: (second: number) => SourceQemu | undefined): string | undefined {
  const stallWatch = new StallWatch();
  for (let second = 0; second < 600; second++) {
    const cause = stallWatch.observe(attempt, qemuAt(second), second * 1000);
    if (cause) return `${second} ${cause.reason}`;
  }
  return undefined;
}

test('a slow copy goes on, and one that stands still or is outwritten ends', () => {
  for (const attempt of [attemptIn('mirroring'), attemptIn('migrating')]) {
    expect(watch(attempt, (second) => qemuWith(second, 1000 - second))).toBeUndefined();
    expect(watch(attempt, () => qemuWith(1, 1))).toBe('31 CopyStalled');
    expect(watch(attempt, () => undefined)).toBe('6 GuestBlocked');
    expect(watch({ ...attempt, processId: HELPER_ID }, () => undefined)).toBe('31 CopyStalled');
  }
  // A backlog that hardly shrinks has a new low every second.
  const wavering = (second: number) => qemuWith(1 + 100 * second, 10_000 - second);
  expect(watch(attemptIn('mirroring'), wavering)).toBe('301 NotConverging');
  const passingEvery = (seconds: number) => (second: number) => ({
    ...qemuWith(0, 0),
    migration: { doneBytes: second, passes: second / seconds },
  });
  expect(watch(attemptIn('migrating'), passingEvery(5))).toBe('221 NotConverging');
  // Much memory takes long at first, and its last passes come quickly.
  expect(watch(attemptIn('migrating'), (second) => passingEvery(second < 500 ? 400 : 1)(second))).toBeUndefined();
});

const RUNNING = {
  ...({ nowMs: 2000, request: {}, gracePeriodSeconds: 30, disk: 'present', guest: 'running' } as const),
  ...({ launcher: 'ready', process: { state: 'started' } } as const),
};

test('a guest that outwrites the copy is shut down for a move with a reboot, at its full speed', () => {
  const outwritten = { ...RUNNING, qemu: qemuWith(1, 1), stall: { reason: 'NotConverging' } };
  const pace = { writeBytesPerSecond: 1 };
  expect(decideSource(attemptIn('mirroring', { pace }), outwritten).attempt.stage).toBe('rolledBack');
  const { attempt } = decideSource(attemptIn('mirroring', { mode: 'Restart', pace }), outwritten);
  expect(attempt.stage).toBe('shuttingDown');
  expect(new Pacer().observe(attempt, outwritten.qemu, 0)).toEqual({});
});

test('a guest whose reboot is held runs on after the copy, for as long as that lasts', () => {
  const copying = attemptIn('mirroring', { mode: 'Restart' });
  const copied: SourceQemu = {
    ...qemuWith(1, 0),
    jobs: [{ drive: 'root', state: 'ready', doneBytes: 1, remainingBytes: 0 }],
  };
  for (const observed of [{ qemu: copied }, { qemu: qemuWith(1, 1), stall: { reason: 'NotConverging' } }]) {
    const { attempt } = decideSource(copying, { ...RUNNING, ...observed, request: { holdsReboot: true } });
    expect(attempt).toMatchObject({ stage: 'mirroring', awaitsReboot: true });
    expect(watch(attempt, () => copied)).toBeUndefined();
    expect(decideSource(attempt, { ...RUNNING, ...observed }).attempt.stage).toBe('shuttingDown');
  }
});

test('a pause ends at once if the link cannot send its backlog in time', () => {
  const reasonFor = (backlog: number, isLastLiveAttempt = false) =>
    findFailure(attemptIn('finishing', { pausedAtMs: 2000 }), {
      ...RUNNING,
      request: { isLastLiveAttempt },
      qemu: { ...qemuWith(1, backlog), migration: { status: 'pre-switchover' } },
      fastestRate: 100,
    })?.reason;
  expect([reasonFor(500), reasonFor(501)]).toEqual([undefined, 'PauseTooLong']);
  expect([reasonFor(6000, true), reasonFor(6001, true)]).toEqual([undefined, 'PauseTooLong']);
});

test('the pause may grow only while the CPUs are throttled, and to seconds only at the highest throttle', () => {
  const downtimeAt = (cpuThrottlePercent: number) => {
    const [pacer, attempt] = [new Pacer(), attemptIn('migrating')];
    for (let passes = 1; passes < 20; passes++) {
      const qemu = { ...qemuWith(1, 0), migration: { passes, cpuThrottlePercent } };
      attempt.pace = pacer.observe(attempt, qemu, passes * 5000);
    }
    return attempt.pace?.downtimeMs;
  };
  expect([0, 80, 99].map(downtimeAt)).toEqual([undefined, 500, 2500]);
});

test('neither a backup nor a target that hangs slows a guest down', () => {
  const paceAfter = (attempt: SourceAttempt, doneBytes: number) => {
    const pacer = new Pacer();
    pacer.observe(attempt, qemuWith(1, 1e6), 0);
    return pacer.observe(attempt, qemuWith(doneBytes, 1e9), 2000);
  };
  expect(paceAfter(attemptIn('mirroring'), 4e6 + 1)).toEqual({ writeBytesPerSecond: 1e6 });
  expect(paceAfter(attemptIn('mirroring', { mode: 'Copy' }), 4e6)).toEqual({});
  expect(paceAfter(attemptIn('mirroring'), 1)).toEqual({});
});

test('a small drive that is measured before the root disk does not end a long copy', () => {
  const early = qemuWith(0, 0);
  early.jobs.push({ drive: 'config', state: 'copying', doneBytes: 1, remainingBytes: 5 });
  expect(
    watch(attemptIn('mirroring'), (second) => (second === 0 ? early : qemuWith(second, 1000 - second))),
  ).toBeUndefined();
});

test('a guest may take long to shut down, but the end of a backup may not hold its writes', () => {
  expect(watch(attemptIn('shuttingDown'), () => qemuWith(1, 0))).toBeUndefined();
  expect(watch(attemptIn('finishing', { mode: 'Copy' }), () => qemuWith(1, 0))).toBe('6 CopyStalled');
});

test('a live pause ends after five seconds, even if qemu does not answer', () => {
  const reasonAt = (nowMs: number): string | undefined =>
    findFailure(attemptIn('finishing', { pausedAtMs: 1000 }), {
      ...{ nowMs, gracePeriodSeconds: 0, disk: 'present', guest: 'running', launcher: 'ready' },
      process: { state: 'started' },
    })?.reason;
  expect([reasonAt(6000), reasonAt(6001)]).toEqual([undefined, 'PauseTooLong']);
});

test('time ends the wait for the answer to a copy, but never to a migration', () => {
  const later = { nowMs: 3_600_000, request: {}, gracePeriodSeconds: 0, guest: 'off', launcher: 'ready' } as const;
  const copy = decideSource(attemptIn('sent', { mode: 'Copy', isReleased: true }), { ...later, disk: 'present' });
  expect(copy.attempt).toMatchObject({ stage: 'rolledBack', failure: { reason: 'TargetUnreachable' } });
  const move = attemptIn('mirrored', { pausedAtMs: 1 });
  expect(decideSource(move, { ...later, disk: 'yielded' })).toEqual({ attempt: move, action: 'callTarget' });
});

test('holes count as copied once qemu has found them', () => {
  expect(measureProgress(attemptIn('mirroring'), qemuWith(0, 0))).toEqual({ diskBytes: 0, diskTotalBytes: 1000 });
  expect(measureProgress(attemptIn('mirroring'), qemuWith(10, 90))).toEqual({ diskBytes: 910, diskTotalBytes: 1000 });
});

test.each([
  [500, 1999, false],
  [19, 29_999, false],
  [20, 2000, true],
  [1, 30_000, true],
])('%i more of 1000 bytes after %i ms are reported: %s', (diskBytes, ageMs, expected) => {
  const last = { diskBytes: 0, diskTotalBytes: 1000 };
  expect(isWorthReporting(last, { ...last, diskBytes }, ageMs)).toBe(expected);
});

test('the end of a copy, which is all that a new agent may see, does not pass for the speed of the link', () => {
  const pacer = new Pacer();
  pacer.observe(attemptIn('mirroring'), qemuWith(1e9, 8192), 0);
  const caughtUp = qemuWith(1e9 + 8192, 0);
  caughtUp.jobs[0]!.state = 'ready';
  expect(pacer.observe(attemptIn('mirroring'), caughtUp, 100)).toEqual({});
  expect(pacer.fastestRate).toBeUndefined();
});
