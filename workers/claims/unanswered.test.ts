import { expect, onTestFinished, test, vi } from 'vitest';
import { applyMeasurement, type FinishedMeasurement } from '../../core/hooks/metric-result.ts';
import type { MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { claim, MatchFixture, unclaim } from '../../test/support/fixtures/matches.ts';
import { NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { reportUnansweredClaims } from './unanswered.ts';

useTestClock('manual');

const POLLING: Metric = { name: 'players', interval: '2s', consecutiveSuccessfulLimit: 1, provider: {} };
const HOUR_MS = 3_600_000;

function startMatch(claimSeconds = 5, metric = POLLING) {
  vi.setSystemTime(NOW);
  const match = new MatchFixture({ claimSeconds });
  match.write(claim('match-1'));
  match.mark();
  onTestFinished(reportUnansweredClaims(match.ports));
  let result: MetricResult | undefined;
  /** `Failed` is an answer with players. */
  const measure = (...phases: FinishedMeasurement['phase'][]) => {
    for (const phase of phases)
      result = applyMeasurement(metric, result, { phase, startedAt: '', finishedAt: '', message: 'HTTP status 503' });
    match.putHookRun({ phase: result!.phase, metricResults: [result!] });
  };
  const countAfter = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    return match.events.length;
  };
  return { match, measure, countAfter };
}

test('warns once when the hook of an expired claim keeps getting errors', async () => {
  const { match, measure, countAfter } = startMatch();
  measure('Error');
  expect([await countAfter(19_000), await countAfter(1_000)]).toEqual([0, 1]);
  measure('Failed');
  await countAfter(60_000);
  measure('Error', 'Error');
  await countAfter(HOUR_MS);
  expect(match.events).toMatchObject([
    {
      type: 'Warning',
      reason: 'ClaimUnanswered',
      regarding: { kind: 'GameDeployment', name: 'lobby' },
      note: 'Claim "match-1" on pod lobby-a has expired, and its server does not answer, so the pod stays claimed: HookRun drain cannot measure players: HTTP status 503.',
    },
  ]);
});

test('does not warn about a long match, one error, or errors that pass', async () => {
  const { measure, countAfter } = startMatch();
  measure('Failed', 'Failed');
  await countAfter(HOUR_MS);
  measure('Error');
  await countAfter(60_000);
  for (let round = 0; round < 3; round += 1) {
    measure('Error', 'Error');
    await countAfter(15_000);
    measure('Failed');
    expect(await countAfter(5_000)).toBe(0);
  }
});

test('warns when a server hangs late in its match', async () => {
  const { measure, countAfter } = startMatch();
  measure('Failed', 'Error', 'Error');
  expect(await countAfter(20_000)).toBe(1);
});

test('warns when the hook has given up at its first error', async () => {
  const { measure, countAfter } = startMatch(5, { ...POLLING, consecutiveErrorLimit: 0 });
  measure('Failed', 'Error');
  expect(await countAfter(20_000)).toBe(1);
});

test('warns about a claim on a node that is not Ready, once it has expired', async () => {
  const { match, countAfter } = startMatch(600);
  match.setNodeReady(false);
  expect([await countAfter(500_000), await countAfter(60_000)]).toEqual([0, 1]);
  expect(match.messages[0]).toContain('node node-1 is not Ready');
});

test("warns again for the pod's next claim, and not in between", async () => {
  const { match, measure, countAfter } = startMatch();
  measure('Error');
  await countAfter(20_000);
  match.write(unclaim);
  expect(await countAfter(60_000)).toBe(1);
  match.write(claim('match-2'));
  expect(await countAfter(20_000)).toBe(2);
});

test.each([
  ['asInt(result) == 0', 1],
  [undefined, 0],
])('with the condition %s, a command that exits with code 1 gives %i Warnings', async (successCondition, count) => {
  const { match, countAfter } = startMatch();
  const metric = { ...POLLING, successCondition };
  const result = applyMeasurement(metric, undefined, { phase: 'Failed', startedAt: '', finishedAt: '', exitCode: 1 });
  match.putHookRun({ phase: 'Running', metricResults: [result] }, 'drain', [metric]);
  expect(await countAfter(60_000)).toBe(count);
});
