/** Truth tables for metric and run phases. Conditions are covered in condition.test.ts. */
import { describe, expect, it } from 'vitest';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { HookRunSpec, HookRunStatus } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { findMetricResult } from './find-result.ts';
import type { FinishedMeasurement } from './metric-result.ts';
import { addMeasurement, beginRun, settleRun } from './run-status.ts';
import { planMeasurements } from './schedule.ts';
import { validateHookRun } from './validation.ts';

const START = Date.parse('2026-01-01T00:00:00Z');
const LETTERS = { S: 'Successful', F: 'Failed', E: 'Error', I: 'Inconclusive' } as const;
type Letter = keyof typeof LETTERS;

const at = (second: number) => new Date(START + second * 1000).toISOString();
const measured = (letter: Letter, second = 0): FinishedMeasurement => ({
  ...{ phase: LETTERS[letter], startedAt: at(second), finishedAt: at(second) },
});
const run = (fields: Partial<HookRunSpec>, ...metrics: Partial<Metric>[]): HookRunSpec => ({
  metrics: metrics.map((metric, index) => ({
    ...{ name: `m${index}`, provider: { web: { url: 'http://localhost' } } },
    ...metric,
  })),
  ...fields,
});

/** Applies measurements until each metric ends. `F S` describes one metric and `F S | E` two, applied in order. */
function statusAfter(spec: HookRunSpec, letters: string, nowMs = START): HookRunStatus {
  let status = beginRun(undefined, START);
  for (const [index, part] of letters.split('|').entries()) {
    for (const letter of part.trim().split(' ').filter(Boolean)) {
      const result = findMetricResult(status, `m${index}`);
      if (result !== undefined && result.phase !== 'Running') break;
      status = addMeasurement(status, spec.metrics[index] as Metric, measured(letter as Letter));
    }
  }
  return settleRun(spec, status, nowMs);
}

const phaseAfter = (metric: Partial<Metric>, letters: string, fields: Partial<HookRunSpec> = {}) =>
  findMetricResult(statusAfter(run(fields, metric), letters), 'm0')?.phase;

describe('metric phase with and without terminate', () => {
  const poll = { interval: '1s' };
  const both = { ...poll, failureLimit: 4, consecutiveSuccessfulLimit: 4 };
  const tenth = { ...both, count: 10 };
  type Row = [title: string, metric: Partial<Metric>, letters: string, HookPhase | undefined, terminated?: HookPhase];
  const table: Row[] = [
    ['no measurement yet', poll, '', undefined, 'Skipped'],
    ['failureLimit 2, 3 failed', { ...poll, failureLimit: 2 }, 'F F F', 'Failed', 'Failed'],
    ['failureLimit 3, 3 failed', { ...poll, failureLimit: 3 }, 'F F F', 'Running', 'Terminated'],
    ['inconclusiveLimit 2, 3', { ...poll, inconclusiveLimit: 2 }, 'I I I', 'Inconclusive', 'Inconclusive'],
    ['inconclusiveLimit 3, 3', { ...poll, inconclusiveLimit: 3 }, 'I I I', 'Running', 'Terminated'],
    ['default inconclusiveLimit', poll, 'I', 'Inconclusive', 'Inconclusive'],
    ['default error limit, 5 in a row', { ...poll, count: 9 }, 'E E E E E', 'Error', 'Error'],
    ['count 10, 10 ok', { ...poll, count: 10 }, 'S S S S S S S S S S', 'Successful', 'Successful'],
    ['count 10, 5 ok and then inconclusive', { ...poll, count: 10 }, 'S S S S S I', 'Inconclusive', 'Inconclusive'],
    [
      '3 in a row after 3 failures',
      { ...poll, consecutiveSuccessfulLimit: 3 },
      'F F F S S S',
      'Successful',
      'Successful',
    ],
    ['5 wanted, 3 in a row', { ...poll, consecutiveSuccessfulLimit: 5 }, 'F F F S S S', 'Running', 'Terminated'],
    [
      '3 in a row with the last of count 7',
      { ...poll, count: 7, failureLimit: 7, consecutiveSuccessfulLimit: 3 },
      ...(['F F F F S S S', 'Successful', 'Successful'] as const),
    ],
    [
      'early, count 9 not reached',
      { ...poll, count: 9, failureLimit: 9, consecutiveSuccessfulLimit: 3 },
      ...(['F F F F S S S', 'Successful', 'Successful'] as const),
    ],
    [
      '5 wanted, 3 in a row, count 9 not reached',
      { ...poll, count: 9, failureLimit: 9, consecutiveSuccessfulLimit: 5 },
      ...(['F F F F S S S', 'Running', 'Terminated'] as const),
    ],
    ['both 4, 3 failed, 3 in a row', both, 'F F F S S S', 'Running', 'Terminated'],
    ['both 4, 3 failed, 4 in a row', both, 'F F F S S S S', 'Successful', 'Successful'],
    ['both 4, 5 failed before 4 in a row', both, 'F F F F F S S S S', 'Failed', 'Failed'],
    ['count reached, 4 failed, 3 in a row', tenth, 'S S S F F F F S S S', 'Inconclusive', 'Inconclusive'],
    ['count reached, 5 failed, 3 in a row', tenth, 'S S F F F F F S S S', 'Failed', 'Failed'],
    ['count reached, 5 failed, 4 in a row', tenth, 'S F F F F F S S S S', 'Failed', 'Failed'],
    ['8 of 10, 3 failed, 3 in a row', tenth, 'S S F F F S S S', 'Running', 'Terminated'],
    ['8 of 10, 5 failed, 3 in a row', tenth, 'F F F F F S S S', 'Failed', 'Failed'],
    ['8 of 10, 3 failed, 4 in a row', tenth, 'S F F F S S S S', 'Successful', 'Successful'],
    ['ignores measurements after completion', {}, 'S F', 'Successful', 'Successful'],
  ];
  it.each(table)('%s', (_title, metric, letters, phase, terminated) => {
    expect([phaseAfter(metric, letters), phaseAfter(metric, letters, { terminate: true })]).toEqual([
      phase,
      terminated,
    ]);
  });
});

describe('run phase and scheduling', () => {
  const poll = { interval: '1s' };
  const table: [title: string, HookRunSpec, letters: string, HookPhase][] = [
    ['one successful metric and one running', run({}, {}, poll), 'S | F', 'Running'],
    ['the worst phase wins', run({}, {}, {}, {}), 'S | I | F', 'Failed'],
    ['terminated before the first measurement', run({ terminate: true }, { initialDelay: '1h' }), '', 'Terminated'],
    ['one successful metric and one delayed', run({}, {}, { initialDelay: '1h' }), 'S', 'Running'],
    ['a terminated poll within its limits', run({ terminate: true }, poll), 'S F', 'Terminated'],
    ['one shot', run({}, {}), 'S', 'Successful'],
  ];
  it.each(table)('%s', (_title, spec, letters, phase) => {
    expect(statusAfter(spec, letters).phase).toBe(phase);
  });

  const due = (spec: HookRunSpec, status: HookRunStatus, second: number) =>
    planMeasurements(spec, status, START + second * 1000).due.map(({ name }) => name);
  const every = run({}, { interval: '60s' });

  it('a 60 s interval is due after 61 s but not after 50 s', () => {
    const status = statusAfter(every, 'F');
    expect([due(every, status, 50), due(every, status, 61)]).toEqual([[], ['m0']]);
  });

  it('polls a running measurement at resumeAt', () => {
    const running = { phase: 'Running' as const, startedAt: at(0), resumeAt: at(20) };
    const status = {
      ...beginRun(undefined, START),
      metricResults: [{ name: 'm0', phase: 'Running' as const, measurements: [running] }],
    };
    expect([due(every, status, 19), due(every, status, 20)]).toEqual([[], ['m0']]);
  });

  it('never repeats a finished one-shot metric', () => {
    const spec = run({}, {});
    expect(due(spec, statusAfter(spec, 'S'), 9999)).toEqual([]);
  });

  it('rejects no metrics, duplicate names, and zero or two providers', () => {
    const web = { web: { url: 'http://localhost' } };
    const specs = [
      run({}),
      run({}, { name: 'm' }, { name: 'm' }),
      run({}, { provider: {} }),
      run({}, { provider: { ...web, exec: {} } }),
    ];
    expect(specs.map((spec) => validateHookRun(spec, { execHooks: true }).length)).toEqual([1, 1, 1, 1]);
  });
});

describe('differences from the BCS operators', () => {
  const poll = { interval: '1s' };

  it('a one-shot check fails on a failure and retries on an error', () => {
    expect([phaseAfter({}, 'F'), phaseAfter({ count: 1, failureLimit: 0 }, 'F')]).toEqual(['Failed', 'Failed']);
    expect([phaseAfter({}, 'E'), phaseAfter({}, 'E E E E'), phaseAfter({}, 'E E E E E')]).toEqual([
      'Running',
      'Running',
      'Error',
    ]);
    expect([phaseAfter({}, 'E S'), phaseAfter({}, 'E F')]).toEqual(['Successful', 'Failed']);
  });

  it('failureLimit 0 fails a counted metric but not a poll', () => {
    expect([
      phaseAfter({ ...poll, count: 3, failureLimit: 0 }, 'F'),
      phaseAfter({ ...poll, failureLimit: 0 }, 'F F F'),
    ]).toEqual(['Failed', 'Running']);
  });

  it.each(['F', 'E E E E E', 'I'])('Ordered ends when its first metric ends with %s', (letters) => {
    const { phase, metricResults } = statusAfter(run({ policy: 'Ordered' }, {}, {}, {}), letters);
    expect(phase).not.toBe('Running');
    expect(metricResults?.slice(1).map((result) => result.phase)).toEqual(['Skipped', 'Skipped']);
  });

  it('Ordered starts only the next metric after a success', () => {
    const spec = run({ policy: 'Ordered' }, {}, {}, {});
    const status = statusAfter(spec, 'S');
    expect([status.phase, planMeasurements(spec, status, START).due.map(({ name }) => name)]).toEqual([
      'Running',
      ['m1'],
    ]);
  });

  it.each(['', 'S', 'F'])('terminate after %j ends as Terminated', (letters) => {
    const { phase, finishedAt } = statusAfter(run({ terminate: true }, poll), letters);
    expect([phase, finishedAt]).toEqual(['Terminated', at(0)]);
  });

  it('treats HostIP as an ordinary argument', () => {
    const spec = run({ args: [{ name: 'HostIP', value: '10.0.0.9' }] }, {});
    expect([validateHookRun(spec), statusAfter(spec, 'S').phase]).toEqual([[], 'Successful']);
  });

  it('an unbounded poll ends exactly at its deadline', () => {
    const spec = run({ activeDeadlineSeconds: 3600 }, poll);
    expect([
      statusAfter(spec, 'F F', START + 3_599_999).phase,
      statusAfter(spec, 'F F', START + 3_600_000).phase,
    ]).toEqual(['Running', 'Error']);
  });

  it('accepts the web, prometheus and kubernetes providers', () => {
    const providers: Metric['provider'][] = [
      { web: { url: 'http://localhost' } },
      { prometheus: { address: 'http://localhost:9090', query: 'up' } },
      { kubernetes: { function: 'get', fields: [{ path: 'metadata.annotations.a', value: '1' }] } },
    ];
    const args = [
      { name: 'PodName', value: 'lobby-1' },
      { name: 'PodNamespace', value: 'default' },
    ];
    expect(providers.map((provider) => validateHookRun(run({ args }, { provider })))).toEqual([[], [], []]);
  });
});
