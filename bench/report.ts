/** Formats benchmark results as text, with their baselines and limits. */
import { formatTable } from '../cli/table.ts';
import type { HookLoad } from './hooks.ts';
import type { SlowRollout } from './measurements.ts';
import type { PlannerTime } from './planner.ts';
import type { Speed } from './timing.ts';

/** Printed as is by `--json`, so renaming a field here or in a nested type changes the output. */
export interface BenchResult {
  processors: number;
  speeds: Speed[];
  slow: SlowRollout | null;
  hooks: HookLoad | null;
  /** History events added by idle workloads. */
  idle: { workloads: number; seconds: number; events: number } | null;
  /** Time for one plan of `PLANNED_PODS` pods, by kind. */
  planner: PlannerTime[];
  peakMemoryMib: number;
}

export const PLANNED_PODS = 10_000;

/** The result has no trailing newline. */
export function formatBenchReport({
  processors,
  speeds,
  slow,
  hooks,
  idle,
  planner,
  peakMemoryMib,
}: BenchResult): string {
  return [
    `${processors} CPUs. BARE is a baseline loop on the same client: 2 writes per create, 3 per update, 1 per delete. ` +
      'PACED delays the last write of a create or update until the kubelet runs the container.',
    ...(speeds.length === 0 ? [] : [formatSpeedTable(speeds), formatCpuTable(speeds)]),
    ...(slow === null ? [] : [formatSlowRollout(slow)]),
    ...(hooks === null ? [] : [formatHookLoad(hooks)]),
    ...(idle === null ? [] : [formatIdle(idle)]),
    planner.map(formatPlannerTime).join('\n'),
    `Peak memory of the controller: ${peakMemoryMib.toFixed(0)} MiB`,
  ].join('\n\n');
}

const HEADINGS = 'WHAT|BARE PODS/S|PACED|PODS/S|RATIO|OF PACED|AIM|FIRST WRITE|READY|WRITES|EVENTS'.split('|');

function formatSpeedTable(speeds: Speed[]): string {
  const rows = speeds.map(({ what, bare, paced, operator, ratio, aim, ...speed }) => [
    what,
    ...[bare.toFixed(0), paced?.toFixed(0) ?? '-', operator.toFixed(0)],
    ...[ratio.toFixed(2), paced === undefined ? '-' : (operator / paced).toFixed(2), aim.toFixed(2)],
    ...[`${speed.firstWriteMs} ms`, `${(speed.readyMs / 1000).toFixed(1)} s`, String(speed.writes)],
    `${speed.history.events.toFixed(0)} in ${speed.history.looks.toFixed(0)} observations`,
  ]);
  return formatTable(HEADINGS, rows);
}

/** One column per process, in measurement order. */
function formatCpuTable(speeds: Speed[]): string {
  const processes = Object.keys(speeds[0]?.processor ?? {});
  const rows = speeds.map(({ what, processor }) => {
    const times = processes.map((name) => processor[name] ?? 0);
    const all = times.reduce((sum, ms) => sum + ms, 0);
    return [what, ...[all, ...times].map((ms) => ms.toFixed(1))];
  });
  return formatTable(['PROCESSOR MS A POD', 'ALL', ...processes.map((name) => name.toUpperCase())], rows);
}

function formatSlowRollout({ pods, longestSeconds, tookSeconds, history }: SlowRollout): string {
  const { events, looks, moves, rolloutEvents } = history;
  return [
    `Slow rollout: ${pods} pods that take up to ${longestSeconds} s each, 10% at a time, in ${tookSeconds.toFixed(0)} s:`,
    `${events} history events (limit 700) in ${looks} observations and ${moves} move activities, ${rolloutEvents} in the rollout workflow.`,
  ].join('\n');
}

function formatHookLoad({ hooks, seconds, startSeconds, lateness, eventsPerHour, memoryMib, load }: HookLoad): string {
  const { questions, medianMs, p99Ms, mostMs } = lateness;
  const late = `${medianMs.toFixed(0)} ms (median), ${p99Ms.toFixed(0)} ms (p99), ${mostMs.toFixed(0)} ms (max)`;
  const { controller, temporal, apiserver } = load;
  return [
    `HookRuns: ${hooks}, each polling every second for ${seconds} s; all started within ${startSeconds.toFixed(1)} s:`,
    `${(questions / seconds).toFixed(0)} requests per second, late by ${late};`,
    `${eventsPerHour.toFixed(0)} history events per hour per HookRun;`,
    `controller memory ${memoryMib.idle.toFixed(0)} MiB idle, ${memoryMib.busy.toFixed(0)} MiB under load; CPU cores:`,
    `controller ${controller.toFixed(2)}, Temporal ${temporal.toFixed(2)}, API server ${apiserver.toFixed(2)}.`,
  ].join('\n');
}

const formatPlannerTime = ({ kind, againMs, freshMs }: PlannerTime): string =>
  `One plan of ${PLANNED_PODS} pods of a ${kind}: ${againMs.toFixed(1)} ms warm, ` +
  `${freshMs.toFixed(1)} ms cold (limit 20)`;

const formatIdle = ({ workloads, seconds, events }: NonNullable<BenchResult['idle']>): string =>
  `Idle: ${workloads} settled workloads added ${events} events to their histories in ${seconds} s (limit 0)`;
