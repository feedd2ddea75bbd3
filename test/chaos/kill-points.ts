/**
 * Runs scenarios on many workloads at once, each with a different kill point, and asserts which points were reached.
 */
import { createHash } from 'node:crypto';
import { expect } from 'vitest';
import { belongsTo, type ChaosContext } from './fixture.ts';
import { KillBarrier, type KillPoint } from './kill-barrier.ts';
import type { WorkloadVariant } from './manifests.ts';
import type { ChaosWorkload } from './workload.ts';

/** Bounds on the number of writes in a scenario. The number of status writes depends on timing. */
export interface WriteBounds {
  /** Every run commits at least this many writes. */
  minWrites: number;
  /** A run usually commits fewer writes than this. If one does not, the sweep goes on. */
  writeLimit: number;
}

/** An action on a workload variant. */
export interface KillScenario extends WriteBounds {
  what: string;
  variant: WorkloadVariant;
  /** Changes the workload and waits for the result. */
  act: (workload: ChaosWorkload) => Promise<unknown>;
  /** The minimum number of pods that the action disrupts. */
  minDisruptions: number;
}

/** A scenario in which the controller is killed after the n-th write. */
export interface KillCase extends KillScenario {
  n: number;
}

export const buildKillCases = (scenario: KillScenario, numbers: readonly number[]): KillCase[] =>
  numbers.map((n) => ({ ...scenario, n }));

/** Returns a case for every write of every scenario. The last case of each lies past its final write. */
export const buildAllKillCases = (scenarios: readonly KillScenario[]): KillCase[] =>
  scenarios.flatMap((scenario) =>
    buildKillCases(
      scenario,
      Array.from({ length: scenario.writeLimit }, (_, index) => index + 1),
    ),
  );

/** Every kill makes the controller replay all workloads of the batch, so a larger one would mostly wait for replays. */
const BATCH_SIZE = 18;
const FURTHER_KILL_POINTS = 6;

export function inBatches(cases: readonly KillCase[]): { title: string; cases: readonly KillCase[] }[] {
  const starts = Array.from({ length: Math.ceil(cases.length / BATCH_SIZE) }, (_, index) => index * BATCH_SIZE);
  return starts.map((start) => {
    const batch = cases.slice(start, start + BATCH_SIZE);
    return { title: formatKillPoints(batch), cases: batch };
  });
}

/** Runs the cases concurrently and checks the invariants. Every kill point up to `minWrites` must be reached. */
export async function runKillCases(chaos: ChaosContext, cases: readonly KillCase[]): Promise<void> {
  const startedAt = performance.now();
  const workloads = await Promise.all(cases.map(({ variant }) => chaos.fixture.startWorkload(variant, 'set')));
  chaos.operator.proxy.reset();
  const points = workloads.map((workload, index): KillPoint => ({ workload, n: cases[index]!.n }));
  const barrier = new KillBarrier(chaos.operator, points);
  await Promise.all(workloads.map((workload, index) => cases[index]!.act(workload)));
  const checked = await chaos.fixture.assertInvariants();
  const indexes = new Set(barrier.hit.map(({ point }) => points.indexOf(point)));
  const hit = cases.filter((_, index) => indexes.has(index));
  const seconds = Math.round((performance.now() - startedAt) / 1000);
  console.log(
    `${seconds} s, ${barrier.kills} kills, killed after ${formatKillPoints(hit)}; checked ${JSON.stringify(checked)}`,
  );
  console.log(`writes per workload: ${workloads.map((workload) => countCommits(chaos, workload)).join(' ')}`);
  expect(checked.disruptions).toBeGreaterThanOrEqual(
    cases.reduce((sum, { minDisruptions }) => sum + minDisruptions, 0),
  );
  expect(
    formatKillPoints(cases.filter((each) => each.n <= each.minWrites && !hit.includes(each))),
    'kill points not reached',
  ).toBe('');
  await Promise.all(workloads.map((workload) => workload.delete()));
  // A slow machine makes more status writes.
  for (const last of hit.filter(({ n, writeLimit }) => n === writeLimit)) {
    const further = buildAllKillCases([{ ...last, writeLimit: last.n + FURTHER_KILL_POINTS }]).slice(last.n);
    await runKillCases(chaos, further);
  }
}

const countCommits = ({ operator: { proxy } }: ChaosContext, workload: ChaosWorkload): number =>
  proxy.writes.filter((write) => belongsTo(write, workload) && write.commit !== undefined).length;

/** Lists the sorted write numbers of each scenario. */
function formatKillPoints(cases: readonly KillCase[]): string {
  const numbers = Map.groupBy(cases, ({ what }) => what);
  const parts = [...numbers].map(([what, group]) => `${what} ${group.map(({ n }) => n).sort((a, b) => a - b)}`);
  return parts.join('; ');
}

/** Splits 1..`last` into `count` equal ranges and picks one number from each, determined by the seed. */
export function sampleEvenly(seed: string, last: number, count: number): number[] {
  const startOf = (part: number) => Math.floor((part * last) / count);
  return Array.from({ length: count }, (_, part) => {
    const fraction = createHash('sha256').update(`${seed}/${part}`).digest().readUInt32BE(0) / 2 ** 32;
    return 1 + startOf(part) + Math.floor(fraction * (startOf(part + 1) - startOf(part)));
  });
}
