/** Renders a Release for `holdfast get`. */

import { inRunOrder } from '../../../core/release/rollback.ts';
import { describePhase, describeSkipped } from '../../../core/release/text.ts';
import { boundCommand, temporalNamespaceFlags } from '../../../core/rollout/command-text.ts';
import { formatAge } from '../../../core/util/age.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { printable } from '../../../core/util/printable.ts';
import { truncateList } from '../../../core/util/truncate.ts';
import { LOCAL_CLUSTER } from '../../../crds/release/constants.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { MemberCounts, ReleaseStatus, StageStatus } from '../../../crds/release/status.ts';
import { describeTrouble } from '../../client/overview/verdict.ts';
import { describeRollback, type ReleaseOutcome, sumCounts } from '../../client/release/outcome.ts';
import type { ReleaseOverview } from '../../client/release/overview.ts';
import { renderAppliedCommands, SHOWN_COMMANDS } from '../applied-commands.ts';
import { type Columns, formatTable, formatTimeSince } from '../table.ts';
import { formatBar, wrapCommand, wrapText } from '../terminal.ts';

/** `-o json` has all of them. */
const SHOWN_MEMBERS = 10;

export interface PageOptions {
  nowMs: number;
  width: number;
  temporalNamespace?: string;
}

/** Lines are at most `width` long, unless one name is longer. The result has no trailing newline. */
export function renderRelease(overview: ReleaseOverview, { nowMs, width, temporalNamespace }: PageOptions): string {
  const { release, outcome, commands } = overview;
  const wrap = (...lines: string[]): string =>
    lines
      .filter(Boolean)
      .map((line) => wrapText(printable(line), width, '', '  '))
      .join('\n');
  return [
    wrap(
      renderHeader(release, nowMs),
      describeTrouble(release.status?.conditions),
      ...describeWaits(describeOutcome(outcome), release, nowMs),
    ),
    [outcome.counts && formatMemberBar(outcome.counts), renderStages(release, nowMs, width)].filter(Boolean).join('\n'),
    wrap(...describeDetails(overview)),
    renderUnavailableClusters(release, width),
    renderLeftOut(release, width),
    renderAppliedCommands(commands.slice(-SHOWN_COMMANDS), nowMs, width),
    renderActions(overview, temporalNamespace, width),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}

function renderHeader({ metadata: { namespace, name }, spec, status = {} }: Release, nowMs: number): string {
  const { version, phase, startTime, completionTime } = status;
  const title = `Release ${namespace}/${name}: version ${spec.version}${status.rollback && version === spec.version ? ' (rollback)' : ''}`;
  if (version === undefined || phase === undefined) return title;
  if (version !== spec.version) return `${title}; the status is still that of ${version}`;
  if (startTime === undefined) return `${title}, ${phase}`;
  if (completionTime === undefined || phase !== 'Completed')
    return `${title}, ${phase}, started ${formatTimeSince(startTime, nowMs)} ago`;
  const took = formatAge(Date.parse(startTime), Date.parse(completionTime));
  return `${title}, ${phase} ${formatTimeSince(completionTime, nowMs)} ago after ${took}`;
}

const describeOutcome = ({ state, reason, message, counts }: ReleaseOutcome): string =>
  state === 'completed' || counts === undefined ? message : `${reason}: ${message}`;

export const formatMemberBar = ({ members, updated, updating }: MemberCounts): string =>
  `${formatBar(updated, updated + updating, Math.max(1, members))} ${updated}/${members} members updated`;

function describeDetails({ release: { status = {} }, outcome }: ReleaseOverview): string[] {
  const { admitted = [], retrying = [], skipped = [], freeze, promoted } = status;
  const rollback = describeRollback(status);
  const list = (label: string, names: string[]): string =>
    names.length === 0 ? '' : `${label}: ${truncateList(names, SHOWN_MEMBERS)}`;
  return [
    list(
      'Admitted',
      admitted.map(({ member }) => member),
    ),
    list(
      'Restarting',
      retrying.map(({ member }) => member),
    ),
    list('Skipped', skipped.map(describeSkipped)),
    rollback ? `Rollback: ${rollback}.` : '',
    promoted ? 'Promoted: the remaining hooks, pauses and windows of this version are off.' : '',
    // The message of a failure does not mention a freeze.
    freeze && !outcome.message.includes(freeze.message) ? `Frozen until \`resume\`: ${freeze.message}` : '',
  ];
}

function renderUnavailableClusters({ status }: Release, width: number): string {
  const rows = (status?.unavailableClusters ?? []).map(({ name, reason, message }) => [
    name,
    reason,
    printable(message),
  ]);
  if (rows.length === 0) return '';
  return formatTable(['UNAVAILABLE CLUSTER', 'REASON', 'MESSAGE'], rows, { width, overflow: ['MESSAGE'] });
}

function renderLeftOut({ status = {} }: Release, width: number): string {
  const { leftOut = [], leftOutCount = 0 } = status;
  const rows = leftOut
    .slice(0, SHOWN_MEMBERS)
    .map(({ object, reason, message }) => [object, reason, message].map((text) => printable(text)));
  if (rows.length === 0) return '';
  const table = formatTable(['LEFT OUT', 'REASON', 'MESSAGE'], rows, { width, overflow: ['MESSAGE'] });
  return leftOutCount > rows.length ? `${table}\nand ${leftOutCount - rows.length} more: see -o json` : table;
}

/** Ready-to-paste commands. Empty if the release needs none. */
export function renderActions(
  { release, outcome }: Pick<ReleaseOverview, 'release' | 'outcome'>,
  temporalNamespace: string | undefined,
  width: number,
): string {
  const flags = temporalNamespaceFlags(temporalNamespace);
  const lines = outcome.actions.flatMap(({ verb, version: revision, stage, purpose }) => [
    `To ${purpose}:`,
    wrapCommand(boundCommand(verb, release, { revision, stage, waitingFor: outcome.reason }, ...flags), width),
  ]);
  return lines.join('\n');
}

export const releaseColumns: Columns<Release> = {
  NAME: ({ metadata }) => metadata.name,
  VERSION: ({ spec, status }) => status?.version ?? spec.version,
  PHASE: ({ status }) => status?.phase ?? 'Pending',
  STAGE: ({ status }) => status?.currentStage ?? '',
  UPDATED: ({ status }) => {
    const { updated, members } = sumCounts(status?.stages ?? []);
    return `${updated}/${members}`;
  },
  REASON: ({ status }) => findCondition(status?.conditions, 'Ready')?.reason ?? '',
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
};

/** Empty before the first status. */
function renderStages({ spec, status = {} }: Release, nowMs: number, width: number): string {
  const { stages = [] } = status;
  if (stages.length === 0) return '';
  const hasClusters = spec.stages.some(({ clusters }) => clusters !== undefined);
  const rows = stages.map((stage, index) => [
    ...[markOf(stage, status), String(index), stage.name, describeState(stage, status)],
    ...[`${stage.updated}/${stage.members}`, String(stage.updating), String(stage.failed)],
    formatTimeSince(stage.completionTime ?? stage.pauseStartTime ?? stage.startTime, nowMs),
    spec.stages.find(({ name }) => name === stage.name)?.clusters?.join(', ') ?? LOCAL_CLUSTER,
  ]);
  const headings = ['', 'STEP', 'STAGE', 'STATE', 'UPDATED', 'UPDATING', 'FAILED', 'SINCE'];
  return formatTable(hasClusters ? [...headings, 'CLUSTERS'] : headings, inRunOrder(rows, status.rollback), {
    width,
    overflow: ['CLUSTERS'],
  });
}

function markOf({ name, phase, untested, failed }: StageStatus, status: ReleaseStatus): string {
  if (phase === 'Passed') return untested || failed > 0 ? '!' : '✔';
  if (name !== status.currentStage) return '·';
  return status.phase === 'Halted' || status.phase === 'Aborted' ? '✘' : '▶';
}

function describeState(stage: StageStatus, status: ReleaseStatus): string {
  const { name, phase, hookFailure, nextWindowTime } = stage;
  if (name === status.currentStage && status.phase === 'Aborted') return 'Aborted';
  if (phase === 'Updating' && nextWindowTime !== undefined) return 'Window closed';
  return phase === 'Hook' && hookFailure !== undefined ? 'Hook failed' : describePhase(stage);
}

/** Returns `message` with the time that is left, and a line for each hook, pause or window that it does not mention. */
function describeWaits(message: string, { status = {} }: Release, nowMs: number): string[] {
  const lines = [message];
  const addTime = (subject: string, time: string): void => {
    const withTimeLeft = `${time} (in ${formatAge(nowMs, Date.parse(time))})`;
    if (message.includes(time)) lines[0] = message.replace(time, withTimeLeft);
    else lines.push(`${subject} at ${withTimeLeft}`);
  };
  const stages = status.phase === 'Aborted' ? [] : (status.stages ?? []);
  for (const { name, phase, hookRun, pauseEndTime, nextWindowTime } of stages) {
    if (phase === 'Hook' && hookRun && !message.includes(hookRun))
      lines.push(`Hook of stage ${name}: hookrun/${hookRun}`);
    if (phase === 'Pause' && pauseEndTime) addTime(`The pause of stage ${name} ends`, pauseEndTime);
    if (nextWindowTime) addTime(`The next window of stage ${name} opens`, nextWindowTime);
  }
  return lines;
}
