import { expect, it } from 'vitest';
import type { HookRun } from '../../crds/hook-run.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { isInStep, isStepOverdue } from './hook-step.ts';

const SAVE = { name: 'save', provider: { web: { url: 'http://game', timeoutSeconds: 120 } } };
const JOB = { name: 'save', provider: { job: {} } };
const POLL = { name: 'poll', interval: '5s', provider: { web: { url: 'http://game' } } };
const ago = (seconds: number) => iso(NOW - seconds * 1000);

const aRun = (metrics: object[], startedAgo: number, metricResults: object[] = []) =>
  ({
    metadata: {},
    spec: { metrics },
    status: { phase: 'Running', startedAt: ago(startedAgo), metricResults },
  }) as HookRun;

const erred = (consecutiveError: number, seconds: number) => [
  { name: 'save', phase: 'Running', consecutiveError, measurements: [{ phase: 'Error', finishedAt: ago(seconds) }] },
];
const polled = { name: 'poll', phase: 'Running', count: 3, measurements: [{ phase: 'Failed', finishedAt: ago(6) }] };
const job = (seconds: number) => ({ name: 'save', measurements: [{ phase: 'Running', startedAt: ago(seconds) }] });

it.each([
  ['a request within its timeout', aRun([SAVE], 110), true],
  ['a request that no controller has finished', aRun([SAVE], 200), false],
  ['the pause after an error', aRun([SAVE], 30, erred(1, 3)), false],
  ['the next attempt', aRun([SAVE], 30, erred(1, 20)), true],
  [
    'the next attempt of a save that repeats until it works',
    aRun([{ ...SAVE, interval: '5s' }], 30, erred(1, 20)),
    true,
  ],
  ['a sixth attempt without a pause', aRun([{ ...SAVE, count: 1, interval: '1s' }], 30, erred(5, 0)), false],
  ['a poll that gets answers', aRun([POLL], 30, [polled]), false],
  ['a Job', aRun([JOB, POLL], 500, [job(500), polled]), true],
  ['a Job that is stuck beside a poll', aRun([JOB, POLL], 700, [job(700), polled]), false],
])('tells whether %s is a step under way', (_, run, expected) => {
  expect(isInStep(run, NOW)).toBe(expected);
});

it('only a step that has outlasted its limit is overdue', () => {
  const runs = [aRun([JOB], 700, [job(700)]), aRun([JOB], 500, [job(500)]), aRun([POLL], 700, [polled])];
  expect(runs.map((run) => isStepOverdue(run, NOW))).toEqual([true, false, false]);
});
