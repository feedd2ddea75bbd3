/** Measures the operator's response to one change, using the audit log, Temporal histories and CPU time. */
import type { Operator } from '../devstack/operator.ts';
import { readFirstEditTime, readPodWriteSpan } from './audit-span.ts';
import { type CpuTime, cpuTimePerUnit, readCpuTime } from './cpu-time.ts';
import { costBetween, type HistoryCost } from './history.ts';

export interface Change {
  /** Name prefix of the affected workloads and their pods. */
  prefix: string;
  /** Number of affected pods. */
  pods: number;
  apply: () => Promise<void>;
  untilSettled: () => Promise<void>;
  /** Returns the cumulative history cost. */
  cost: () => Promise<HistoryCost>;
}

interface ChangeTiming {
  /** From the first write to a pod to the last one. */
  spanMs: number;
  /** From the change being accepted by the API server to the first write to a pod. */
  firstWriteMs: number;
  /** From the change being accepted until the workloads were observed Ready. */
  readyMs: number;
  /** Number of pod writes by the operator. */
  writes: number;
  history: HistoryCost;
  /** CPU milliseconds per pod, by process. */
  processor: CpuTime;
}

async function timeChange(operator: Operator, change: Change): Promise<ChangeTiming> {
  const { auditLogPath } = operator.stack;
  const [costBefore, cpuBefore] = [await change.cost(), await readCpuTime(operator)];
  const startedAt = Date.now();
  await change.apply();
  await change.untilSettled();
  const readyAt = Date.now();
  const processor = cpuTimePerUnit(cpuBefore, await readCpuTime(operator), change.pods);
  const editedAt = await readFirstEditTime(auditLogPath, change.prefix, startedAt);
  const { firstMs, lastMs, writes } = await readPodWriteSpan(auditLogPath, change.prefix, editedAt);
  return {
    spanMs: lastMs - firstMs,
    firstWriteMs: firstMs - editedAt,
    readyMs: readyAt - editedAt,
    writes,
    processor,
    history: costBetween(costBefore, await change.cost()),
  };
}

export interface Speed {
  what: string;
  pods: number;
  /** Target for `ratio`, the operator's throughput divided by the baseline's. */
  aim: number;
  /** Baseline throughput in pods per second, from the first write to the last. */
  bare: number;
  operator: number;
  ratio: number;
  /** Throughput of the paced baseline. Absent for deletes. */
  paced?: number;
  /** This and the following fields are documented in `ChangeTiming`. */
  firstWriteMs: number;
  readyMs: number;
  writes: number;
  history: HistoryCost;
  processor: CpuTime;
}

export interface Comparison {
  what: string;
  pods: number;
  aim: number;
  bareMs: number;
  pacedMs?: number;
}

/** Logs each result immediately, because a full run takes a long time. */
export async function measureSpeed(
  operator: Operator,
  comparison: Comparison,
  change: Change,
  log: (line: string) => void,
): Promise<Speed> {
  log(`operator: ${comparison.what}`);
  const speed = computeSpeed(comparison, await timeChange(operator, change));
  log(`${speed.operator.toFixed(1)} pods per second, ${speed.ratio.toFixed(2)} of the baseline`);
  return speed;
}

function computeSpeed({ what, pods, aim, bareMs, pacedMs }: Comparison, { spanMs, ...rest }: ChangeTiming): Speed {
  const [bare, operator] = [(pods / bareMs) * 1000, (pods / spanMs) * 1000];
  const paced = pacedMs === undefined ? {} : { paced: (pods / pacedMs) * 1000 };
  return { what, pods, aim, bare, operator, ratio: operator / bare, ...paced, ...rest };
}
