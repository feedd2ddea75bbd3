/** The `speed` part: the same creates and rolls under the native Deployment controller and under Holdfast. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Log } from '../../devstack/build.ts';
import { type Contender, type RunOptions, type Testbed, withContender } from '../contenders.ts';
import { readMemoryMb } from '../cpu-time.ts';
import { costBetween, type HistoryCost, readHistoryCost } from '../history.ts';
import { median } from '../median.ts';
import { waitUntilQuiet } from '../quiet.ts';
import { deleteGroup, type Group, type Timing, timeCreate, timeRoll, workloadName } from '../timing.ts';

/** `create` and `roll` use one large workload, `many` rolls many small ones, and `edit` rolls one small one repeatedly. */
export const ROWS = ['create', 'roll', 'many', 'edit'] as const;
export type Row = (typeof ROWS)[number];

export interface SpeedOptions {
  contenders: readonly Contender[];
  rows: readonly Row[];
  /** The size of the large workload. */
  pods: number;
  workloads: number;
  /** The size of a small workload. */
  podsEach: number;
  edits: number;
}

export interface EditCost {
  /** One value per edit. */
  firstWriteMs: number[];
  /** Of the rollout with the median number of events. Absent for the native controller. */
  history?: HistoryCost;
}

export interface ContenderResult {
  contender: Contender;
  create?: Timing;
  roll?: Timing;
  many?: Timing;
  edit?: EditCost;
  /** Of the controller process, from its start to the end of the last row. */
  peakMemoryMb: number;
}

export interface SpeedResult extends Pick<SpeedOptions, 'pods' | 'workloads' | 'podsEach'> {
  contenders: ContenderResult[];
}

/** A history is complete once it has not grown for this long. A workflow's last timer can fire in a quiet cluster. */
const HISTORY_STABLE_MS = 2_000;

export async function measureSpeed(options: SpeedOptions, run: RunOptions): Promise<SpeedResult> {
  const { pods, workloads, podsEach } = options;
  const contenders: ContenderResult[] = [];
  for (const contender of options.contenders) {
    const log: Log = (line) => run.log(`${contender}: ${line}`);
    const measure = (testbed: Testbed): Promise<ContenderResult> => measureContender(testbed, options, log);
    contenders.push(await withContender(contender, Math.max(pods, workloads * podsEach), { ...run, log }, measure));
  }
  return { pods, workloads, podsEach, contenders };
}

async function measureContender(testbed: Testbed, options: SpeedOptions, log: Log): Promise<ContenderResult> {
  const { rows, pods, workloads, podsEach, edits } = options;
  const result: Omit<ContenderResult, 'peakMemoryMb'> = { contender: testbed.contender };
  let current: Group | undefined;
  const logTiming = (operation: string, timing: Timing): Timing => {
    const size = `${current?.workloads} x ${current?.podsEach}`;
    log(`${operation} ${size}: ${timing.seconds.toFixed(1)} s, ${timing.podsPerSecond.toFixed(1)} pods/s`);
    return timing;
  };
  const replaceGroup = async (group: Group): Promise<Timing> => {
    await (current ? deleteGroup(testbed, current) : waitUntilQuiet(testbed));
    current = group;
    return logTiming('create', await timeCreate(testbed, group));
  };
  if (rows.includes('edit')) {
    const small = { prefix: 'small', workloads: 1, podsEach };
    await replaceGroup(small);
    result.edit = await measureEdits(testbed, small, edits);
    log(`edit to first pod write: ${result.edit.firstWriteMs.map(Math.round).join(', ')} ms`);
  }
  if (rows.includes('create') || rows.includes('roll')) {
    const large = { prefix: 'large', workloads: 1, podsEach: pods };
    const create = await replaceGroup(large);
    if (rows.includes('create')) result.create = create;
    if (rows.includes('roll')) result.roll = logTiming('roll', await timeRoll(testbed, large, 2));
  }
  // This group is last because it takes longest to delete, and the last group is not deleted.
  if (rows.includes('many')) {
    const many = { prefix: 'many', workloads, podsEach };
    await replaceGroup(many);
    result.many = logTiming('roll', await timeRoll(testbed, many, 2));
  }
  return { ...result, peakMemoryMb: await readMemoryMb(testbed.controller.pid, 'VmHWM') };
}

async function measureEdits(testbed: Testbed, group: Group, edits: number): Promise<EditCost> {
  const firstWriteMs: number[] = [];
  const costs: HistoryCost[] = [];
  let before = await readStableHistory(testbed, group);
  for (let version = 2; version < edits + 2; version++) {
    firstWriteMs.push((await timeRoll(testbed, group, version)).firstWriteMs);
    const after = await readStableHistory(testbed, group);
    if (before && after) costs.push(costBetween(before, after));
    before = after;
  }
  const medianEvents = median(costs.map(({ events }) => events));
  return { firstWriteMs, history: costs.find(({ events }) => events === medianEvents) };
}

async function readStableHistory(testbed: Testbed, group: Group): Promise<HistoryCost | undefined> {
  const { contender, kind, operator } = testbed;
  if (contender === 'native') return undefined;
  const read = (): Promise<HistoryCost> => readHistoryCost(operator, { kind, name: workloadName(group, 0) });
  let cost = await read();
  for (let previous = -1; cost.events !== previous; cost = await read()) {
    previous = cost.events;
    await delay(HISTORY_STABLE_MS);
  }
  return cost;
}
