import { expect, test } from 'vitest';
import type { Release } from '../../crds/release/release.ts';
import { edited, releaseAt, START_TIME } from '../../test/support/fixtures/release-views.ts';
import { followRelease } from './follow.ts';

/** Each Release is read once, and the last one from then on. */
async function follow(...reads: Release[]): Promise<string> {
  let nowMs = 0;
  const ports = {
    read: async () => (reads.length > 1 ? reads.shift()! : reads[0]!),
    onProgress: () => {},
    sleep: async (ms: number) => {
      nowMs += ms;
    },
    monotonicMs: () => nowMs,
  };
  const { outcome } = await followRelease(ports, 60_000);
  return `${outcome.state} ${outcome.reason}`;
}

const COMPLETED = releaseAt('ReleaseCompleted');
const MOVING = releaseAt('UpdatingMembers');

test.each([
  ['completed ReleaseCompleted', COMPLETED],
  ['paused PausedByUser', releaseAt('PausedByUser')],
  ['paused PausedByStage', releaseAt('PausedByStage')],
  ['progressing PausedByStage', releaseAt('PausedByStage', { stage: { pauseEndTime: START_TIME } })],
  ['progressing WaitingForWindow', releaseAt('WaitingForWindow')],
  ['progressing VersionMismatch', releaseAt('VersionMismatch')],
  ['failed VersionMismatch', releaseAt('VersionMismatch', { isStalled: true })],
  ['failed MembersFailed', releaseAt('MembersFailed')],
  ['failed ReleaseAborted', releaseAt('ReleaseAborted')],
  ['progressing NotObserved', edited(COMPLETED, '1.43')],
  ['progressing NotObserved', edited(releaseAt('ReleaseAborted'))],
])('a lasting status ends as %s', async (want, release) => {
  expect(await follow(release)).toBe(want);
});

test.each(['PausedByStage', 'HookFailed'] as const)(
  '%s does not count if a command has just ended it',
  async (reason) => {
    expect(await follow(releaseAt(reason), releaseAt(reason), MOVING, COMPLETED)).toBe('completed ReleaseCompleted');
  },
);

test('a new version ends the wait as a failure, and another edit does not', async () => {
  expect(await follow(MOVING, edited(MOVING, '1.43'), COMPLETED)).toBe('failed Superseded');
  expect(await follow(MOVING, edited(MOVING), COMPLETED)).toBe('completed ReleaseCompleted');
});
