/** Builds the activity result, progress reports and Kubernetes events for a HookRun. */

import { describePlayers } from '../../core/game-stop/last-check.ts';
import { expiresAtMs } from '../../core/hooks/expiry.ts';
import { describeMeasured } from '../../core/hooks/measured.ts';
import { countMeasurements } from '../../core/hooks/metric-result.ts';
import { DROPPED_ARGUMENTS_ANNOTATION } from '../../core/hooks/new-hook-run.ts';
import { recordedMessage, recordedStatus } from '../../core/hooks/recorded-status.ts';
import { hasGivenUp, lastCountOf } from '../../core/players/wait.ts';
import { shortHash } from '../../core/util/hash.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { truncateText } from '../../core/util/truncate.ts';
import { CANARY_STEP_LABEL, HOOK_RUN_TYPE_LABEL, WORKLOAD_REVISION_LABEL } from '../../core/well-known-keys.ts';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { HookRun, HookRunStatus, MetricResult } from '../../crds/hook-run.ts';
import { type EventNote, referenceTo } from '../../kubernetes/event-format.ts';
import type { FinishedHookRun, MetricProgress } from './types.ts';

/** Activity results are stored in the workflow history, so their size is limited. */
const MAX_REPORTED_METRICS = 16;
const MAX_MESSAGE_LENGTH = 160;

/** Builds the activity result for a finished run. */
export function buildHookRunResult(run: HookRun): FinishedHookRun {
  const { metadata, status } = run;
  const expiresAt = expiresAtMs(run);
  const labels = metadata.labels ?? {};
  const stepIndex = labels[CANARY_STEP_LABEL];
  const owner = controllerOf(run);
  return {
    phase: terminalPhase(status?.phase),
    message: recordedMessage(run),
    name: metadata.name,
    type: labels[HOOK_RUN_TYPE_LABEL],
    ...(stepIndex !== undefined && { stepIndex: Number(stepIndex) }),
    revision: labels[WORKLOAD_REVISION_LABEL],
    ...(owner !== undefined && { workload: { kind: owner.kind, name: owner.name } }),
    metrics: buildMetricProgress(run),
    measured: describeMeasured(run),
    ...(status?.phase === 'Successful' && hasGivenUp(run) && { cutOff: describePlayers(lastCountOf(run)) }),
    ...(status?.finishedAt && { finishedAtMs: Date.parse(status.finishedAt) }),
    ...(expiresAt !== undefined && { deleteAt: new Date(expiresAt).toISOString() }),
  };
}

/** Reports phases, counts and messages. */
export function buildMetricProgress(run: HookRun): MetricProgress[] {
  return (recordedStatus(run).metricResults ?? []).slice(0, MAX_REPORTED_METRICS).map((result) => {
    const { name, phase } = result;
    return { name, phase, measured: countMeasurements(result), ...summarizeLastMeasurement(result) };
  });
}

/** Hashes the metric phases. A new hash triggers a progress report. Empty before the first measurement. */
export function hashMetricPhases({ metricResults = [] }: HookRunStatus): string {
  if (metricResults.length === 0) return '';
  return shortHash(JSON.stringify(metricResults.map(({ name, phase }) => [name, phase])));
}

function summarizeLastMeasurement({ measurements = [] }: MetricResult): Pick<MetricProgress, 'last'> {
  const last = measurements.at(-1);
  if (last === undefined) return {};
  const { phase, finishedAt: at, message } = last;
  const truncated = truncateText(message ?? '', MAX_MESSAGE_LENGTH);
  return { last: { phase, ...(at !== undefined && { at }), ...(truncated !== '' && { message: truncated }) } };
}

/** A non-terminal phase here is a bug. It maps to Error so that it cannot be mistaken for success. */
function terminalPhase(phase: HookPhase | undefined): FinishedHookRun['phase'] {
  return phase === undefined || phase === 'Pending' || phase === 'Running' ? 'Error' : phase;
}

/** Builds one event per metric and one for the run, with the same reasons as the BCS operators. */
export function buildCompletionEvents(run: HookRun): EventNote[] {
  const { phase = 'Error', message = '', metricResults = [] } = run.status ?? {};
  const metrics = metricResults.map((result) => buildEvent(run, result.phase, `metric ${result.name}`, result.message));
  return [...metrics, buildEvent(run, phase, 'hook run', message)];
}

/** Warns the user about arguments that the HookTemplate does not declare. */
export function buildDroppedArgumentsEvent(run: HookRun): EventNote | undefined {
  const message = describeDroppedArguments(run);
  if (message === undefined) return undefined;
  const regarding = referenceTo(run);
  return { regarding, type: 'Warning', reason: 'ArgumentsDropped', action: 'Measure', note: message };
}

/** Do not reword: `withDroppedArguments` searches the stored status.message for this text. */
export function describeDroppedArguments({ metadata }: HookRun): string | undefined {
  const names = metadata.annotations?.[DROPPED_ARGUMENTS_ANNOTATION];
  return names ? `arguments that the HookTemplate does not declare were dropped: ${names}` : undefined;
}

function buildEvent(run: HookRun, phase: HookPhase, subject: string, message = ''): EventNote {
  const isNormal = phase === 'Successful' || phase === 'Terminated' || phase === 'Skipped';
  return {
    regarding: referenceTo(run),
    type: isNormal ? 'Normal' : 'Warning',
    reason: isNormal ? 'Complete' : 'Failed',
    action: 'Measure',
    note: message === '' ? `${subject}: ${phase}` : `${subject}: ${phase}, ${message}`,
  };
}
