/** Formats rounds as a table with one column per contender. Each cell is the median and the range of the rounds. */

import { formatTable } from '../../apps/cli/table.ts';
import { countConflicts, countContenderConflicts, countContenderWrites, countWrites } from './audit-writes.ts';
import type { Contender } from './contenders.ts';
import { type CpuSplit, splitCpuTime } from './cpu-time.ts';
import type { Turn, TurnResult } from './rounds.ts';
import { describeRounds, formatSpread } from './statistics.ts';
import type { Timing } from './timing.ts';

export interface Line<T> {
  label: string;
  /** Undefined if the turn has no such figure. A line without any figure is omitted. */
  value: (turn: T) => number | undefined;
  digits?: number;
  /** Adds a line that divides by the native figure of the same round, with this aim, and one for Argo Rollouts. */
  ofNative?: { aim?: string };
}

export function formatComparison<T extends Turn>(turns: readonly T[], lines: readonly Line<T>[]): string {
  const contenders = [...new Set(turns.map(({ contender }) => contender))];
  const formatRow = (label: string, value: Line<T>['value'], digits: number, aim = ''): string[][] => {
    const columns = contenders.map((contender) =>
      turns.filter((turn) => turn.contender === contender).flatMap((turn) => value(turn) ?? []),
    );
    if (columns.flat().length === 0) return [];
    return [[label, ...columns.map((values) => (values.length > 0 ? formatSpread(values, digits) : '-')), aim]];
  };
  const ratioOf = (value: Line<T>['value'], turn: T, baseline: Contender): number | undefined => {
    const other = turns.find(({ contender, round }) => contender === baseline && round === turn.round);
    const [own, base] = [value(turn), other && value(other)];
    return own === undefined || !base || turn === other ? undefined : own / base;
  };
  const rows = lines.flatMap(({ label, value, digits = 0, ofNative }) => [
    ...formatRow(label, value, digits),
    ...(ofNative ? formatRow('- of native', (turn) => ratioOf(value, turn, 'native'), 2, ofNative.aim) : []),
    ...(ofNative ? formatRow('- of Argo Rollouts', (turn) => ratioOf(value, turn, 'argo-rollouts'), 2) : []),
  ]);
  const table = formatTable(['MEASUREMENT', ...contenders.map((name) => name.toUpperCase()), 'AIM'], rows);
  const rounds = Math.max(...turns.map(({ round }) => round));
  return `${table}\n\n${describeRounds(rounds)} Ratios are taken within a round.`;
}

export interface OperationAims {
  speed?: string;
  /** For the CPU time of the controller and Temporal together. */
  contenderCpu?: string;
  clusterCpu?: string;
}

/** With the API server, they make up the cluster. */
const OTHER_PROCESSES = ['etcd', 'kube-controller-manager', 'kube-scheduler', 'kwok'];

/** The speed, CPU time and writes of one timed operation. */
export function operationLines<T>(
  name: string,
  timingOf: (turn: T) => Timing | undefined,
  aims: OperationAims = {},
): Line<T>[] {
  const line = (label: string, read: (timing: Timing) => number | undefined): Line<T> => ({
    label: `${name}: ${label}`,
    digits: 1,
    value(turn) {
      const timing = timingOf(turn);
      return timing && read(timing);
    },
  });
  const cpuLine = (label: string, readMs: (cpu: CpuSplit) => number): Line<T> =>
    line(`CPU s, ${label}`, ({ cpuMs }) => readMs(splitCpuTime(cpuMs)) / 1000);
  return [
    { ...line('pods/s', ({ podsPerSecond }) => podsPerSecond), ofNative: { aim: aims.speed } },
    cpuLine('controller', ({ controller }) => controller),
    line('CPU s, Temporal', ({ cpuMs }) => cpuMs.temporal && cpuMs.temporal / 1000),
    { ...cpuLine('both', ({ controller, temporal }) => controller + temporal), ofNative: { aim: aims.contenderCpu } },
    { ...cpuLine('cluster', ({ cluster }) => cluster), ofNative: { aim: aims.clusterCpu } },
    cpuLine('API server alone', ({ apiServer }) => apiServer),
    ...OTHER_PROCESSES.map((process) =>
      line(`CPU s, ${process} alone`, ({ cpuMs }) => cpuMs[process] && cpuMs[process] / 1000),
    ),
    line('writes a pod', ({ writes, pods }) => countWrites(writes) / pods),
    line('writes a pod, controller alone', ({ writes, pods }) => countContenderWrites(writes) / pods),
    line('writes a pod, kwok alone', ({ writes, pods }) => countWrites(writes, ['kwok']) / pods),
    { ...line('conflicts a pod', ({ writes, pods }) => countConflicts(writes) / pods), digits: 2 },
    {
      ...line('conflicts a pod, controller alone', ({ writes, pods }) => countContenderConflicts(writes) / pods),
      digits: 2,
    },
    ...(['plans', 'waves', 'heartbeats'] as const).map((field) => ({
      ...line(`${field} a pod`, ({ planning, pods }) => planning && planning[field] / pods),
      digits: 2,
    })),
  ];
}

export const MEMORY_LINE: Line<TurnResult> = {
  label: 'controller peak memory, MB',
  value: ({ peakMemoryMb }) => peakMemoryMb,
};
