import { expect, test } from 'vitest';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { recordImplicit, withAnnotations } from '../config-maps/template.ts';
import { findWorkloadSkipReason, isRevert, readStableHistory } from '../workload/skip-steps.ts';
import { findEqualRevision, isRecorded } from './revisions.ts';
import type { StandInStatus } from './stand-in.ts';

/** `2aB` has image 2, and the contents `a` and `B` in two unlisted ConfigMaps. It is also its revision's name. */
function templateOf([image, ...hashes]: string): PodTemplateSpec {
  const contents = hashes.map((hash, index) => ({ configMap: `rules-${index}`, hash }));
  const envFrom = contents.map(({ configMap: name }) => ({ configMapRef: { name } }));
  const template = { spec: { containers: [{ name: 'game', image: `game:${image}`, envFrom }] } };
  return withAnnotations(template, recordImplicit(template, contents)!);
}

const toHistory = (names: string[]) =>
  [...new Set(names)].map((name, number) => ({ name, number, template: templateOf(name), createdAt: '' }));

const stalled = (reason: string): StandInStatus => ({ conditions: [{ type: 'Stalled', status: 'True', reason }] });
const ABORTED = stalled('RolloutAborted');
const RETURNING = { replicas: 3, updatedReplicas: 2 };

// The history ends with the stable and the update revision. Null is a new revision.
test.each<[string, string, StandInStatus, string, string | null]>([
  ['an edit after an abort waits', '1ab 2ab', ABORTED, '2aB', '2ab'],
  ['an edit after a pause command waits', '1ab 2ab', { pauseConditions: [{ reason: 'PausedByUser' }] }, '2aB', '2ab'],
  ['an edit of another ConfigMap than the aborted one waits', '1ab 1Ab', ABORTED, '1AB', '1Ab'],
  ['an edit during a running canary does not wait', '1ab 2ab', {}, '2aB', null],
  ['a fix of the aborted ConfigMap does not wait', '1ab 2Ab', ABORTED, '2xb', null],
  ['nor does its revert', '1ab 2Ab', ABORTED, '2ab', null],
  ['a new image takes the edit along', '1ab 2ab', ABORTED, '3aB', null],
  ['a revert after an abort goes before the edit', '1ab 2ab', ABORTED, '1aB', '1ab'],
  ['a revert during a canary goes before the edit', '1ab 2aB', {}, '1aB', '1ab'],
  ['so does the revert of a ConfigMap', '1ab 1AB', {}, '1aB', '1ab'],
  ['so does the revert of a completed rollout', '1ab 2ab 2aB', {}, '1aB', '1ab'],
  ['an edit that comes with such a revert stays with it', '1ab 2ab 2ab', {}, '1aB', null],
  ['the edit waits for the return', '1ab 1ab', RETURNING, '1aB', '1ab'],
  ['the edit waits for the rollback', '1ab 2ab 1ab', RETURNING, '1aB', '1ab'],
  ['the edit follows the return', '1ab 1ab', { ...RETURNING, heldReplicas: 1 }, '1aB', null],
  ['an edit may fix a stuck return', '1ab 1ab', { ...RETURNING, ...stalled('ProgressDeadlineExceeded') }, '1aB', null],
  ['the rollout of the edit goes on', '1ab 1aB', RETURNING, '1aB', '1aB'],
  ['a second edit replaces the first', '1ab 1aB', RETURNING, '1ax', null],
])('%s', (_, history, fields, wanted, expected) => {
  const names = history.split(' ');
  const [updateRevision, currentRevision, ...previousRevisions] = names.toReversed();
  const status = { updateRevision, currentRevision, previousRevisions, ...fields };
  expect(findEqualRevision(toHistory(names), templateOf(wanted), new Set(), status)?.name ?? null).toBe(expected);
});

test('a revision that stands in needs no new record', () => {
  const revisions = toHistory(['1ab', '2ab']);
  expect(isRecorded(revisions, revisions[1]!, templateOf('2aB'))).toBe(true);
});

test.each([
  ['1ab 2ab 2aB', '1aB', true, ''],
  ['1ab 1Ab 1AB', '1aB', true, ''],
  ['1ab 2ab 2aB', '1ax', false, '2aB 2ab 1ab'],
  ['1ab 2ab 3ab 3aB', '1aB', false, ''],
  ['1ab 1aB', '1AB', false, '1aB 1ab'],
])('after %s have been stable, %s is a rollback: %s', (history, updateRevision, isRollback, previousAfterwards) => {
  const [stableRevision = '', ...previousRevisions] = history.split(' ').reverse();
  const status = { currentRevision: stableRevision, previousRevisions, readyReplicas: 1 };
  const revisions = toHistory([...history.split(' '), updateRevision]);
  const input = { workload: { ...aWorkload(), status }, revisions, stableRevision, updateRevision };
  expect(findWorkloadSkipReason(input)).toBe(isRollback ? 'rollback' : undefined);
  expect(isRevert(input)).toBe(isRollback);
  const { previous } = readStableHistory({ ...input, stableRevision: updateRevision });
  expect(previous.join(' ')).toBe(previousAfterwards);
});
