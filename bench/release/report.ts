/** Formats the results of the `release` part. */
import { formatTable } from '../../cli/table.ts';
import type { CpuTime } from '../cpu-time.ts';
import type { ReleaseResult, StageResult } from './measure.ts';
import type { Refills, Spread } from './refills.ts';
import { type Cost, cpuMsPerMember, sumCosts } from './run.ts';

const PROCESSES = { operator: 'CONTROLLER', temporal: 'TEMPORAL', 'kube-apiserver': 'API SERVER' };

const DELAYS: Readonly<Record<string, (refills: Refills) => Spread>> = {
  'last pod available, to its status Updated': ({ fromAvailable }) => fromAvailable.updated,
  'last pod available, to the next admission': ({ fromAvailable }) => fromAvailable.admitted,
  'last pod available, to the next pod write': ({ fromAvailable }) => fromAvailable.firstWrite,
  'status Updated, to the next Command': ({ fromUpdated }) => fromUpdated.sent,
  'status Updated, to the next admission': ({ fromUpdated }) => fromUpdated.admitted,
  'status Updated, to the next pod write': ({ fromUpdated }) => fromUpdated.firstWrite,
};

const describeStage = ({ members, maxConcurrent }: StageResult): string =>
  `${members} members, ${maxConcurrent} at a time`;

export const formatReleaseReport = (results: readonly ReleaseResult[]): string =>
  [...results.map(formatSize), formatGrowth(results)].join('\n\n');

/** The stages are not added up, because the one that updates a member at a time has a larger share of a small Release. */
export function formatGrowth(results: readonly ReleaseResult[]): string {
  const sizes = results.toSorted((left, right) => left.members - right.members);
  const [smallest, ...larger] = sizes;
  if (smallest === undefined) return '';
  const formatRow = (label: string, read: (result: ReleaseResult) => number): string[] => [
    label,
    ...sizes.map((size) => read(size).toFixed(1)),
    ...larger.map((size) => (read(size) / read(smallest)).toFixed(2)),
  ];
  const headings = [
    'STEP',
    ...sizes.map(({ members }) => `${members} MEMBERS`),
    ...larger.map(({ members }) => `RATIO: ${members} TO ${smallest.members}`),
  ];
  const table = formatTable(headings, [
    formatRow('edit, until all members wait', ({ edit, members }) => cpuMsPerMember({ ...edit, members })),
    ...smallest.stages.map(({ maxConcurrent }, index) =>
      formatRow(`stage, ${maxConcurrent} at a time`, ({ stages }) => cpuMsPerMember(stages[index]!)),
    ),
    formatRow('without a Release', ({ withoutRelease, members }) => cpuMsPerMember({ ...withoutRelease, members })),
  ]);
  return `The controller's CPU ms per member (aim: a ratio of at most 1.2 at ten times the size).\n\n${table}`;
}

function formatSize(result: ReleaseResult): string {
  const { members, podsEach, edit, stages, withoutRelease, waits } = result;
  const whole = sumCosts([edit, ...stages]);
  const ratio = (whole.seconds / withoutRelease.seconds).toFixed(2);
  return [
    `A Release of ${members} members with ${podsEach} pods each. Events are those of its own workflow (aim: under 20 per member).`,
    '',
    formatCosts(result, whole),
    '',
    `The release takes ${ratio} times as long as the same edit without a Release.`,
    '',
    'Refill of a slot in ms, as median / p95 (aim: 1000).',
    '',
    formatRefills(stages),
    '',
    ...Object.entries(waits).map(
      ([name, { events, seconds, scalings }]) =>
        `Waiting for a ${name}: ${events} history events in ${seconds.toFixed(0)} s, while members scaled ${scalings} times (aim: 0)`,
    ),
  ].join('\n');
}

function formatCosts({ members, edit, stages, withoutRelease }: ReleaseResult, whole: Cost): string {
  const formatTimes = ({ seconds, cpuMs }: { seconds: number; cpuMs: CpuTime }): string[] => [
    seconds.toFixed(1),
    ...Object.keys(PROCESSES).map((name) => ((cpuMs[name] ?? 0) / 1000).toFixed(1)),
  ];
  const formatRow = (label: string, cost: Cost, count: number): string[] => [
    label,
    ...formatTimes(cost),
    (cost.events / count).toFixed(1),
  ];
  const headings = [
    'STEP',
    'SECONDS',
    ...Object.values(PROCESSES).map((name) => `CPU S: ${name}`),
    'EVENTS PER MEMBER',
  ];
  return formatTable(headings, [
    formatRow('edit, until all members wait', edit, members),
    ...stages.map((stage) => formatRow(describeStage(stage), stage, stage.members)),
    formatRow('whole release', whole, members),
    ['without a Release', ...formatTimes(withoutRelease)],
  ]);
}

function formatRefills(stages: readonly StageResult[]): string {
  const formatSpread = ({ medianMs, p95Ms }: Spread): string => `${medianMs.toFixed(0)} / ${p95Ms.toFixed(0)}`;
  return formatTable(
    [
      'FROM, TO',
      ...stages.map(({ maxConcurrent, refills }) => `${maxConcurrent} AT A TIME (${refills.count} REFILLS)`),
    ],
    Object.entries(DELAYS).map(([label, read]) => [label, ...stages.map(({ refills }) => formatSpread(read(refills)))]),
  );
}
