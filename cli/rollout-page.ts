/** Renders a workload and its rollout for `holdfast get`. */

import { describePulls } from '../core/prewarm/progress.ts';
import { holdfastCommand, temporalNamespaceFlags } from '../core/rollout/command-text.ts';
import { toSteps } from '../core/rollout/steps-hash.ts';
import type { RolloutResult, Step, StepLogEntry } from '../core/rollout/types.ts';
import { RESUME_ANNOTATION } from '../core/well-known-keys.ts';
import { resumeToken, signalCommand } from '../core/workload/status/resume-hint.ts';
import type { Condition } from '../crds/kubernetes.ts';
import { pausedPathOf } from './deployment-data.ts';
import { formatUpdatedReplicas } from './lists.ts';
import { getRolloutTarget, type RevisionCount, type RolloutOverview } from './rollout-data.ts';
import { formatAge, formatTable, formatTimeSince } from './table.ts';

/** The result has no trailing newline. */
export function renderRollout(overview: RolloutOverview, nowMs: number): string {
  return [
    renderWorkloadHeader(overview),
    renderRolloutHeader(overview, nowMs),
    renderPrewarm(overview),
    renderSteps(overview, nowMs),
    renderRevisions(overview),
    renderConditions(overview),
    ...renderSuggestions(overview),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}

function renderWorkloadHeader({ workload: { kind, metadata, spec, status = {} } }: RolloutOverview): string {
  const { generation = 0, namespace, name } = metadata;
  const observed = status.observedGeneration ?? 0;
  const lagNote = observed < generation ? `, not yet observed by the controller (observed generation ${observed})` : '';
  const { readyReplicas = 0 } = status;
  return `${kind} ${namespace}/${name}: ${readyReplicas} of ${spec.replicas ?? 1} ready, ${formatUpdatedReplicas(status)} updated; generation ${generation}${lagNote}`;
}

function renderRolloutHeader({ workload, rollout }: RolloutOverview, nowMs: number): string {
  switch (rollout.from) {
    case 'nothing':
      return 'No rollout: the workload is at its first revision, or no rollout was recorded.';
    case 'result':
      return renderResultHeader(rollout.result);
    case 'status': {
      const { currentRevision = '?', updateRevision = '?' } = workload.status ?? {};
      const summary =
        currentRevision === updateRevision ? `At ${currentRevision}` : `Rollout ${currentRevision} → ${updateRevision}`;
      return `${summary}, according to the workload status (Temporal: ${rollout.why})${formatProgressingMessage(workload.status?.conditions)}`;
    }
    case 'run': {
      const { view, fromRevision, toRevision, blocked } = rollout.report;
      const lines = [
        `Rollout ${view.number}: ${fromRevision} → ${toRevision}, ${view.phase} for ${formatTimeSince(rollout.startedAt, nowMs)}`,
        `Waiting for: ${view.message}`,
      ];
      // The rollout keeps the first message of a blocker, so its node count would be out of date.
      if (blocked && blocked.reason !== 'Prewarming')
        lines.push(`Blocked for ${formatAge(blocked.sinceMs, nowMs)}: ${blocked.message} (${blocked.reason})`);
      return lines.join('\n');
    }
  }
}

const renderPrewarm = ({ workload: { status } }: RolloutOverview): string =>
  status?.prewarm === undefined ? '' : `Prewarm: ${status.prewarm.phase}, ${describePulls(status.prewarm)}`;

const formatProgressingMessage = (conditions: Condition[] = []): string => {
  const progressing = conditions.find(({ type }) => type === 'Progressing');
  return progressing?.message ? `\n${progressing.message}` : '';
};

function renderResultHeader({ outcome, number, fromRevision, toRevision, startedAt, endedAt }: RolloutResult): string {
  const took = formatAge(Date.parse(startedAt), Date.parse(endedAt));
  return `Rollout ${number}: ${fromRevision} → ${toRevision}, ${outcome} at ${endedAt} after ${took}`;
}

/** Renders the steps of a running rollout, or the step log of a finished one. */
function renderSteps(overview: RolloutOverview, nowMs: number): string {
  const { workload, rollout } = overview;
  if (rollout.from === 'result') return renderStepLog(rollout.result.steps, nowMs);
  const isRunning = rollout.from === 'run';
  const steps = isRunning ? rollout.report.steps : toSteps(workload.spec);
  if (steps.length === 0 || rollout.from === 'nothing') return '';
  const index = isRunning ? rollout.report.view.stepIndex : (workload.status?.currentStepIndex ?? steps.length);
  const log = isRunning ? rollout.report.log : [];
  const isPaused = isRunning
    ? rollout.report.view.pause !== undefined
    : (workload.status?.pauseConditions ?? []).length > 0;
  const rows = steps.map((step, position) => buildStepRow(step, position, { index, isPaused, log, nowMs }));
  return formatTable(['', 'STEP', 'WHAT', 'STATE', 'SINCE', 'BY'], rows);
}

interface StepProgress {
  index: number;
  isPaused: boolean;
  log: StepLogEntry[];
  nowMs: number;
}

function buildStepRow(step: Step, position: number, { index, isPaused, log, nowMs }: StepProgress): string[] {
  const entries = log.filter((entry) => entry.step === position);
  const last = entries.at(-1);
  const description = describeStep(step);
  if (position > index) return ['·', String(position), description, '', '', ''];
  const since = formatTimeSince(last?.endedAt ?? last?.startedAt, nowMs);
  const by = last?.by ?? '';
  if (position < index) return ['✔', String(position), description, last?.outcome ?? 'done', since, by];
  return [
    '▶',
    String(position),
    description,
    isPaused ? 'paused' : 'now',
    formatTimeSince(entries[0]?.startedAt, nowMs),
    by,
  ];
}

function describeStep({ partition, hook, pause }: Step): string {
  const parts = [];
  if (partition !== undefined) parts.push(`partition ${partition}`);
  if (hook) parts.push(`hook ${hook.templateName}`);
  if (pause) parts.push(pause.durationSeconds === undefined ? 'pause' : `pause ${pause.durationSeconds}s`);
  return parts.join(', ');
}

function renderStepLog(log: StepLogEntry[], nowMs: number): string {
  const rows = log.map(({ step, what, startedAt, endedAt, outcome, by, reason }) => [
    ...[outcome === 'failed' || outcome === 'aborted' ? '✘' : '✔', String(step), what, outcome ?? 'open'],
    formatAge(Date.parse(startedAt), endedAt === undefined ? nowMs : Date.parse(endedAt)),
    ...[by ?? '', reason ?? ''],
  ]);
  return rows.length === 0 ? '' : formatTable(['', 'STEP', 'WHAT', 'OUTCOME', 'TOOK', 'BY', 'REASON'], rows);
}

function renderRevisions(overview: RolloutOverview): string {
  const { workload, revisions } = overview;
  const role = ({ name }: RevisionCount) => {
    const isUpdate = name === getRolloutTarget(overview);
    if (name === workload.status?.currentRevision) return isUpdate ? 'stable, update' : 'stable';
    return isUpdate ? 'update' : '';
  };
  const rows = revisions.map((count) => [count.name, String(count.pods), String(count.ready), role(count)]);
  return rows.length === 0 ? 'No pods.' : formatTable(['REVISION', 'PODS', 'READY', ''], rows);
}

/** A message shared by several conditions is printed once. */
function renderConditions({ workload: { status } }: RolloutOverview): string {
  const printedMessages = new Set<string>();
  const rows = (status?.conditions ?? []).map(({ type, status: value, reason = '', message = '' }) => {
    const cell = printedMessages.has(message) && message !== '' ? '(same as above)' : message;
    printedMessages.add(message);
    return [type, value, reason, cell];
  });
  return rows.length === 0 ? '' : formatTable(['CONDITION', 'STATUS', 'REASON', 'MESSAGE'], rows);
}

/** Suggests ready-to-paste commands for a paused or aborted rollout. */
function renderSuggestions(overview: RolloutOverview): string[] {
  const { rollout, workload, temporalNamespace } = overview;
  const namespaceArgs = temporalNamespaceFlags(temporalNamespace);
  if (rollout.from === 'result' || rollout.from === 'nothing') return [];
  if (rollout.from === 'run' && rollout.report.view.phase === 'Aborted')
    return [
      renderBlock('To start again at step 0:', [
        holdfastCommand('retry', workload, ...namespaceArgs),
        signalCommand(workload, 'retry', { temporalNamespace }),
      ]),
    ];
  const reason = getPauseReason(overview);
  if (reason === undefined) return [];
  const isFailure = reason === 'PausedByStepBasedHook';
  const { step, options } = getResumeOptions(overview);
  const retryOrAbort = [
    holdfastCommand('retry', workload, ...namespaceArgs, `--step ${step}`),
    holdfastCommand('abort', workload, ...namespaceArgs),
  ];
  return [
    ...(isFailure ? [renderBlock('To retry the hook, or to roll all pods back:', retryOrAbort)] : []),
    renderBlock(isFailure ? 'To continue without it, any of:' : 'To resume, any of:', options),
  ];
}

const renderBlock = (title: string, lines: string[]): string => [title, ...lines].join('\n  ');

const getPauseReason = ({
  workload: { status },
  rollout,
}: Pick<RolloutOverview, 'workload' | 'rollout'>): string | undefined =>
  rollout.from === 'run' ? rollout.report.view.pause?.reason : status?.pauseConditions?.[0]?.reason;

function getResumeOptions({ workload, rollout, temporalNamespace }: RolloutOverview): {
  step: number;
  options: string[];
} {
  const { kind, metadata, spec, status } = workload;
  const isRunning = rollout.from === 'run';
  const step = isRunning ? rollout.report.view.stepIndex : (status?.currentStepIndex ?? 0);
  const isPausedInSpec = spec.updateStrategy?.paused === true;
  // Commands cannot override `spec.updateStrategy.paused`.
  if (isPausedInSpec && getPauseReason({ workload, rollout }) === 'PausedByUser')
    return { step, options: [`${pausedPathOf(workload)}: false`] };
  const revision = getRolloutTarget({ workload, rollout });
  const annotated = `${kind.toLowerCase()}/${metadata.name} -n ${metadata.namespace}`;
  const options = [
    holdfastCommand('resume', workload, ...temporalNamespaceFlags(temporalNamespace), `--step ${step}`),
    signalCommand(workload, 'resume', { step, temporalNamespace }),
    `kubectl annotate ${annotated} --overwrite ${RESUME_ANNOTATION}=${resumeToken(revision, step)}`,
    ...(isPausedInSpec ? [`${pausedPathOf(workload)}: false`] : []),
  ];
  return { step, options };
}
