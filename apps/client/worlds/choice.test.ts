import { expect, test } from 'vitest';
import { RESTARTED_AT } from '../../../core/pods/in-place/diff.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { stopBackup } from '../../../test/support/fixtures/world-backups.ts';
import { chooseBackup, compareVersions, findEarlierRevision, type Revision, type World } from './choice.ts';

/** `1r` is a restart of `1`, and the youngest. */
const REVISIONS = ['0', '1', '2', '3', '1r'].map(
  (name, index): Revision => ({
    name,
    createdAt: new Date(index * 1000).toISOString(),
    template: {
      metadata: { annotations: name === '1r' ? { [RESTARTED_AT]: 'now' } : {} },
      spec: { containers: [{ name: 'game', image: `game:${name[0]}` }] },
    },
  }),
);

/** Each word is a backup of that revision, named by its position: `2`, `2:early`, `2:failed`, `2:damaged` or `2:restores:0`. */
function toBackup(word: string, index: number): ComputeNodeBackup {
  const [revision = '', kind, source = ''] = word.split(':');
  const backup = stopBackup(`${index}`, index * 1000, ['Deployment/world', revision], {
    isAfterStop: kind !== 'early',
  });
  const { metadata, spec, status } = backup;
  const snapshot = status!.snapshot!;
  if (kind === 'damaged') snapshot.problem = 'Damaged';
  if (kind === 'restores')
    return {
      ...backup,
      spec: { ...spec, restore: { backup: source } },
      status: { ...status, restore: { phase: 'Completed' } },
    };
  if (kind !== 'failed') return backup;
  const failed = { phase: 'Failed' as const, server: snapshot.world?.server };
  return { ...backup, metadata: { ...metadata, creationTimestamp: snapshot.takenAt }, status: failed };
}

const toWorld = (history: string, present: string): World => ({
  claim: 'data',
  backups: history.split(' ').filter(Boolean).map(toBackup),
  present: present ? [present] : [],
});

test.each([
  ['the last stop of the target', '0 1 1', '2', '1', '2'],
  ['a restart of the target', '1 1r', '2', '1', '1'],
  ['the last of several restarts of the target', '1 1r 1r 2 2', '2', '1r', '2'],
  ['a target that is a restart', '1', '2', '1r', '0'],
  ['no early backup', '1 1:early', '2', '1', '0'],
  ['no damaged backup', '1 1:damaged', '2', '1', '0'],
  ['a world without a server', '1 2', '', '1', '0'],
  ['the old version runs on converted data', '1 2', '1', '1', '0'],
  ['and has been backed up there', '1 2 1', '1', '1', '0'],
  ['only a failed backup shows the newer revision', '1 2:failed 1', '1', '1', '0'],
  ['a revision that was reverted before the last update', '1 2 1', '3', '1', '2'],
  ['and is the last update again', '1 2 1', '2', '1', '0'],
  ['a restore has removed what the newer revision wrote', '1 2:restores:0 1', '3', '1', '2'],
  ['an older revision in between converts nothing', '1 0 1', '2', '1', '2'],
  ['the undoing of a rollback', '1 2:restores:0', '1', '2', '1'],
  ['the undoing of a restore converts it again', '1 2:restores:0 1:restores:1 1', '1', '1', '2'],
  ['a world that the canary has not reached', '0 1', '1', '1', 'stays'],
  ['a world that is restored', '1 2:restores:0', '1r', '1', 'stays'],
  ['a world that has slept since an older revision', '0', '', '1', 'stays'],
  ['a world that began with the newer revision', '2', '2', '1', 'none'],
  ['a world without backups', '', '2', '1', 'none'],
  ['only converted backups of the target', '2 1', '1', '1', 'none'],
])('%s', (_, history, present, target, expected) => {
  const world = toWorld(history, present);
  const choice = chooseBackup(world, target, compareVersions(REVISIONS, [world]));
  expect(choice ? (choice.backup?.metadata.name ?? 'none') : 'stays').toBe(expected);
});

test('without the revisions, the order of the backups says which is newer', () => {
  const world = toWorld('1 2 1', '1');
  expect(chooseBackup(world, '1', compareVersions([], [world]))).toEqual({
    backup: world.backups[0],
    passedOver: world.backups[2],
  });
});

test.each([
  ['after an upgrade', '0 1', '2', '2', '1'],
  ['after a restart', '0 1', '1r', '1r', '0'],
  ['while helm rollback waits for players', '0 1', '2', '1', '1'],
  ['after helm rollback', '0 1 2', '1', '1', '1'],
  ['after a rollback with worlds and another upgrade', '1 2:restores:0 1', '3', '3', '1'],
  ['after a revert and another upgrade', '1 2 1', '3', '3', '1'],
  ['with one revision', '1', '1', '1', undefined],
])("a chart's target %s", (_, history, present, current, expected) => {
  const worlds = [toWorld(history, present)];
  expect(findEarlierRevision(worlds, current, compareVersions(REVISIONS, worlds))).toBe(expected);
});
