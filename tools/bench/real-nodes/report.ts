/** Formats the results of the `real-nodes` part as Markdown. */
import { REQUESTS_PER_SECOND } from '../../devstack/service-load-process.ts';
import { splitCpuTime } from '../cpu-time.ts';
import { NATIVE_PROCESS } from '../native-controllers.ts';
import { describeRounds, formatSpread, median, sum } from '../statistics.ts';
import { NODES, type RealNodesRow, type RollTurn } from './measure.ts';
import { budgetOf } from './objects.ts';
import { QUERY_INTERVAL_MS } from './server-browser.ts';
import { STEPS } from './steps.ts';

const CONTENDERS = [
  ['native', 'Deployment'],
  ['in-place', 'in place'],
] as const;

function formatMarkdown(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = headings.map((heading, column) => Math.max(heading.length, ...rows.map((row) => row[column]!.length)));
  return [headings, widths.map((width) => '-'.repeat(width)), ...rows]
    .map((cells) => `| ${cells.map((cell, column) => cell.padEnd(widths[column]!)).join(' | ')} |`)
    .join('\n');
}

/** In the order of the rounds. */
const turnsOf = ({ turns }: RealNodesRow, wanted: RollTurn['contender']): RollTurn[] =>
  turns.filter(({ contender }) => contender === wanted);

function formatLosses(turns: readonly RollTurn[]): string {
  const requests = turns.flatMap((turn) => turn.requests ?? []);
  if (requests.length === 0) return '';
  return `${sum(requests.map(({ lost }) => lost.length))} of ${sum(requests.map(({ sent }) => sent))}`;
}

function formatSpeeds(row: RealNodesRow): string[] {
  const [native, inPlace] = [turnsOf(row, 'native'), turnsOf(row, 'in-place')];
  const formatSeconds = (turns: RollTurn[]): string =>
    formatSpread(
      turns.map(({ seconds }) => seconds),
      1,
    );
  const speeds = inPlace.map(({ seconds }, index) => native[index]!.seconds / seconds);
  return [
    row.label,
    `${row.servers}, ${budgetOf(row.servers)} at a time`,
    ...[native, inPlace].map(formatSeconds),
    formatSpread(speeds, 2),
    ...[native, inPlace].map(formatLosses),
  ];
}

function formatSteps(row: RealNodesRow): string[] {
  const updates = row.turns.flatMap((turn) => turn.inPlace ?? []);
  const columns = [
    updates.map(({ firstWriteSeconds }) => firstWriteSeconds),
    ...STEPS.map((step) => updates.flatMap(({ steps }) => steps.flatMap((pod) => pod[step] ?? []))),
  ];
  return [row.label, ...columns.map((values) => (values.length > 0 ? median(values).toFixed(2) : ''))];
}

/** The other contender's processes are idle, and left out. */
function controllerSeconds({ cpuMs, contender }: RollTurn): number {
  const { operator = 0, temporal = 0, [NATIVE_PROCESS]: native = 0 } = cpuMs;
  return (contender === 'native' ? native : operator + temporal) / 1000;
}

const COSTS: Record<string, (turn: RollTurn) => number> = {
  'Median downtime, s': ({ downSeconds }) => median(downSeconds),
  'Longest downtime, s': ({ downSeconds }) => Math.max(...downSeconds),
  'CPU s: controller, Temporal': controllerSeconds,
  'CPU s: control plane': ({ cpuMs }) => splitCpuTime({ ...cpuMs, nodes: 0 }).cluster / 1000,
  'CPU s: nodes': ({ cpuMs: { nodes = 0 } }) => nodes / 1000,
};

const formatCosts = (row: RealNodesRow): string[][] =>
  CONTENDERS.map(([contender, name]) => [
    row.label,
    name,
    ...Object.values(COSTS).map((read) => formatSpread(turnsOf(row, contender).map(read), 1)),
  ]);

export function formatRealNodesReport(rows: readonly RealNodesRow[]): string {
  const rounds = Math.max(...rows.flatMap(({ turns }) => turns.map(({ round }) => round)));
  return [
    `DDNet servers on ${NODES} real nodes. ${describeRounds(rounds)} Speed is the Deployment's time divided by that in place, within a round.
A Service gets ${REQUESTS_PER_SECOND} queries a second. Losses are summed over the rounds.`,
    formatMarkdown(
      ['Change', 'Servers', 'Deployment, s', 'In place, s', 'Speed', 'Lost: Deployment', 'Lost: in place'],
      rows.map(formatSpeeds),
    ),
    "Median seconds in place. The rollout's first write counts from the start of `kubectl apply`, and the rest from each pod's own first write.",
    formatMarkdown(['Change', 'First write', ...STEPS], rows.map(formatSteps)),
    `For the downtime, a client queries each server every ${QUERY_INTERVAL_MS} ms.`,
    formatMarkdown(['Change', 'Contender', ...Object.keys(COSTS)], rows.flatMap(formatCosts)),
  ].join('\n\n');
}
