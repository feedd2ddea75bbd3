/** Retention in a repository that two clusters write to, with real restic. */

import { expect, test } from 'vitest';
import type { OwnRetention } from '../../../core/restic/protocol.ts';
import { subjectOf } from '../../../core/restic/record.ts';
import { listExpired } from '../../../core/restic/retention.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { createFile, RESTIC_PREREQUISITES, TestRepository, UUID, useRestic } from './restic-repository.ts';

describeWith(RESTIC_PREREQUISITES, 'retention', () => {
  useRestic();

  test('a cluster removes and counts only its own backups, until it takes over', async () => {
    const repository = await TestRepository.create();
    const backUp = (day: number, clusterUid?: string) =>
      repository.backUp(
        { 'root.qcow2': createFile(`day ${day}`) },
        { takenAt: `2026-03-0${day}T04:00:00Z`, vm: { clusterUid }, record: { schedule: 'nightly' } },
      );
    const released = await backUp(1);
    // An agent of 0.4.0 writes no cluster tag.
    const untagged = await backUp(2);
    const west = await backUp(3, 'west');
    const east = [await backUp(4, 'east'), await backUp(5, 'east')];
    const newest = await backUp(6, 'west');
    const tagged = JSON.parse(await repository.restic(['snapshots', '--json', '--tag=cluster=west']));
    expect(tagged).toMatchObject([{ id: west }, { id: newest }]);
    const rules = [{ namespace: 'team', schedule: 'nightly', uuids: [UUID], keep: { last: 2 } }];
    const expire = (known: string[], own: Omit<OwnRetention, 'rules'>) =>
      repository.maintain(known, { ownRetention: { rules, ...own } });

    // No listing has found the tagged backups of the other cluster yet.
    const first = await expire([released, untagged, ...east], {
      clusterUids: ['east'],
      foreign: [untagged.slice(0, 8)],
    });
    expect(first).toMatchObject({
      total: 5,
      forgotten: [released],
      maintenanceError: undefined,
    });
    expect(first.added.map(({ record }) => subjectOf(record).clusterUid)).toEqual(['west', 'west']);

    const second = await expire([untagged, west, ...east, newest], { clusterUids: ['east', 'west'], foreign: [] });
    expect(second).toMatchObject({ total: 2, forgotten: [east[0], west, untagged] });
  });

  test('the rules are those of restic forget', async () => {
    const repository = await TestRepository.create();
    // 29 December is a Monday.
    const times = [
      '2025-11-30 12',
      '2025-11-30 13',
      '2025-12-28 23',
      '2025-12-29 00',
      '2026-01-01 04',
      '2026-01-01 05',
    ];
    for (const time of times) await repository.restic(['backup', '--stdin', `--time=${time}:00:00`], time);
    const snapshots: { id: string; time: string }[] = JSON.parse(await repository.restic(['snapshots', '--json']));
    // restic counts in the time zone of this machine, and in a pod that is UTC.
    const inUtc = snapshots.map(({ id, time }) => ({ id, time: `${time.slice(0, 19)}Z` })).toReversed();
    for (const keep of [{ daily: 3 }, { daily: 7 }, { weekly: 2 }, { last: 2, monthly: 3 }]) {
      const flags = Object.entries(keep).map(([rule, count]) => `--keep-${rule}=${count}`);
      const [{ remove }] = JSON.parse(
        await repository.restic(['forget', '--json', '--dry-run', '--no-lock', ...flags]),
      );
      expect(remove, flags.join(' ')).toMatchObject(listExpired(inUtc, keep).map(({ id }) => ({ id })));
    }
  });
});
