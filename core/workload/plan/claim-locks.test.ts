import { expect, test } from 'vitest';
import { LOCK_LABEL } from '../../../crds/api.ts';
import { aServer, worldBackup, worldSpec } from '../../../test/support/fixtures/claim-backups.ts';
import { revision } from '../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  type StatefulSetOverrides,
  statefulSetPlan,
  updating,
} from '../../../test/support/fixtures/stateful-sets.ts';
import { DONE, EARLY_BACKUP_ANNOTATION, REQUESTED } from '../../restic/on-stop.ts';

const revisions = [revision('r1', 1), revision('r2', 2)].map((each) => ({
  ...each,
  template: { ...each.template, spec: worldSpec(`game:${each.name}`) },
}));

const server = (earlyBackup: string) =>
  aStatefulPod(0, 'r1')
    .annotated({ [EARLY_BACKUP_ANNOTATION]: earlyBackup })
    .with(({ spec }) => void Object.assign(spec, worldSpec()))
    .build();

/** The moves and the blockers of an update from r1 to r2. */
function plan({ spec, ...rest }: StatefulSetOverrides) {
  const result = statefulSetPlan({ spec: { replicas: 1, backupOnStop: 'offsite', ...spec }, revisions, ...rest });
  return [formatOrdinalMoves(result), ...result.blockers.map(({ reason }) => reason)].filter(Boolean);
}

const lock = (mode: string, revision = 'r1', claim = 'data') =>
  worldBackup(1, { claim, atStop: { when: 'After', server: aServer(revision) } }, {}, { [LOCK_LABEL]: mode });

test.each([
  ['a full lock creates no pod', lock('all'), 'WaitsForBackup'],
  ['a failed backup brings the old revision back', lock('only'), '+0@r1'],
  ['a revision that has left the history is not replaced by another', lock('only', 'r0'), 'WorldLocked'],
  ['the revision that a rollback has left does not start', lock('except', 'r2'), 'WorldLocked'],
  ['any other revision starts after a rollback', lock('except', 'r1'), '+0@r2'],
  ['the lock of another claim holds nothing', lock('all', 'r1', 'other'), '+0@r2'],
])('%s', (_, held, expected) => {
  expect(plan({ locks: [held] })).toEqual([expected]);
});

test.each([
  [REQUESTED, 'WaitsForBackup'],
  ['The bucket is full.', 'BackupFailed'],
  [DONE, '-0'],
])('with the early backup "%s", an update gets %s', (earlyBackup, expected) => {
  expect(plan({ pods: [server(earlyBackup)] })).toEqual([expected]);
});

test('an update does not stop a server that could only come back with its own revision', () => {
  expect(plan({ pods: [server(DONE)], locks: [lock('only')] })).toEqual(['WorldLocked']);
});

test('an update in place recreates the pod, but only with backupOnStop', () => {
  const [pods, spec] = [[server(DONE)], updating({}, 'InplaceUpdate')];
  expect(plan({ pods, spec })).toEqual(['-0']);
  expect(plan({ pods, spec: { ...spec, backupOnStop: undefined } })).toEqual([expect.stringMatching(/^[a-z]\S* 0$/)]);
});
