/** Formats the `large` and `many` parts. Growth is linear if the figures per pod do not rise with the size. */
import { formatTable } from '../../cli/table.ts';
import { splitCpuTime } from '../cpu-time.ts';
import type { GrowthResult } from './measure.ts';

const OPERATIONS = ['create', 'roll'] as const;
type Operation = (typeof OPERATIONS)[number];

const HEADINGS = ['CONTENDER', 'OPERATION', 'SIZE', 'TIME', 'CPU: CONTROLLER', 'TEMPORAL', 'CLUSTER'];
const FACTOR = 10;
const AIM = 1.2;

const sizeOf = ({ workloads, podsEach }: GrowthResult): string => `${workloads} x ${podsEach}`;

/** In the order of `HEADINGS`. */
function msPerPod(result: GrowthResult, operation: Operation): number[] {
  const { seconds, cpuMs, pods } = result[operation];
  const { controller, temporal, cluster } = splitCpuTime(cpuMs);
  return [seconds * 1000, controller, temporal, cluster].map((ms) => ms / pods);
}

/** `results` are those of one part. */
export function formatGrowthReport(results: readonly GrowthResult[]): string {
  const byContender = [...Map.groupBy(results, ({ contender }) => contender).values()];
  const sorted = byContender.flat();
  const perPod = OPERATIONS.flatMap((operation) =>
    sorted.map((result) => {
      const cells = msPerPod(result, operation).map((ms) => (ms > 0 ? ms.toFixed(1) : '-'));
      return [result.contender, operation, sizeOf(result), ...cells];
    }),
  );
  const ratios = OPERATIONS.flatMap((operation) => byContender.flatMap((sizes) => ratioRows(sizes, operation)));
  return [
    `Milliseconds per pod:\n${formatTable(HEADINGS, perPod)}`,
    ratios.length > 0
      ? `Per pod at ${FACTOR} times the size, as a ratio (aim for CPU: at most ${AIM}):\n${formatTable(HEADINGS, ratios)}`
      : `No size is ${FACTOR} times another, so there is no ratio.`,
    sorted.map(formatMemoryAndIdle).join('\n'),
  ].join('\n\n');
}

function ratioRows(sizes: readonly GrowthResult[], operation: Operation): string[][] {
  return sizes.flatMap((small) => {
    const large = sizes.find(({ roll }) => roll.pods === FACTOR * small.roll.pods);
    if (large === undefined) return [];
    const base = msPerPod(small, operation);
    const cells = msPerPod(large, operation).map((ms, column) => (base[column] ? (ms / base[column]).toFixed(2) : '-'));
    return [[small.contender, operation, `${sizeOf(small)} to ${sizeOf(large)}`, ...cells]];
  });
}

function formatMemoryAndIdle(result: GrowthResult): string {
  const { contender, unit, workloads, roll, memoryMb, idle } = result;
  const { empty, peak } = memoryMb;
  const kilobytes = ((peak - empty) * 1000) / (unit === 'pod' ? roll.pods : workloads);
  const memory = `memory from ${empty.toFixed(0)} to ${peak.toFixed(0)} MB, ${kilobytes.toFixed(1)} KB per ${unit}`;
  const events = idle ? `; ${idle.events} history events in ${idle.seconds} idle seconds (aim: 0)` : '';
  return `${contender}, ${sizeOf(result)}: ${memory}${events}`;
}
