import { expect, onTestFinished, test, vi } from 'vitest';
import { aCountingRun } from '../../test/support/fixtures/game-pods.ts';
import { MatchFixture } from '../../test/support/fixtures/matches.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { reportUnansweredHooks } from './unanswered.ts';

useTestClock('manual');

test('warns once about a hook that has had no answer for a minute, and never about a long match', async () => {
  const match = new MatchFixture();
  onTestFinished(reportUnansweredHooks(match.ports));
  match.putHookRun(aCountingRun(0, 'Running', { value: '3' }).status!);
  await vi.advanceTimersByTimeAsync(600_000);
  match.putHookRun(aCountingRun(0, 'Running', { phase: 'Error', message: 'timed out' }).status!);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(match.events).toEqual([]);
  await vi.advanceTimersByTimeAsync(600_000);
  expect(match.events).toMatchObject([{ reason: 'HookUnanswered', note: expect.stringMatching(/lobby-a.*timed out/) }]);
});
