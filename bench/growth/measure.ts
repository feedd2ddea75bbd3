/** The `large` and `herd` parts: how time, CPU time and memory grow with the number of pods and of workloads. */
import { setTimeout as delay } from 'node:timers/promises';
import { workloadId } from '../../workflows/ids.ts';
import { runConcurrently } from '../concurrency.ts';
import { type Contender, type RunOptions, type Testbed, withContender } from '../contenders.ts';
import { readMemoryMb } from '../cpu-time.ts';
import { waitUntilQuiet } from '../quiet.ts';
import { type Group, type Timing, timeCreate, timeRoll, workloadName } from '../timing.ts';
import { NAMESPACE } from '../workloads.ts';

export interface GrowthSize extends Pick<Group, 'workloads' | 'podsEach'> {
  contender: Contender;
  /** What grows from one size to the next. */
  unit: 'pod' | 'workload';
  /** If set, also counts the history events that the workloads add while they are idle for this long. */
  idleSeconds?: number;
}

export interface GrowthResult extends GrowthSize {
  create: Timing;
  roll: Timing;
  /** Of the controller: before the first workload, and its peak. */
  memoryMb: { empty: number; peak: number };
  idleEvents?: number;
}

/** The last timers of a rollout can fire in a quiet cluster. */
const IDLE_DELAY_MS = 15_000;

/** Each size gets a new cluster, so that its peak memory is its own. */
export function measureGrowth(size: GrowthSize, run: RunOptions): Promise<GrowthResult> {
  const { contender, workloads, podsEach, idleSeconds } = size;
  const group = { prefix: 'growth', workloads, podsEach };
  return withContender(contender, workloads * podsEach, run, async (testbed) => {
    const { pid } = testbed.controller;
    await waitUntilQuiet(testbed);
    const empty = await readMemoryMb(pid, 'VmRSS');
    run.log(`${contender}: creating ${workloads} x ${podsEach} pods`);
    const create = await timeCreate(testbed, group);
    run.log(`${contender}: created them in ${create.seconds.toFixed(1)} s; rolling them`);
    const roll = await timeRoll(testbed, group, 2);
    const result = { ...size, create, roll, memoryMb: { empty, peak: await readMemoryMb(pid, 'VmHWM') } };
    if (idleSeconds === undefined || contender === 'native') return result;
    run.log(`${contender}: rolled them in ${roll.seconds.toFixed(1)} s; leaving them idle for ${idleSeconds} s`);
    return { ...result, idleEvents: await countIdleEvents(testbed, group, idleSeconds) };
  });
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
