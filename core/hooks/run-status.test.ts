import { describe, expect, it } from 'vitest';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { HookRunSpec, HookRunStatus } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { findMetricResult } from './find-result.ts';
import type { FinishedMeasurement } from './metric-result.ts';
import { runPhase } from './phases.ts';
import {
  addMeasurement,
  beginRun,
  isNewerRunStatus,
  mergeHeartbeatStatus,
  settleRun,
  toHeartbeatStatus,
} from './run-status.ts';
import { planMeasurements } from './schedule.ts';

const START = Date.parse('2026-01-01T00:00:00Z');
const LETTERS = { S: 'Successful', F: 'Failed', E: 'Error', I: 'Inconclusive' } as const;
type Letter = keyof typeof LETTERS;

function metricOf(fields: Partial<Metric> = {}): Metric {
  return { name: 'm', provider: { web: { url: 'http://localhost' } }, ...fields };
}

function measured(letter: Letter, atMs = START): FinishedMeasurement {
  const at = new Date(atMs).toISOString();
  return { phase: LETTERS[letter], startedAt: at, finishedAt: at };
}

describe('the phase of a run', () => {
  const table: [phases: (HookPhase | undefined)[], want: HookPhase][] = [
    [['Successful', 'Failed'], 'Failed'],
    [['Running', 'Failed'], 'Running'],
    [[undefined, undefined], 'Running'],
    [['Successful', 'Successful'], 'Successful'],
    [['Inconclusive', 'Error', 'Successful'], 'Error'],
    [['Error', 'Failed'], 'Failed'],
    [['Inconclusive', 'Terminated'], 'Inconclusive'],
    [['Successful', 'Terminated'], 'Terminated'],
    [['Skipped', 'Skipped'], 'Terminated'],
  ];
  it.each(table)('%j is %s', (phases, want) => {
    expect(runPhase(phases)).toBe(want);
  });
});

const spec = (fields: Partial<HookRunSpec> = {}, ...metrics: Partial<Metric>[]): HookRunSpec => ({
  metrics: metrics.map((metric, index) => metricOf({ name: `m${index}`, ...metric })),
  ...fields,
});
/** Returns the status after applying these measurements and calling settleRun. */
const runWith = (run: HookRunSpec, measurements: [name: string, letter: Letter][], nowMs = START): HookRunStatus => {
  let status = beginRun(undefined, START);
  for (const [name, letter] of measurements) {
    const metric = run.metrics.find((candidate) => candidate.name === name) as Metric;
    status = addMeasurement(status, metric, measured(letter, nowMs));
  }
  return settleRun(run, status, nowMs);
};
const phases = (status: HookRunStatus) => [
  status.phase,
  ...(status.metricResults ?? []).map(({ name, phase }) => `${name} ${phase}`),
];

describe('run completion', () => {
  it('Ordered, the first fails: the rest are Skipped and the run ends', () => {
    const status = runWith(spec({ policy: 'Ordered' }, {}, {}), [['m0', 'F']]);
    expect(phases(status)).toEqual(['Failed', 'm0 Failed', 'm1 Skipped']);
    expect(status.message).toBe('metric m0 failed');
    expect(status.finishedAt).toBe('2026-01-01T00:00:00.000Z');
  });

  it('terminate before anything was measured is Terminated, its metrics Skipped', () => {
    const status = runWith(spec({ terminate: true }, {}, {}), []);
    expect(phases(status)).toEqual(['Terminated', 'm0 Skipped', 'm1 Skipped']);
  });

  it('terminate stops running metrics and keeps finished results', () => {
    const run = spec({ terminate: true }, {}, { interval: '1s' }, {});
    expect(
      phases(
        runWith(run, [
          ['m0', 'S'],
          ['m1', 'F'],
        ]),
      ),
    ).toEqual(['Terminated', 'm0 Successful', 'm1 Terminated', 'm2 Skipped']);
  });

  it('terminate does not undo a success', () => {
    expect(phases(runWith(spec({ terminate: true }, {}), [['m0', 'S']]))).toEqual(['Successful', 'm0 Successful']);
  });
});

describe('a run of parallel metrics', () => {
  it('a failed metric stops the others', () => {
    const run = spec({}, {}, { interval: '1s' }, { initialDelay: '1h' });
    expect(
      phases(
        runWith(run, [
          ['m1', 'S'],
          ['m0', 'F'],
        ]),
      ),
    ).toEqual(['Failed', 'm1 Terminated', 'm0 Failed', 'm2 Skipped']);
  });

  it('the order of parallel metrics in one round does not matter', () => {
    const run = spec({}, {}, {}, {});
    const orders: [string, Letter][][] = [
      [
        ['m0', 'S'],
        ['m1', 'F'],
        ['m2', 'E'],
      ],
      [
        ['m2', 'E'],
        ['m1', 'F'],
        ['m0', 'S'],
      ],
      [
        ['m1', 'F'],
        ['m2', 'E'],
        ['m0', 'S'],
      ],
    ];
    const outcomes = orders
      .map((order) => runWith(run, order))
      .map((status) => {
        return [status.phase, status.message, ...run.metrics.map(({ name }) => findMetricResult(status, name)?.phase)];
      });
    expect(outcomes).toEqual(Array(3).fill(['Failed', 'metric m1 failed', 'Successful', 'Failed', 'Terminated']));
  });

  it('ends with Error after activeDeadlineSeconds', () => {
    const run = spec({ activeDeadlineSeconds: 60 }, { interval: '1s' }, { initialDelay: '1h' });
    expect(runWith(run, [['m0', 'F']], START + 59_000).phase).toBe('Running');
    const status = runWith(run, [['m0', 'F']], START + 60_000);
    expect(phases(status)).toEqual(['Error', 'm0 Error', 'm1 Error']);
    expect(status.message).toBe('metric m0 not finished within activeDeadlineSeconds 60');
  });
});

describe('resuming a run', () => {
  it('drops only the measurement that a crash interrupted', () => {
    const interrupted = { phase: 'Running' as const, startedAt: '2026-01-01T00:00:01Z' };
    const status = beginRun(
      {
        phase: 'Running',
        startedAt: '2026-01-01T00:00:00Z',
        metricResults: [{ name: 'm0', phase: 'Running', count: 1, measurements: [measured('S'), interrupted] }],
      },
      START + 5000,
    );
    expect(findMetricResult(status, 'm0')?.measurements).toEqual([measured('S')]);
    expect(status.startedAt).toBe('2026-01-01T00:00:00Z');
  });

  it('prefers a terminal status, then the one with more measurements', () => {
    const run = spec({}, { interval: '1s' });
    const [one, two] = [
      runWith(run, [['m0', 'F']]),
      runWith(run, [
        ['m0', 'F'],
        ['m0', 'E'],
      ]),
    ];
    const done: HookRunStatus = { phase: 'Failed' };
    expect([isNewerRunStatus(two, one), isNewerRunStatus(one, two), isNewerRunStatus(one, one)]).toEqual([
      true,
      false,
      false,
    ]);
    expect([isNewerRunStatus(done, two), isNewerRunStatus(two, done), isNewerRunStatus(done, done)]).toEqual([
      true,
      false,
      false,
    ]);
    expect(isNewerRunStatus(one, undefined)).toBe(true);
  });
});

describe('resuming from heartbeat details', () => {
  const run = spec({}, { interval: '1s' });
  const statusAfter = (letters: string) => {
    let status = beginRun(undefined, START);
    for (const [index, letter] of letters.split(' ').entries()) {
      status = addMeasurement(status, run.metrics[0] as Metric, measured(letter as Letter, START + index * 1000));
    }
    return settleRun(run, status, START);
  };
  const phasesOf = (status: HookRunStatus) =>
    findMetricResult(status, 'm0')
      ?.measurements?.map(({ phase }) => phase[0])
      .join('');

  it('combines newer heartbeat counters with stored measurements', () => {
    const merged = mergeHeartbeatStatus(statusAfter('F E F'), toHeartbeatStatus(statusAfter('F E F E F S')));
    expect([findMetricResult(merged, 'm0')?.count, phasesOf(merged)]).toEqual([4, 'FEFS']);
  });

  it('deduplicates overlapping measurements', () => {
    expect(phasesOf(mergeHeartbeatStatus(statusAfter('F E F'), statusAfter('F E F S')))).toBe('FEFS');
  });

  it('keeps the last ten measurements', () => {
    expect(
      phasesOf(
        mergeHeartbeatStatus(
          statusAfter(Array(10).fill('E').join(' ')),
          toHeartbeatStatus(statusAfter('E E E E E E E E E E F')),
        ),
      ),
    ).toBe('EEEEEEEEEF');
  });

  it('keeps the stored status if the heartbeat is stale or missing', () => {
    const stored = statusAfter('F E F S');
    expect([
      mergeHeartbeatStatus(stored, toHeartbeatStatus(statusAfter('F'))),
      mergeHeartbeatStatus(stored, undefined),
    ]).toEqual([stored, stored]);
  });
});

it('keeps the largest possible status within the object size limit', () => {
  const metrics = Array.from({ length: 64 }, () => ({ interval: '1s', failureLimit: 99 }));
  const run = spec({}, ...metrics);
  const measurement = { ...measured('F'), value: '大'.repeat(1024), message: '厅'.repeat(512) };
  let status = beginRun(undefined, START);
  for (let round = 0; round < 12; round += 1) {
    for (const metric of run.metrics) status = addMeasurement(status, metric, measurement);
  }
  expect(Buffer.byteLength(JSON.stringify(status))).toBeLessThan(1_000_000);
});

describe('planMeasurements', () => {
  const at = (seconds: number) => START + seconds * 1000;
  const plan = (run: HookRunSpec, measurements: [name: string, letter: Letter, second: number][], second: number) => {
    let status = beginRun(undefined, START);
    for (const [name, letter, finishedAt] of measurements) {
      const metric = run.metrics.find((candidate) => candidate.name === name) as Metric;
      status = addMeasurement(status, metric, measured(letter, at(finishedAt)));
    }
    const { due, nextAtMs } = planMeasurements(run, status, at(second));
    return [due.map(({ name }) => name).join(), nextAtMs === undefined ? undefined : (nextAtMs - START) / 1000];
  };
  const table: [string, HookRunSpec, [string, Letter, number][], number, [string, number | undefined]][] = [
    ['interval 30 s, finished at 1 s', spec({}, { interval: '30s' }), [['m0', 'F', 1]], 2, ['', 31]],
    ['interval 30 s, now due', spec({}, { interval: '30s' }), [['m0', 'F', 1]], 31, ['m0', undefined]],
    ['an error without interval', spec({}, {}), [['m0', 'E', 1]], 2, ['', 11]],
    ['an error with interval', spec({}, { interval: '30s' }), [['m0', 'E', 1]], 2, ['', 31]],
    ['initialDelay 1 s', spec({}, { initialDelay: '1s' }), [], 0, ['', 1]],
    ['Parallel: all due metrics', spec({}, {}, {}), [], 0, ['m0,m1', undefined]],
    ['Ordered: one after the other', spec({ policy: 'Ordered' }, {}, {}), [], 0, ['m0', undefined]],
    ['Ordered: the next once one ended', spec({ policy: 'Ordered' }, {}, {}), [['m0', 'S', 1]], 1, ['m1', undefined]],
    ['nothing left', spec({}, {}), [['m0', 'S', 1]], 2, ['', undefined]],
    [
      'the earliest of several',
      spec({}, { interval: '9s' }, { interval: '5s' }),
      [
        ['m0', 'F', 1],
        ['m1', 'F', 2],
      ],
      3,
      ['', 7],
    ],
  ];
  it.each(table)('%s', (_title, run, measurements, second, want) => {
    expect(plan(run, measurements, second)).toEqual(want);
  });
});

describe('the message of a run starts with the missed condition', () => {
  const at = new Date(0).toISOString();
  const measurement = { phase: 'Failed', message: 'players is 12, must be 0', startedAt: at, finishedAt: at } as const;

  it.each([
    [{ count: 3, failureLimit: 1 }, 0, '2 failed measurements'],
    [{ count: 2, successfulLimit: 1 }, 0, 'measured 2 times with 0 successes, too few'],
    [{ successfulLimit: 1 }, 0, 'measured 2 times so far'],
    [{ successfulLimit: 1 }, 60_000, 'not finished within activeDeadlineSeconds 60'],
  ])('%j after %i ms', (limits, nowMs, rest) => {
    const players = { name: 'players', interval: '1s', provider: { web: { url: 'http://game/' } }, ...limits };
    const twice = addMeasurement(addMeasurement(beginRun(undefined, 0), players, measurement), players, measurement);
    const { message } = settleRun({ metrics: [players], activeDeadlineSeconds: 60 }, twice, nowMs);
    expect(message).toBe(`players is 12, must be 0; ${rest}`);
  });
});
