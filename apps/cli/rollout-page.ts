/** Renders a workload and its rollout for `holdfast get`. */

import { countDesired } from '../../core/kinds.ts';
import { withoutAttention } from '../../core/outcome/attention.ts';
import { readViewText } from '../../core/outcome/old-formats.ts';
import { findWait, toSummary } from '../../core/outcome/waiting.ts';
import { describePulls } from '../../core/prewarm/progress.ts';
import { SKIP_REASONS } from '../../core/rollout/initial-state.ts';
import { hasOpenRollout } from '../../core/rollout/release-gate.ts';
import type { RolloutResult } from '../../core/rollout/types.ts';
import { formatAge } from '../../core/util/age.ts';
import { printable } from '../../core/util/printable.ts';
import { MEMBER_VERSION_ANNOTATION } from '../../core/well-known-keys.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import type { RolloutReport } from '../../workflows/rollout/query.ts';
import { describeClaims, describeShare } from '../client/claims/describe.ts';
import { describeConfig } from '../client/config-maps/describe.ts';
import { NO_TEMPORAL_ADDRESS } from '../client/connections.ts';
import type { Status } from '../client/overview/types.ts';
import { describeTrouble, readTrouble } from '../client/overview/verdict.ts';
import { findMembership } from '../client/release/membership.ts';
import { findRole } from '../client/revisions/history.ts';
import { getRolloutTarget, type RolloutOverview } from '../client/rollout/overview.ts';
import { describeHolds, describeReleased } from '../client/workload/held-ordinals.ts';
import { describeOtherImages } from '../client/workload/other-images.ts';
import { describeTraffic, type RevisionCount } from '../client/workload/view.ts';
import { renderAddresses } from './addresses-table.ts';
import { renderAppliedCommands, SHOWN_COMMANDS } from './applied-commands.ts';
import { getCountColumns, renderClaims, renderMatches } from './claims-table.ts';
import { formatUpdatedReplicas } from './lists.ts';
import { renderPlayers, renderPlayerWait, renderServers } from './players.ts';
import { getSummaryColumns, SUMMARY_OVERFLOW } from './revision-columns.ts';
import { renderSuggestions } from './rollout-suggestions.ts';
import { renderSteps } from './steps-table.ts';
import { formatTable, formatTimeSince } from './table.ts';
import { formatProgressBar, wrapText } from './terminal.ts';
import { renderWarnings } from './warnings-table.ts';

const HEALTHY_STATUS: Readonly<Record<string, string>> = {
  Ready: 'True',
  Available: 'True',
  Progressing: 'True',
  Paused: 'False',
  Degraded: 'False',
};

/** Lines are at most `width` long, unless one name is longer. The result has no trailing newline. */
export function renderRollout(overview: RolloutOverview, nowMs: number, width: number): string {
  const config = describeConfig(overview.workload);
  const { row, servers, playerWait } = overview.description;
  const wrap = (...lines: string[]): string =>
    lines.map((line) => wrapText(printable(line), width, '', '  ')).join('\n');
  return [
    wrap(
      ...renderWorkloadHeader(overview),
      ...renderPlayers(row.players, servers),
      ...(config ? [`ConfigMaps: ${config}`] : []),
      ...renderMembership(overview),
    ),
    wrap(describeTrouble(overview.workload.status?.conditions)),
    wrap(...renderRolloutHeader(overview, nowMs)),
    wrap(renderPrewarm(overview)),
    renderSteps(overview, nowMs, width),
    renderAppliedCommands(overview.commands?.slice(-SHOWN_COMMANDS) ?? [], nowMs, width),
    renderRevisions(overview, width),
    renderMatches(overview.matches, nowMs, width),
    renderOtherImages(overview, width),
    renderServers(overview.description, nowMs, width),
    renderPlayerWait(playerWait, nowMs, width),
    renderClaims(overview.claims ?? [], nowMs, width),
    renderAddresses(overview.addresses ?? [], width),
    renderConditions(overview, width),
    renderWarnings(overview.warnings ?? [], nowMs, width),
    isLagging(overview) ? '' : renderSuggestions(overview, width),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}

function renderWorkloadHeader({ workload }: RolloutOverview): string[] {
  const { kind, metadata, spec, status = {} } = workload;
  const { generation = 0, namespace, name } = metadata;
  const observed = status.observedGeneration ?? 0;
  const lagNote = observed < generation ? `, not yet observed by the controller (observed generation ${observed})` : '';
  const { readyReplicas = 0 } = status;
  // With traffic weights, or in a small buffer, the canary's pods come on top of `replicas`.
  const total =
    (status.traffic ?? status.fleet?.canaryShare)
      ? Math.max(status.replicas ?? 0, spec.replicas ?? 1)
      : (spec.replicas ?? 1);
  const header = `${kind} ${namespace}/${name}: ${readyReplicas} of ${total} ready, ${formatUpdatedReplicas(status)} updated; generation ${generation}${lagNote}`;
  const claims = describeClaims(workload);
  const traffic = status.traffic ? [`Traffic: ${describeTraffic(status.traffic)}`] : [];
  const share = describeShare(workload);
  const [holds, released] = [describeHolds(workload), describeReleased(workload)];
  return [
    header,
    ...(claims === undefined ? [] : [`Pods: ${claims}`]),
    ...(share === undefined ? [] : [`New matches: ${share}`]),
    ...(holds ? [`Held: ${holds}`] : []),
    ...(released ? [`Released, before: ${released}`] : []),
    ...traffic,
  ];
}

function renderMembership({ workload, rollout }: RolloutOverview): string[] {
  const membership = findMembership(workload, rollout);
  if (membership === undefined) return [];
  const { name, version, gate } = membership;
  const versionNote = version ? `at version ${printable(version)}` : `without ${MEMBER_VERSION_ANNOTATION}`;
  return [`Member of release/${name} ${versionNote}${gate === undefined ? '' : `; gate: ${gate}`}`];
}

const formatCourse = (from: string, to: string): string => (from === to ? `to ${to}` : `${from} → ${to}`);

function renderRolloutHeader(overview: RolloutOverview, nowMs: number): string[] {
  const { workload, description, rollout } = overview;
  const { currentRevision = '?', updateRevision = '?', conditions = [] } = workload.status ?? {};
  const state = describeState(description.row.status, nowMs);
  // Trouble has a paragraph of its own.
  const message = readTrouble(conditions) ? undefined : description.row.status.message;
  const stated = message ? `${state}: ${message}` : state;
  const course = formatCourse(currentRevision, updateRevision);
  if (rollout.from === 'run') {
    const { view } = rollout.report;
    if (isLagging(overview)) return [stated, `The status lags behind the rollout: ${readViewText(view).summary}`];
    const title = `Rollout ${view.number}: ${course}, ${state}`;
    return [title, message ?? readViewText(view).summary, ...listDetails(rollout.report, conditions, nowMs)];
  }
  if (rollout.from === 'result') return [...renderResultHeader(rollout.result), stated];
  if (rollout.from === 'nothing')
    return ['No rollout: the workload is at its first revision, or no rollout was recorded.', stated];
  const subject = hasOpenRollout(workload.status) ? `Rollout ${course}` : `At ${currentRevision}`;
  const problem = rollout.why === NO_TEMPORAL_ADDRESS ? [] : [`Temporal: ${rollout.why}`];
  return [`${subject}, according to the workload status`, ...problem, stated];
}

function describeState({ tone, label, since, until = '' }: Status, nowMs: number): string {
  const isSteady = tone === 'healthy' || tone === 'idle';
  const left = Date.parse(until) > nowMs ? `, ${formatAge(nowMs, Date.parse(until))} left` : '';
  return `${label}${since && !isSteady ? ` for ${formatTimeSince(since, nowMs)}` : ''}${left}`;
}

/** The status follows the workflow within seconds, unless it is stale. */
function isLagging({ workload, rollout, standing: { open } }: RolloutOverview): boolean {
  if (rollout.from !== 'run') return false;
  const { toRevision, view } = rollout.report;
  // A return to the stable revision does not look open while its pods are refused, or a partition holds it.
  if (open === undefined) return toRevision !== workload.status?.updateRevision;
  if (toRevision !== open.revision || view.stepIndex !== (open.step ?? view.stepIndex)) return true;
  // A wait for the confirmation of a Release is a pause only in the status.
  const isSamePause = view.pause?.reason === open.pause?.reason || open.pause?.reason === 'PausedByRelease';
  return !isSamePause || open.isAborted !== (view.phase === 'Aborted');
}

/** What only the workflow knows. */
function listDetails({ view, blocked }: RolloutReport, conditions: Condition[], nowMs: number): string[] {
  const lines = [];
  if (view.backgroundHook?.status === 'running')
    lines.push(`Background hook: HookRun ${view.backgroundHook.hookRun} is running`);
  if (view.skipReason) lines.push(`The steps are skipped, because ${SKIP_REASONS[view.skipReason]}`);
  // The rollout keeps the first message of a blocker, so a condition with the same reason is more recent.
  const shown = ['Prewarming', 'GateWaiting', ...conditions.map(({ reason }) => reason)];
  if (blocked && !shown.includes(blocked.reason))
    lines.push(`Blocked for ${formatAge(blocked.sinceMs, nowMs)}: ${blocked.message} (${blocked.reason})`);
  return lines;
}

const renderPrewarm = ({ workload: { status } }: RolloutOverview): string =>
  status?.prewarm === undefined ? '' : `Prewarm: ${status.prewarm.phase}, ${describePulls(status.prewarm)}`;

function renderResultHeader({
  outcome,
  number,
  fromRevision,
  toRevision,
  startedAt,
  endedAt,
}: RolloutResult): string[] {
  const took = formatAge(Date.parse(startedAt), Date.parse(endedAt));
  return [`Rollout ${number}: ${formatCourse(fromRevision, toRevision)}`, `${outcome} at ${endedAt} after ${took}`];
}

function renderRevisions(overview: RolloutOverview, width: number): string {
  const { workload, revisions, revisionWithoutPods } = overview;
  // Terminating and ended pods are not counted, and the workload may be waiting for one.
  if (revisions.length === 0) return 'No active pods.';
  const target = getRolloutTarget(overview);
  const role = ({ name }: RevisionCount): string => {
    const found = findRole(overview, name, target);
    return found === 'old' ? '' : found;
  };
  const { pods: updated = 0, ready: updatedReady = 0 } = revisions.find(({ name }) => name === target) ?? {};
  const held = target === workload.status?.updateRevision ? (workload.status?.heldReplicas ?? 0) : 0;
  const bar = formatProgressBar({ desired: Math.max(0, countDesired(workload) - held), updated, updatedReady });
  const all = revisionWithoutPods === undefined ? revisions : [...revisions, revisionWithoutPods];
  const listed = all.toSorted((left, right) => Number(left.name === target) - Number(right.name === target));
  const versions = getSummaryColumns(listed);
  const counts = getCountColumns(listed);
  const rows = listed.map((each) => [each.name, ...counts.cellsOf(each), role(each), ...versions.cellsOf(each)]);
  const headings = ['REVISION', ...counts.headings, 'ROLE', ...versions.headings];
  return `${bar}\n${formatTable(headings, rows, { width, overflow: [...SUMMARY_OVERFLOW, 'ROLE'] })}`;
}

function renderOtherImages({ otherImages = [] }: RolloutOverview, width: number): string {
  const lines = describeOtherImages(otherImages).map((line) => wrapText(line, width, '  ', '    '));
  return lines.length === 0 ? '' : ['Other images:', ...lines].join('\n');
}

/** Renders a workload's conditions for `holdfast get`. A message is printed only if it adds something to the page. */
function renderConditions(overview: RolloutOverview, width: number): string {
  const conditions = withoutAttention(overview.workload.status?.conditions);
  const seen = new Set<string>();
  const rows = conditions.map((condition) => {
    const { type, status, reason = '', message = '' } = condition;
    if (HEALTHY_STATUS[type] === status || seen.has(message)) return [type, status, reason, ''];
    seen.add(message);
    return [type, status, reason, describeCondition(condition, overview)];
  });
  if (rows.length === 0) return '';
  const hasMessages = rows.some((row) => row[3] !== '');
  const headings = ['CONDITION', 'STATUS', 'REASON', ...(hasMessages ? ['MESSAGE'] : [])];
  return formatTable(headings, rows, { width, overflow: ['MESSAGE'] });
}

function describeCondition(
  { type, reason = '', message = '' }: Condition,
  { workload, description }: RolloutOverview,
): string {
  if (reason === 'DeploymentPaused' || (reason === 'Prewarming' && workload.status?.prewarm !== undefined)) return '';
  const wait = findWait(workload.status?.waiting, type);
  const summary = wait?.summary ?? toSummary(message);
  // The page has a progress bar, and a part for the players.
  const isShown =
    printable(summary) === description.row.status.message ||
    (reason === 'RolloutInProgress' && type === 'Ready') ||
    (wait?.waitsForPlayers === true && description.playerWait !== undefined);
  return [isShown ? '' : summary, wait?.warning].filter(Boolean).join('. ');
}
