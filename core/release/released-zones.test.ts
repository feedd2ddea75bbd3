import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';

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
