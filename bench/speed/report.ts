/** Formats the results of the `speed` part, with one column per contender. */
import { formatTable } from '../../cli/table.ts';
import { controllerCpuMs, totalCpuTime } from '../cpu-time.ts';
import type { HistoryCost } from '../history.ts';
import { median } from '../median.ts';
import type { Timing } from '../timing.ts';
import type { ContenderResult, SpeedResult } from './measure.ts';

interface Line {
  label: string;
  /** Undefined if the contender has no such figure. A line without any figure is omitted. */
  value: (result: ContenderResult) => number | undefined;
  digits?: number;
  aim?: string;
}

export function formatSpeedReport(result: SpeedResult): string {
  const { contenders } = result;
  const lines = [...throughputLines(result), ...CPU_LINES, ...otherLines(result)];
  const rows = lines
    .filter(({ value }) => contenders.some((each) => value(each) !== undefined))
    .map(({ label, value, digits = 0, aim = '' }) => [
      label,
      ...contenders.map((each) => value(each)?.toFixed(digits) ?? '-'),
      aim,
    ]);
  const headings = ['MEASUREMENT', ...contenders.map(({ contender }) => contender.toUpperCase()), 'AIM FOR ROLLING'];
  return `${formatTable(headings, rows)}\n\nThe aims are for the default sizes on 2 otherwise idle CPUs.`;
}

function throughputLines({ pods, workloads, podsEach, contenders }: SpeedResult): Line[] {
  const native = contenders.find(({ contender }) => contender === 'native');
  const linesOf = (row: 'create' | 'roll' | 'many', label: string, aim: string): Line[] => {
    const ratio = (result: ContenderResult): number | undefined => {
      const [own, base] = [result[row], native?.[row]];
      return own && base && result !== native ? own.podsPerSecond / base.podsPerSecond : undefined;
    };
    return [
      { label: `${label}, pods/s`, value: (result) => result[row]?.podsPerSecond, digits: 1 },
      { label: `${label}, of native`, value: ratio, digits: 2, aim },
    ];
  };
  return [
    ...linesOf('create', `create 1 x ${pods}`, '0.9'),
    ...linesOf('roll', `roll 1 x ${pods}`, '1.0'),
    ...linesOf('many', `roll ${workloads} x ${podsEach}`, '0.8, in place too'),
  ];
}

function cpuLine(name: string, readMs: (timing: Timing, result: ContenderResult) => number | undefined): Line {
  const value = (result: ContenderResult): number | undefined => {
    const ms = result.many && readMs(result.many, result);
    return ms === undefined ? undefined : ms / 1000;
  };
  return { label: `CPU s for that roll: ${name}`, value, digits: 1 };
}

const CPU_LINES: readonly Line[] = [
  cpuLine('controller', ({ cpuMs }, { contender }) => controllerCpuMs(cpuMs, contender)),
  cpuLine('Temporal', ({ cpuMs }) => cpuMs.temporal),
  {
    ...cpuLine('both', ({ cpuMs }, { contender }) => controllerCpuMs(cpuMs, contender) + (cpuMs.temporal ?? 0)),
    aim: '30',
  },
  cpuLine('API server', ({ cpuMs }) => cpuMs['kube-apiserver']),
  cpuLine('benchmark', ({ cpuMs }) => cpuMs.bench),
  cpuLine('all processes', ({ cpuMs }) => totalCpuTime(cpuMs)),
];

function otherLines({ podsEach }: SpeedResult): Line[] {
  const historyLine = (name: string, field: keyof HistoryCost): Line => ({
    label: `rollout of ${podsEach} pods: ${name}`,
    value: ({ edit }) => edit?.history?.[field],
  });
  return [
    { label: 'controller peak memory, MB', value: ({ peakMemoryMb }) => peakMemoryMb, aim: '400' },
    { label: 'edit to first pod write, ms', value: ({ edit }) => edit && median(edit.firstWriteMs), aim: '100' },
    historyLine('history events', 'events'),
    historyLine('workflow tasks', 'workflowTasks'),
    historyLine('activities', 'activities'),
    historyLine('local activities', 'localActivities'),
  ];
}
