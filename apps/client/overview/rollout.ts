/** Where a workload's rollout stands, from Kubernetes alone and in the same terms for every kind. */

import { judgeDeployment } from '../../../core/deployment/outcome.ts';
import { isCompleted, readRecord } from '../../../core/deployment/rollout-record.ts';
import type { RolloutOutcome } from '../../../core/outcome/outcome.ts';
import { INITIAL_CREATION } from '../../../core/outcome/waiting.ts';
import { isAborted } from '../../../core/reasons.ts';
import { isPausedByRelease } from '../../../core/rollout/release-gate.ts';
import { toSteps } from '../../../core/rollout/steps-hash.ts';
import type { Step } from '../../../core/rollout/types.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { judgeGameWorkload } from '../../../core/workload/status/outcome.ts';
import type { Deployment, ReplicaSet } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { StatusWait } from '../../../crds/waiting.ts';
import type { PauseReason } from '../../../crds/workload-status.ts';
import { toDeploymentView } from '../workload/deployment-view.ts';
import type { WorkloadView } from '../workload/view.ts';
import { findSince } from './verdict.ts';

export interface Rollout {
  workload: WorkloadView;
  outcome: RolloutOutcome;
  waits: StatusWait[];
  steps: Step[];
  backgroundHook?: string;
  /** Absent unless a rollout workflow is running. */
  open?: OpenRollout;
}

/** Undefined while the status describes an earlier spec. */
export const findOutcomeWait = ({ waits, outcome }: Rollout): StatusWait | undefined =>
  waits.find(({ reason }) => reason === outcome.reason);

/** The API server refuses pods of the spec's template, so no rollout to it runs. */
export const hasInvalidTemplate = ({ workload }: Pick<Rollout, 'workload'>): boolean =>
  findCondition(workload.status?.conditions, 'Progressing')?.reason === 'InvalidTemplate';

export interface OpenRollout {
  revision: string;
  /** Equal to the number of steps during the update of the remaining pods. Absent without steps. */
  step?: number;
  isAborted: boolean;
  /** It goes to the stable revision, so it has no steps and nothing to abort to. */
  isRollback: boolean;
  pause?: { reason: PauseReason; since?: string; until?: string };
  /** That of the current step. */
  hookRun?: string;
}

const OPEN_REASONS: readonly string[] = [
  'RolloutInProgress',
  'RolloutPaused',
  'RolloutAborted',
  'ProgressDeadlineExceeded',
];

export function fromGameWorkload(workload: GameWorkload): Rollout {
  const { currentRevision, updateRevision, currentStepIndex: step, ...status } = workload.status ?? {};
  const steps = toSteps(workload.spec);
  const backgroundHook = workload.spec.updateStrategy?.canary?.backgroundHook?.templateName;
  const waits = status.waiting ?? [];
  const rollout = { workload, waits, outcome: judgeGameWorkload(workload), steps, backgroundHook };
  if (!updateRevision || !currentRevision) return rollout;
  const isRollback = updateRevision === currentRevision;
  const progressing = findCondition(status.conditions, 'Progressing');
  // The first pods are created without a rollout, under the same reason.
  const isMoving =
    OPEN_REASONS.includes(progressing?.reason ?? '') && !waits.some(({ reason }) => reason === INITIAL_CREATION);
  if (isRollback && !isMoving && status.release === undefined) return rollout;
  const stopped = status.pauseConditions?.[0];
  const seconds = stopped?.reason === 'PausedByCanaryPauseStep' ? steps[step ?? 0]?.pause?.durationSeconds : undefined;
  const endsAtMs = Date.parse(stopped?.startTime ?? '') + 1000 * (seconds ?? Number.NaN);
  const isAtGate = status.conditions?.some(({ type, reason }) => type === 'Paused' && reason === 'PausedByRelease');
  const gate = { reason: 'PausedByRelease', since: findSince(status.conditions, 'Paused', 'True') } as const;
  const open: OpenRollout = {
    revision: updateRevision,
    step: steps.length === 0 || isRollback ? undefined : step,
    isRollback,
    isAborted: isAborted(status),
    pause: isAtGate ? gate : stopped && { reason: stopped.reason, since: stopped.startTime, until: toTime(endsAtMs) },
    hookRun: status.canary?.currentStepHookRun,
  };
  return { ...rollout, open };
}

/** `sets` are the Deployment's own, by ascending revision. */
export async function fromDeployment(deployment: Deployment, sets: ReplicaSet[]): Promise<Rollout> {
  const workload = await toDeploymentView(deployment, sets);
  const steps = toSteps(workload.spec);
  const backgroundHook = workload.spec.updateStrategy?.canary?.backgroundHook?.templateName;
  const rollout = {
    workload,
    waits: workload.status?.waiting ?? [],
    outcome: judgeDeployment(deployment, sets),
    steps,
    backgroundHook,
  };
  const record = readRecord(deployment);
  if (record?.last === undefined || isCompleted(record)) return rollout;
  const { phase, stepIndex, stepCount, pause, hookRun } = record.last.view;
  const isRollback = record.from === record.to;
  const gate = isPausedByRelease(record.last.view) ? ({ reason: 'PausedByRelease' } as const) : undefined;
  const open: OpenRollout = {
    revision: record.to,
    step: stepCount === 0 || isRollback ? undefined : stepIndex,
    isRollback,
    isAborted: phase === 'Aborted',
    pause: pause ? { reason: pause.reason, since: toTime(pause.startedAtMs), until: toTime(pause.endsAtMs) } : gate,
    hookRun,
  };
  return { ...rollout, open };
}

function toTime(ms: number | undefined): string | undefined {
  const time = new Date(ms ?? Number.NaN);
  return Number.isNaN(time.getTime()) ? undefined : time.toISOString();
}
