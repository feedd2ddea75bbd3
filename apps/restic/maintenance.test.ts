import { expect, test } from 'vitest';
import { clusterTag, SNAPSHOT_TAG, scheduleTag, uuidTag } from '../../core/restic/record.ts';
import type { TaskContext } from './context.ts';
import { maintain } from './maintenance.ts';
import { EXIT } from './restic.ts';

const idOf = (day: number): string => String(day).repeat(64);

/** One nightly backup of the same VM for each day, by these clusters. An agent of 0.4.0 names none. */
const SNAPSHOTS = ['west', 'east', undefined, 'west', 'east'].map((cluster, day) => ({
  id: idOf(day),
  time: `2026-03-0${day + 1}T04:00:00Z`,
  hostname: 'games/db',
  paths: [],
  tags: [SNAPSHOT_TAG, uuidTag('u'), scheduleTag('nightly'), ...(cluster ? [clusterTag(cluster)] : [])],
}));

/** Keeps the last backups, and returns the days whose snapshots remain. */
async function keepLast(
  clusterUids: string[],
  known: string[],
  foreign: string[] = [],
  last = 1,
  ofOtherDisks?: string[],
): Promise<number[]> {
  let snapshots = SNAPSHOTS;
  const run = async ([command, ...args]: string[]): Promise<string> => {
    if (command === 'forget') snapshots = snapshots.filter(({ id }) => !args.includes(id));
    if (command === 'list' && args.includes('snapshots')) return snapshots.map(({ id }) => id).join('\n');
    return command === 'snapshots' ? JSON.stringify(snapshots) : '';
  };
  const restic = { run, attempt: async (args: string[]) => ({ code: EXIT.ok, stdout: await run(args), errors: '' }) };
  const rules = [{ namespace: 'games', schedule: 'nightly', uuids: ['u'], keep: { last } }];
  const maintenance = {
    forget: [],
    protect: [],
    verify: false,
    ownRetention: { rules, clusterUids, foreign, ofOtherDisks },
  };
  expect((await maintain(maintenance, known, { restic } as unknown as TaskContext)).error).toBeUndefined();
  return snapshots.map(({ id }) => Number(id[0]));
}

test("retention neither removes nor counts another cluster's snapshots, until that cluster is taken over", async () => {
  expect(await keepLast(['west'], [])).toEqual([1, 2, 3, 4]);
  expect(await keepLast(['west', 'east'], [])).toEqual([2, 4]);
});

test("a snapshot that names no cluster expires only if the controller knows it as this cluster's", async () => {
  expect(await keepLast(['west'], [idOf(2)])).toEqual([1, 3, 4]);
  expect(await keepLast(['west'], [idOf(2)], [idOf(2).slice(0, 8)])).toEqual([1, 2, 3, 4]);
});

test('the snapshots of other disks take no place from those of the VM', async () => {
  const ofOtherDisks = [2, 3].map((day) => idOf(day).slice(0, 8));
  expect(await keepLast(['west', 'east'], [idOf(2)], [], 2, ofOtherDisks)).toEqual([1, 2, 3, 4]);
});
