import { describe, expect, it } from 'vitest';
import { utf8ByteLength } from '../../util/status-message.ts';
import type { Blocker } from '../plan/types.ts';
import { formatBlockedSince, toFirstSeenTimes, updateFirstSeenTimes, withFirstSeenTime } from './blocked-since.ts';

const AT = Date.parse('2026-11-30T12:00:00.400Z');

it.each([
  ['Pod a waits for HookRun b.', AT, 'Pod a waits for HookRun b (since 2026-11-30T12:00:00Z).'],
  ['Unknown start.', undefined, 'Unknown start.'],
  ['Unknown start.', 0, 'Unknown start.'],
  ['Unknown start.', Number.NaN, 'Unknown start.'],
])('%s %s', (message, sinceMs, want) => {
  expect(formatBlockedSince({ message, sinceMs })).toBe(want);
});

it('adds no second time', () => {
  expect(formatBlockedSince({ message: 'Stuck from 11:00.', sinceMs: AT, hasTime: true })).toBe('Stuck from 11:00.');
});

it('adds the pod name if the message lacks it', () => {
  const message = formatBlockedSince({ message: 'HookTemplate b is missing.', pod: 'lobby-a', sinceMs: AT });
  expect(message).toBe('HookTemplate b is missing (pod lobby-a, since 2026-11-30T12:00:00Z).');
  expect(formatBlockedSince({ message: 'Pod lobby-a waits.', pod: 'lobby-a', sinceMs: AT })).not.toContain(
    'pod lobby-a,',
  );
});

it('truncates a long message and keeps the timestamp', () => {
  const message = formatBlockedSince({ message: 'exceeded quota '.repeat(100), sinceMs: AT });
  expect(utf8ByteLength(message)).toBeLessThanOrEqual(1024);
  expect(message).toMatch(/…\s\(since 2026-11-30T12:00:00Z\)\.$/);
});

describe('the first-seen time of a blocker', () => {
  const blocker = (reason: Blocker['reason'], sinceMs?: number): Blocker => ({ reason, message: 'No.', sinceMs });

  it('is kept from the first observation until the blocker clears', () => {
    const first = updateFirstSeenTimes([blocker('PodCreateFailed')], undefined, 1_000);
    const second = updateFirstSeenTimes([blocker('PodCreateFailed'), blocker('MoveRefused')], first, 2_000);
    expect(second).toEqual({ PodCreateFailed: 1_000, MoveRefused: 2_000 });
    const third = updateFirstSeenTimes([blocker('MoveRefused')], second, 3_000);
    expect(third).toEqual({ MoveRefused: 2_000 });
    expect(updateFirstSeenTimes([blocker('PodCreateFailed')], third, 4_000)).toEqual({ PodCreateFailed: 4_000 });
  });

  it('is tracked only for blockers without their own sinceMs', () => {
    expect(updateFirstSeenTimes([blocker('GateWaiting', 500), blocker('GateFailed', 0)], {}, 1_000)).toEqual({
      GateFailed: 1_000,
    });
  });

  it.each([
    ['its own sinceMs if set', blocker('GateWaiting', 500), { GateWaiting: 700 }, 500],
    ['the tracked time otherwise', blocker('PodCreateFailed'), { PodCreateFailed: 700 }, 700],
    ['the current time for a new blocker', blocker('PodCreateFailed'), {}, 1_000],
  ])('is %s', (_, given, firstSeen, want) => {
    expect(withFirstSeenTime(given, firstSeen, 1_000).sinceMs).toBe(want);
  });

  it('is read from the stored waits', () => {
    const wait = { conditions: ['Ready'], summary: 'No' };
    const waits = [
      { ...wait, reason: 'FailedScale', since: '2026-11-30T12:00:00Z' },
      { ...wait, reason: 'PausedByUser' },
    ];
    expect(toFirstSeenTimes(waits)).toEqual({ FailedScale: Date.parse('2026-11-30T12:00:00Z') });
    expect(toFirstSeenTimes(undefined)).toEqual({});
  });
});
