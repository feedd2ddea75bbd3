/** Seeded property tests over random metrics, runs and measurement orders. */
import { describe, expect, it } from 'vitest';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { HookRunSpec, HookRunStatus, MetricResult } from '../../crds/hook-run.ts';
import type { Metric } from '../../crds/metric.ts';
import { Random } from '../../test/model/random.ts';
import { findMetricResult } from './find-result.ts';
import { applyMeasurement, type FinishedMeasurement } from './metric-result.ts';
import { isTerminal } from './phases.ts';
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
const PHASES = ['Successful', 'Failed', 'Error', 'Inconclusive'] as const;
type MeasurementPhase = (typeof PHASES)[number];
const ROUNDS = 3_000;

const measured = (phase: MeasurementPhase, second = 0): FinishedMeasurement => {
  const at = new Date(START + second * 1000).toISOString();
  return { phase, startedAt: at, finishedAt: at };
};

function randomMetric(random: Random, name = 'm'): Metric {
  const some = (limit: number) => (random.chance(0.5) ? random.below(limit) : undefined);
  const count = some(6);
  return {
    ...{ name, provider: {}, interval: random.chance(0.8) || (count ?? 0) > 1 ? '1s' : undefined, count },
    ...{ failureLimit: some(4), inconclusiveLimit: some(3), consecutiveErrorLimit: some(4), successfulLimit: some(5) },
    ...{ consecutiveSuccessfulLimit: random.chance(0.4) ? 1 + random.below(3) : undefined },
  };
}

const randomPhases = (random: Random, maxLength: number): MeasurementPhase[] =>
  Array.from({ length: random.below(maxLength) }, () => random.pick(PHASES) as MeasurementPhase);

/** The results after each measurement. */
function simulateMetric(metric: Metric, phases: readonly MeasurementPhase[]): MetricResult[] {
  const results: MetricResult[] = [];
  for (const phase of phases) results.push(applyMeasurement(metric, results.at(-1), measured(phase)));
  return results;
}

describe.each([1, 2, 3])('every metric (seed %i)', (seed) => {
  it('never changes a terminal result', () => {
    const random = new Random(seed);
    let terminalCount = 0;
    for (let round = 0; round < ROUNDS; round += 1) {
      const results = simulateMetric(randomMetric(random), randomPhases(random, 20));
      const first = results.find(({ phase }) => isTerminal(phase));
      if (first === undefined) continue;
      terminalCount += 1;
      expect(results.at(-1)).toEqual(first);
    }
    expect(terminalCount).toBeGreaterThan(ROUNDS / 2);
  });

  it('counts all measurements and keeps the last ten', () => {
    const random = new Random(seed);
    for (let round = 0; round < ROUNDS; round += 1) {
      const phases = randomPhases(random, 20);
      for (const [index, result] of simulateMetric(
        { ...randomMetric(random), count: 0, interval: '1s' },
        phases,
      ).entries()) {
        if (isTerminal(result.phase)) break;
        const taken = phases.slice(0, index + 1);
        const number = (phase: MeasurementPhase) => taken.filter((each) => each === phase).length;
        expect(result).toMatchObject({
          ...{ successful: number('Successful'), failed: number('Failed'), error: number('Error') },
          ...{ inconclusive: number('Inconclusive'), count: taken.length - number('Error') },
        });
        expect(result.measurements?.map(({ phase }) => phase)).toEqual(taken.slice(-10));
      }
    }
  });

  it('never gets a worse phase from a success, unless it exhausts count', () => {
    const worstFirst: HookPhase[] = ['Failed', 'Error', 'Inconclusive', 'Running', 'Successful'];
    const random = new Random(seed);
    for (let round = 0; round < ROUNDS; round += 1) {
      const metric = randomMetric(random);
      const phases = randomPhases(random, 12);
      const before = simulateMetric(metric, phases).at(-1);
      const after = simulateMetric(metric, [...phases, 'Successful']).at(-1) as MetricResult;
      if (before?.phase === 'Running' && after.phase === 'Inconclusive') {
        expect([after.count, after.message]).toEqual([metric.count, expect.stringContaining('too few')]);
      } else {
        expect(worstFirst.indexOf(after.phase)).toBeGreaterThanOrEqual(worstFirst.indexOf(before?.phase ?? 'Running'));
      }
    }
  });

  it('stays successful if any measurement is replaced by a success', () => {
    const random = new Random(seed);
    for (let round = 0; round < ROUNDS; round += 1) {
      const metric = randomMetric(random);
      const phases = randomPhases(random, 12);
      if (phases.length === 0) continue;
      const better = phases.with(random.below(phases.length), 'Successful');
      const [worse, good] = [simulateMetric(metric, phases), simulateMetric(metric, better)];
      // Errors are not counted, so replacing one may exhaust count earlier.
      if (metric.count !== undefined && metric.count > 0 && phases.includes('Error')) continue;
      const end = worse.findIndex(({ phase }) => isTerminal(phase));
      if (end < 0 || worse[end]?.phase !== 'Successful') continue;
      expect(good[end]?.phase).toBe('Successful');
    }
  });
});

function randomRun(random: Random): HookRunSpec {
  const metrics = Array.from({ length: 1 + random.below(4) }, (_, index) => randomMetric(random, `m${index}`));
  return { metrics, policy: random.chance(0.3) ? 'Ordered' : 'Parallel' };
}

/** Measures the due metrics once per second, until the run ends or 15 rounds have passed. */
function simulateRun(
  spec: HookRunSpec,
  random: Random,
  between: (status: HookRunStatus) => HookRunStatus = (status) => status,
  order: (due: Metric[]) => Metric[] = (due) => due,
): HookRunStatus {
  let status = beginRun(undefined, START);
  for (let second = 0; second < 15 && !isTerminal(status.phase); second += 1) {
    const { due } = planMeasurements(spec, status, START + second * 1000);
    const taken = new Map(due.map((metric) => [metric, measured(random.pick(PHASES) as MeasurementPhase, second)]));
    for (const metric of order(due)) status = addMeasurement(status, metric, taken.get(metric) as FinishedMeasurement);
    status = between(settleRun(spec, status, START + second * 1000));
  }
  return status;
}

/** Sorts metric results by name for comparison. */
const sorted = (status: HookRunStatus) => ({
  ...status,
  metricResults: status.metricResults?.toSorted((a, b) => a.name.localeCompare(b.name)),
});

describe.each([4, 5, 6])('every run (seed %i)', (seed) => {
  const each = (check: (spec: HookRunSpec, runSeed: number) => void) => {
    const random = new Random(seed);
    for (let round = 0; round < 1_000; round += 1) check(randomRun(random), random.below(1e9));
  };

  it('has the same result for any completion order within a round', () => {
    each((spec, runSeed) => {
      const shuffling = new Random(runSeed + 1);
      const shuffled = (due: Metric[]) => due.toSorted(() => shuffling.next() - 0.5);
      const straight = simulateRun(spec, new Random(runSeed));
      expect(sorted(simulateRun(spec, new Random(runSeed), undefined, shuffled))).toEqual(sorted(straight));
    });
  });

  it('has the same result when resumed from a heartbeat at any point', () => {
    each((spec, runSeed) => {
      const crashes = new Random(runSeed + 1);
      const resumed = (status: HookRunStatus) =>
        crashes.chance(0.5) && !isTerminal(status.phase)
          ? mergeHeartbeatStatus(
              beginRun(undefined, START + 99_000),
              JSON.parse(JSON.stringify(toHeartbeatStatus(status))) as HookRunStatus,
            )
          : status;
      const phasesOf = ({ phase, message, metricResults = [] }: HookRunStatus) => [
        phase,
        message,
        metricResults.map(({ measurements: _, ...counters }) => counters),
      ];
      expect(phasesOf(simulateRun(spec, new Random(runSeed), resumed))).toEqual(
        phasesOf(simulateRun(spec, new Random(runSeed))),
      );
    });
  });

  it('never changes a terminal phase, and succeeds only if all metrics do', () => {
    each((spec, runSeed) => {
      const status = simulateRun(spec, new Random(runSeed));
      const phases = spec.metrics.map(({ name }) => findMetricResult(status, name)?.phase);
      expect(status.phase === 'Successful').toBe(phases.every((phase) => phase === 'Successful'));
      if (!isTerminal(status.phase)) return;
      expect(phases.every(isTerminal)).toBe(true);
      expect(settleRun({ ...spec, terminate: true }, status, START + 1e9)).toEqual(status);
      expect(isNewerRunStatus({ ...status, phase: 'Successful' }, status)).toBe(false);
    });
  });

  it('ends immediately on terminate, and is successful only if it already was', () => {
    each((spec, runSeed) => {
      const status = simulateRun(spec, new Random(runSeed));
      const ended = settleRun({ ...spec, terminate: true }, status, START + 20_000);
      expect(isTerminal(ended.phase)).toBe(true);
      expect(ended.phase === 'Successful').toBe(status.phase === 'Successful');
    });
  });
});
