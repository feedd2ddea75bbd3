/** Formats one size of the `large` and `herd` parts. Growth is linear if the figures per unit do not rise with the size. */
import { controllerCpuMs } from '../cpu-time.ts';
import type { Timing } from '../timing.ts';
import type { GrowthResult } from './measure.ts';

export function formatGrowthLine(result: GrowthResult): string {
  const { contender, unit, workloads, podsEach, create, roll, memoryMb, idleSeconds, idleEvents } = result;
  const units = unit === 'pod' ? workloads * podsEach : workloads;
  const perUnit = (total: number): string => (total / units).toFixed(1);
  const formatTiming = ({ seconds, cpuMs }: Timing): string =>
    `${perUnit(seconds * 1000)} ms (controller CPU ${perUnit(controllerCpuMs(cpuMs, contender))} ms)`;
  const { empty, peak } = memoryMb;
  const idle = idleEvents === undefined ? '' : `; ${idleEvents} history events in ${idleSeconds} idle seconds (aim: 0)`;
  return (
    `${contender}, ${workloads} x ${podsEach}, per ${unit}: create ${formatTiming(create)}, roll ${formatTiming(roll)}, ` +
    `memory ${perUnit((peak - empty) * 1000)} KB (from ${empty.toFixed(0)} to ${peak.toFixed(0)} MB)${idle}`
  );
}
