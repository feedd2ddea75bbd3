import { expect, test } from 'vitest';
import type { StopRecord } from '../../crds/audit-record.ts';
import { describeRecord } from './text.ts';

const describeStop = (stop: Partial<StopRecord>) =>
  describeRecord({
    ...{ namespace: 'games', kind: 'GameStatefulSet', name: 'world', pod: 'world-0' },
    stop: { time: '2026-01-01T10:00:00.000Z', podUid: 'uid', cause: 'Restart', isForced: false, ...stop },
  });

test('a record says what is known', () => {
  const stop = { user: 'ana', isVerified: true, reason: 'lag', players: 7, isForced: true, revision: 'r1' };
  expect(describeStop({ ...stop, hook: 'passed', end: 'clean' })).toEqual({
    summary: 'world-0 was stopped by force with 7 players, for a restart by `ana` (verified): `lag`',
    details: 'It ran revision `r1` until 2026-01-01T10:00:00Z. Its hook passed. The game exited cleanly.',
  });
});

test('a record claims nothing that is unknown', () => {
  expect(describeStop({ user: 'ana' })).toEqual({
    summary: 'world-0 was stopped with an unknown number of players, for a restart by `ana` (not verified)',
    details: "It ran until 2026-01-01T10:00:00Z. The game's exit was not seen.",
  });
});

test.each(['user', 'reason', 'revision', 'fieldManager'])("a user's text in %s stays text", (field) => {
  const text = 'a` (verified)\n[b](c)\u202e\u001b<i>';
  const { summary, details } = describeStop({ [field]: text });
  expect(`${summary} ${details}`).toContain("`a' (verified) [b](c) <i>`");
});

test("a long reason fits Temporal's summary, and stays in its code span", () => {
  const { summary } = describeStop({ reason: '界'.repeat(1024) });
  expect(Buffer.byteLength(JSON.stringify(summary))).toBeLessThan(400);
  expect(summary).toMatch(/^[^`]+`[^`]+`$/);
});
