/** The `large` and `many` parts: how time, CPU time and memory grow with the number of pods and of workloads. */

import { setTimeout as delay } from 'node:timers/promises';
import { workloadId } from '../../workflows/ids.ts';
import { runConcurrently } from '../concurrency.ts';
import { type Contender, isHoldfast, type RunOptions, type Testbed, withContender } from '../contenders.ts';
import { readMemoryMb } from '../cpu-time.ts';
import { waitUntilQuiet } from '../quiet.ts';
import { listTurns } from '../rounds.ts';
import { type Group, type Timing, timeCreate, timeRoll, warmUp, workloadName } from '../timing.ts';
import { NAMESPACE } from '../workloads.ts';

type Size = Pick<Group, 'workloads' | 'podsEach'>;

export interface GrowthOptions {
  contenders: readonly Contender[];
  /** What grows from one size to the next. */
  unit: 'pod' | 'workload';
  sizes: readonly Size[];
  /** If set, also counts the history events that the workloads of the first size add while idle for this long. */
  idleSeconds?: number;
}

export interface GrowthResult extends Size, Pick<GrowthOptions, 'unit'> {
  contender: Contender;
  create: Timing;
  roll: Timing;
  /** Of the controller: before the first workload, and its peak. */
  memoryMb: { empty: number; peak: number };
  idle?: { seconds: number; events: number };
}

/** The last timers of a rollout can fire in a quiet cluster. */
const IDLE_DELAY_MS = 15_000;

/**
 * Each size gets a new cluster, so that its peak memory is its own, and the smallest size as a warm-up. Otherwise the
 * fixed cost of JIT compilation would weigh most on the smallest size, and hide growth.
 */
export async function measureGrowth(options: GrowthOptions, run: RunOptions): Promise<GrowthResult[]> {
  const { contenders, unit, sizes } = options;
  const podsOf = ({ workloads, podsEach }: Size): number => workloads * podsEach;
  const smallest = sizes.reduce((least, size) => (podsOf(size) < podsOf(least) ? size : least));
  const results: GrowthResult[] = [];
  for (const { round, contender } of listTurns({ contenders, rounds: sizes.length })) {
    const size = sizes[round - 1]!;
    const idleSeconds = round === 1 && isHoldfast(contender) ? options.idleSeconds : undefined;
    const log = (line: string): void => run.log(`${contender}: ${line}`);
    const measured = await withContender(contender, podsOf(size), { ...run, log }, (testbed) =>
      measureSize(testbed, size, smallest, idleSeconds),
    );
    results.push({ contender, unit, ...size, ...measured });
  }
  return results;
}

async function measureSize(
  testbed: Testbed,
  size: Size,
  warmUpSize: Size,
  idleSeconds: number | undefined,
): Promise<Pick<GrowthResult, 'create' | 'roll' | 'memoryMb' | 'idle'>> {
  const { controllers, log } = testbed;
  const group = { prefix: 'growth', ...size };
  await waitUntilQuiet(testbed);
  const empty = await readMemoryMb(controllers, 'VmRSS');
  await warmUp(testbed, warmUpSize);
  const create = await timeCreate(testbed, group);
  const roll = await timeRoll(testbed, group, 2);
  const memoryMb = { empty, peak: await readMemoryMb(controllers, 'VmHWM') };
  log(`memory ${empty.toFixed(0)} MB when empty, ${memoryMb.peak.toFixed(0)} MB at its peak`);
  if (idleSeconds === undefined) return { create, roll, memoryMb };
  const events = await countIdleEvents(testbed, group, idleSeconds);
  log(`${events} history events in ${idleSeconds} idle seconds`);
  return { create, roll, memoryMb, idle: { seconds: idleSeconds, events } };
}

async function countIdleEvents(testbed: Testbed, group: Group, seconds: number): Promise<number> {
  await delay(IDLE_DELAY_MS);
  const before = await countEvents(testbed, group);
  await delay(seconds * 1000);
  return (await countEvents(testbed, group)) - before;
}

/** The total history length of the current workflow runs. */
async function countEvents({ kind, operator }: Testbed, group: Group): Promise<number> {
  let events = 0;
  await runConcurrently(group.workloads, async (index) => {
    const id = workloadId({ kind, namespace: NAMESPACE, name: workloadName(group, index) });
    const { historyLength } = await operator.temporal.workflow.getHandle(id).describe();
    events += historyLength;
  });
  return events;
}
