import { expect, test } from 'vitest';
import { LOCK_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { aServer, listedWorld, worldBackup } from '../../../test/support/fixtures/claim-backups.ts';
import { toCompletedStatus } from '../../restic/listed.ts';
import { listOutdated, planExpiry } from './retention.ts';

const atStop = (revision: string, when = 'After') => ({ atStop: { when, server: aServer(revision) } });

/** One backup for each letter, from day 1. The letter is its revision, and a capital is an early backup. */
const history = (letters: string) =>
  [...letters].map((letter, index) =>
    worldBackup(index + 1, atStop(letter.toLowerCase(), letter < 'a' ? 'Before' : 'After')),
  );

const days = (backups: ComputeNodeBackup[]) =>
  backups.map(({ metadata }) => Number(metadata.name.slice('data-'.length)));

test.each([
  ['five stops stay', 'aaaaaaa', [2, 1], []],
  ['the last of each revision stays', 'aabbccccc', [3, 1], [4, 2]],
  ['an old version on a converted world does not displace its last good backup', 'abaaaaaa', [3], [2, 1]],
  ['an early backup goes once its server has a later one', 'AaB', [1], []],
  ['an early backup stays if it is the last before another revision', 'Aba', [], []],
])('%s', (_, letters, expired, lastOfRevisions) => {
  const plan = planExpiry(history(letters));
  const last = plan.lastOfRevisions.map(({ backup }) => backup);
  expect([days(plan.expired), days(last)]).toEqual([expired, lastOfRevisions]);
});

test('the backups of a new claim displace none of an earlier claim of its name', () => {
  const earlier = worldBackup(0, atStop('a'), toCompletedStatus(listedWorld(0, 'earlier')));
  expect(planExpiry([earlier, ...history('aaaaa')])).toEqual({ failures: [], expired: [], lastOfRevisions: [] });
});

test('failures displace no backup, and one with a lock stays', () => {
  const fail = (day: number, labels?: Record<string, string>) =>
    worldBackup(day, atStop('a'), { phase: 'Failed' }, labels);
  const plan = planExpiry([
    ...history('a'),
    fail(2, { [LOCK_LABEL]: 'only' }),
    ...[3, 4, 5, 6, 7, 8].map((day) => fail(day)),
  ]);
  expect([days(plan.failures), plan.expired]).toEqual([[3], []]);
});

/** `b` and `c` are restarts of `a`, and `y` of `x`. `o` has left the history. */
const VERSIONS: Record<string, string> = { a: '1', b: '1', c: '1', x: '2', y: '2' };

test.each([
  ['a version keeps the backup of its last restart', 'abcxyyyyy', [4, 2, 1]],
  ['a version outside the history keeps none', 'oaxxxxx', [1]],
  ['a restart after a newer version displaces nothing', 'axbbbbb', []],
])('%s', async (_, letters, outdated) => {
  const readVersion = async ({ spec }: ComputeNodeBackup) => VERSIONS[spec.atStop?.server.revision ?? ''];
  expect(days(await listOutdated(planExpiry(history(letters)).lastOfRevisions, readVersion))).toEqual(outdated);
});
