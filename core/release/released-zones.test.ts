import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { updatesOnlyReleased } from '../pods/held-ordinals.ts';

const NAMES = ['a-1', 'a-2'];

/** The version has completed. */
function completed(): ReleaseScenario {
  const release = new ReleaseScenario([stageOf('a')], NAMES).settle().finishAll();
  release.sent.length = 0;
  return release;
}

test('released zones are admitted up to maxConcurrent, and no stage runs again', () => {
  const release = completed().set(NAMES, { hasWaitingZones: true }).settle();
  expect([release.status.phase, release.sent]).toEqual(['Completed', ['admit a-1']]);
});

test('they wait for resume', () => {
  const release = completed();
  release.send('pause');
  release.set('a-2', { hasWaitingZones: true }).settle();
  expect(release.sent).toEqual([]);
  expect(release.message).toContain('The released zones of a-2 wait for resume');
  release.send('resume');
  expect(release.sent).toEqual(['admit a-2']);
});

test('after one has failed, the others wait', () => {
  const release = completed().set('a-1', { state: 'Failed' }).set('a-2', { hasWaitingZones: true }).settle();
  expect(release.sent).toEqual([]);
  expect(release.message).toContain('The released zones of a-2 wait for the recovery of a-1');
});

test('a released zone at a third revision needs a stage', () => {
  const releasedOrdinals = [{ ordinal: 2, revision: 'r1' }];
  const status = { currentRevision: 'r2', updateRevision: 'r2', replicas: 3, updatedReplicas: 2, releasedOrdinals };
  expect([updatesOnlyReleased(status), updatesOnlyReleased({ ...status, releasedReplicas: 1 })]).toEqual([false, true]);
});
