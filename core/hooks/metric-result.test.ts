import { describe, expect, it } from 'vitest';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { applyMeasurement, type FinishedMeasurement } from './metric-result.ts';

const LETTERS = { S: 'Successful', F: 'Failed', E: 'Error', I: 'Inconclusive' } as const;
type Letter = keyof typeof LETTERS;

function metricOf(fields: Partial<Metric> = {}): Metric {
  return { name: 'm', provider: { web: { url: 'http://localhost' } }, ...fields };
}

function measured(letter: Letter): FinishedMeasurement {
  const at = '2026-01-01T00:00:00.000Z';
  return { phase: LETTERS[letter], startedAt: at, finishedAt: at };
}

/** Applies measurements such as "F E S". `endedAfter` is how many it took to reach a terminal phase. */
function apply(metric: Metric, letters: string): { result: MetricResult; endedAfter: number | undefined } {
  let result: MetricResult | undefined;
  let endedAfter: number | undefined;
  for (const [index, letter] of letters.split(' ').entries()) {
    result = applyMeasurement(metric, result, measured(letter as Letter));
    if (result.phase !== 'Running') endedAfter ??= index + 1;
  }
  return { result: result as MetricResult, endedAfter };
}

const poll = { interval: '1s' };
const tries = { ...poll, count: 3, successfulLimit: 1 };
const lenient = { ...tries, exhaustedResult: 'Successful' } as const;
const table: [title: string, metric: Partial<Metric>, letters: string, phase: HookPhase, endedAfter?: number][] = [
  ['a one-shot check that is false fails', { failureLimit: 0 }, 'F', 'Failed', 1],
  ['count 1 fails on the first failure', { count: 1 }, 'F', 'Failed', 1],
  ['count 1 ignores failureLimit', { count: 1, failureLimit: 1 }, 'F', 'Failed', 1],
  ['a one-shot error is retried', {}, 'E E E E', 'Running'],
  ['the fifth error in a row is Error', {}, 'E E E E E', 'Error', 5],
  ['a one-shot check can succeed after errors', {}, 'E E S', 'Successful', 3],
  ['a one-shot check can fail after errors', {}, 'E E F', 'Failed', 3],
  ['count 3, failureLimit 2, F F F', { ...poll, count: 3, failureLimit: 2 }, 'F F F', 'Failed', 3],
  ['count 3, failureLimit 1, F F', { ...poll, count: 3, failureLimit: 1 }, 'F F', 'Failed', 2],
  ['successfulLimit 1, F E F S', { ...poll, successfulLimit: 1 }, 'F E F S', 'Successful', 4],
  ['consecutiveSuccessfulLimit 2, S F S S', { ...poll, consecutiveSuccessfulLimit: 2 }, 'S F S S', 'Successful', 4],
  ['an error resets consecutive successes', { ...poll, consecutiveSuccessfulLimit: 2 }, 'S E S S', 'Successful', 4],
  ['consecutiveErrorLimit 1, E F E E', { ...poll, consecutiveErrorLimit: 1 }, 'E F E E', 'Error', 4],
  ['a poll has no default error limit', poll, 'E E E E E E E', 'Running'],
  ['a poll with failureLimit 2 fails at the third failure', { ...poll, failureLimit: 2 }, 'F S F F', 'Failed', 4],
  ['a poll with failureLimit 0 keeps running', { ...poll, failureLimit: 0 }, 'F F F', 'Running'],
  ['counted with limit 0 fails at the first failure', { ...poll, count: 2, failureLimit: 0 }, 'S F', 'Failed', 2],
  ['counted: errors do not count', { ...poll, count: 2 }, 'E E E S', 'Running'],
  ['counted: ends when count is reached', { ...poll, count: 2 }, 'S E S', 'Successful', 3],
  ['counted: tolerated failures', { ...poll, count: 3, failureLimit: 2 }, 'F S F', 'Successful', 3],
  ['counted: the fifth error in a row', { ...poll, count: 2 }, 'S E E E E E', 'Error', 6],
  ['counted: too few successes', { ...poll, count: 2, failureLimit: 1, successfulLimit: 2 }, 'S F', 'Inconclusive', 2],
  ['counted: ends early at successfulLimit', { ...poll, count: 5, successfulLimit: 2 }, 'S S', 'Successful', 2],
  ['counted: polls until the success limit', { ...tries, count: 10 }, 'F F S', 'Successful', 3],
  [
    'counted: polls for successes in a row',
    { ...poll, count: 9, consecutiveSuccessfulLimit: 2 },
    'S F S S',
    'Successful',
    4,
  ],
  ['counted: the tries run out', tries, 'F E F F', 'Inconclusive', 4],
  ['counted: failureLimit 0 overrides polling', { ...tries, failureLimit: 0 }, 'F', 'Failed', 1],
  ['counted: no success limit, no polling', { ...poll, count: 3 }, 'F', 'Failed', 1],
  ['exhaustedResult waits for the last try', lenient, 'F F', 'Running'],
  ['exhaustedResult decides after the last try', lenient, 'F F F', 'Successful', 3],
  ['exhaustedResult counts errors as tries', { ...lenient, count: 7 }, 'F E E E E E E', 'Successful', 7],
  ['exhaustedResult yields to failureLimit', { ...lenient, failureLimit: 2 }, 'F F F', 'Failed', 3],
  ['exhaustedResult yields to an error limit', { ...lenient, consecutiveErrorLimit: 1 }, 'E E', 'Error', 2],
  ['inconclusive, default limit', poll, 'I', 'Inconclusive', 1],
  ['inconclusiveLimit 2', { ...poll, inconclusiveLimit: 2 }, 'I I I', 'Inconclusive', 3],
  ['inconclusiveLimit 3', { ...poll, inconclusiveLimit: 3 }, 'I I I', 'Running'],
  ['one-shot inconclusive', { inconclusiveLimit: 1 }, 'I', 'Inconclusive', 1],
  ['a terminal result never changes', {}, 'S F E I', 'Successful', 1],
  [
    'failureLimit applies when successfulLimit is set',
    { ...poll, failureLimit: 1, successfulLimit: 1 },
    'F F',
    'Failed',
    2,
  ],
];

describe('a metric', () => {
  it.each(table)('%s', (_title, fields, letters, phase, endedAfter) => {
    const { result, endedAfter: ended } = apply(metricOf(fields), letters);
    expect([result.phase, ended]).toEqual([phase, endedAfter]);
  });

  it('keeps the last ten measurements and counts all', () => {
    const { result } = apply(metricOf(poll), Array(25).fill('F').join(' '));
    expect([result.measurements?.length, result.failed, result.count]).toEqual([10, 25, 25]);
  });

  it('truncates all measurements except the latest', () => {
    const measurement = { ...measured('F'), value: 'v'.repeat(1024), message: 'm'.repeat(512) };
    const first = applyMeasurement(metricOf(poll), undefined, measurement);
    const { measurements = [] } = applyMeasurement(metricOf(poll), first, measurement);
    expect(measurements.map(({ value = '', message = '' }) => [value.length, message.length])).toEqual([
      [64, 128],
      [1024, 512],
    ]);
  });

  it('reports why it ended', () => {
    const metric = metricOf();
    let result: MetricResult | undefined;
    for (let index = 0; index < 5; index += 1) {
      result = applyMeasurement(metric, result, { ...measured('E'), message: 'connection refused' });
    }
    expect(result?.message).toBe('could not be measured: connection refused; 5 errors in a row');
    const once = applyMeasurement(metricOf({ consecutiveErrorLimit: 0 }), undefined, measured('E'));
    expect(once.message).toBe('could not be measured');
  });
});
