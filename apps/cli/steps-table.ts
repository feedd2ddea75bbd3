/** Renders the steps of an open rollout, or the step log of a finished one. */
import { isPausedByFailure } from '../../core/reasons.ts';

import { changesCanary, describeChange } from '../../core/rollout/step-parts.ts';
import type { Step, StepLogEntry } from '../../core/rollout/types.ts';
import { formatAge } from '../../core/util/age.ts';
import type { OpenRollout } from '../client/overview/rollout.ts';
import type { RolloutOverview } from '../client/rollout/overview.ts';
import type { StepProgress } from '../client/workload/description-types.ts';
import { formatTable, formatTimeSince } from './table.ts';

export function renderSteps({ standing, description, rollout }: RolloutOverview, nowMs: number, width: number): string {
  const { open, steps } = standing;
  if (open === undefined) return rollout.from === 'result' ? renderStepLog(rollout.result.steps, nowMs, width) : '';
  const rows = description.steps.flatMap((progress, index) => {
    const step = steps[index];
    if (step === undefined && progress.commands.length === 0) return [];
    const [mark, state] = describeProgress(progress, open);
    const senders = [...new Set(progress.commands.flatMap(({ by }) => by ?? []))].join(', ');
    const what = step ? describeStep(step) : 'all pods';
    return [[mark, String(index), what, state, progress.since ? formatTimeSince(progress.since, nowMs) : '', senders]];
  });
  const fit = { width, overflow: ['BY', 'WHAT'] };
  return rows.length === 0 ? '' : formatTable(['', 'STEP', 'WHAT', 'STATE', 'SINCE', 'BY'], rows, fit);
}

function describeProgress(progress: StepProgress, { isAborted, pause }: OpenRollout): [mark: string, state: string] {
  const { state, passedFailure, commands } = progress;
  if (state === 'pending') return ['·', ''];
  if (state === 'current' && isAborted) return ['✘', 'aborted'];
  if (state === 'current' && isPausedByFailure(pause?.reason)) return ['✘', 'failed'];
  if (state === 'current') return ['▶', pause ? 'paused' : 'now'];
  if (passedFailure) return ['✘', 'failed, skipped'];
  return state === 'done' ? ['✔', commands.at(-1)?.verb === 'resume' ? 'resumed' : 'done'] : ['-', state];
}

function describeStep(step: Step): string {
  const { partition, hook, pause } = step;
  const parts = [];
  if (partition !== undefined) parts.push(`partition ${partition} (pods left old)`);
  else if (changesCanary(step)) parts.push(describeChange(step));
  if (hook) parts.push(`hook ${hook.templateName}`);
  if (pause) parts.push(pause.durationSeconds === undefined ? 'pause' : `pause ${pause.durationSeconds}s`);
  return parts.join(', ');
}

function renderStepLog(log: StepLogEntry[], nowMs: number, width: number): string {
  const rows = log.map(({ step, what, startedAt, endedAt, outcome, by, reason }) => [
    ...[outcome === 'failed' || outcome === 'aborted' ? '✘' : '✔', String(step), what, outcome ?? 'open'],
    formatAge(Date.parse(startedAt), endedAt === undefined ? nowMs : Date.parse(endedAt)),
    ...[by ?? '', reason ?? ''],
  ]);
  const fit = { width, overflow: ['REASON', 'BY', 'WHAT'] };
  return rows.length === 0 ? '' : formatTable(['', 'STEP', 'WHAT', 'OUTCOME', 'TOOK', 'BY', 'REASON'], rows, fit);
}
