import { expect, test } from 'vitest';
import type { MemberRecord } from '../../crds/release/status.ts';
import { judgeRollback, type PastVersions } from './rollback.ts';

const TIMES = { startTime: '2030-01-01T00:00:00Z', endTime: '2030-01-01T01:00:00Z' };
const HISTORY: PastVersions = [
  { version: '1', outcome: 'Completed', ...TIMES },
  { version: '2', outcome: 'Aborted', ...TIMES },
];

test.each<[string, Partial<MemberRecord>, boolean]>([
  ['a member whose pods the abort has already returned', { revision: 'r1' }, true],
  ['a member that lacks the version', {}, false],
  ['a member with a new revision', { revision: 'r3', change: 'Forward' }, false],
])('judges the return from an aborted version by %s', (_, record, confirmed) => {
  const status = { version: '1', history: HISTORY, revisions: [{ member: 'a-1', ...record }] };
  expect(judgeRollback(status)).toMatchObject({ confirmed });
});
