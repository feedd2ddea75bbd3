import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';

const pausedRelease = (): ReleaseScenario =>
  new ReleaseScenario([stageOf('a', { pause: {} })], ['a-1', 'a-2']).settle().finishAll();

test('a member that was scaled stays in the counts, so a paused release has nothing to store', () => {
  const release = pausedRelease().set('a-1', { state: 'Pending', gate: undefined });
  expect([release.sync(), release.status.stages?.[0]?.updated]).toEqual([false, 2]);
});

test('a member that has got another version leaves the counts at once', () => {
  const release = pausedRelease().set('a-1', { state: 'Pending', gate: undefined, version: '3' });
  expect(release.settle().status.stages?.[0]?.updated).toBe(1);
});
