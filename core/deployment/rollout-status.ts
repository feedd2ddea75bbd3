/** The conditions that Holdfast adds to a Deployment in both modes: `Paused`, `Stalled` and the rollout record. */
import type { DeploymentCondition } from '../../crds/deployment.ts';
import { NEEDS_ATTENTION } from '../outcome/attention.ts';
import { isPausedByRelease } from '../rollout/release-gate.ts';
import { findCondition } from '../util/conditions.ts';
import type { EventNote } from '../util/events.ts';
import { formatStatusMessage } from '../util/status-message.ts';
import { conditionsOf, withCondition } from './conditions.ts';
import { findMissedDeadline } from './events.ts';
import { isPausedByUser } from './forms.ts';
import { RECORD_CONDITION, withRecord } from './rollout-record.ts';
import type { Snapshot } from './snapshot.ts';
import type { Problem } from './types.ts';

const EVENT_TYPES = { Paused: 'Normal', Stalled: 'Warning' } as const;
export const OWN_CONDITIONS: readonly string[] = [RECORD_CONDITION, NEEDS_ATTENTION, ...Object.keys(EVENT_TYPES)];

export const SCALED_TO_ZERO: Problem = {
  reason: 'ScaledToZero',
  message: 'The canary needs pods, and continues when the Deployment is scaled up',
};

export const NOTHING_TO_RETURN_TO = 'Aborted, but there is no earlier ReplicaSet to return to';

interface RolloutStatus {
  conditions: DeploymentCondition[];
  /** One for each condition that is new or has changed. */
  events: EventNote[];
}

export function withRolloutStatus(snapshot: Snapshot, base: DeploymentCondition[]): RolloutStatus {
  const { deployment, input, record, stable } = snapshot;
  const lacksStable = (record?.last?.view.phase === 'Aborted' && stable === undefined) || undefined;
  const problems = { Paused: findPause(snapshot), Stalled: findStall(snapshot) };
  let conditions = withRecord(base, record && { ...record, lacksStable }, input.nowMs);
  const events = findMissedDeadline(deployment, base);
  for (const type of ['Paused', 'Stalled'] as const) {
    const problem = problems[type] && { ...problems[type], message: formatStatusMessage(problems[type].message) };
    conditions = withCondition(conditions, type, problem && { status: 'True', ...problem }, input.nowMs);
    if (problem !== undefined && isNew(problem, findCondition(conditionsOf(deployment), type)))
      events.push(toEvent(snapshot, EVENT_TYPES[type], problem));
  }
  return { conditions, events };
}

/** The message of an abort changes once the pods are back, but it is still the same abort. */
const isNew = ({ reason, message }: Problem, stored: DeploymentCondition | undefined): boolean =>
  reason === 'RolloutAborted' ? stored?.reason !== reason : stored?.message !== message;

function toEvent({ record }: Snapshot, type: EventNote['type'], problem: Problem): EventNote {
  const isLeftWaiting = problem.reason === 'PausedByRelease' && record?.last?.view.release?.deletedAtMs !== undefined;
  return isLeftWaiting ? { ...problem, type: 'Warning', reason: 'ReleaseDeleted' } : { ...problem, type };
}

function findPause({ deployment, record, prewarmHold, awaitsReplicas }: Snapshot): Problem | undefined {
  if (prewarmHold !== undefined) return prewarmHold;
  const view = record?.last?.view;
  if (view !== undefined && isPausedByRelease(view)) return { reason: 'PausedByRelease', message: view.message };
  if (awaitsReplicas && view?.pause === undefined) return SCALED_TO_ZERO;
  // `spec.paused` already shows in the Progressing condition.
  return view?.pause === undefined || isPausedByUser(deployment)
    ? undefined
    : { reason: view.pause.reason, message: view.message };
}

function findStall(snapshot: Snapshot): Problem | undefined {
  const { input, problem, prewarmHold, record, stable, traffic } = snapshot;
  const view = record?.last?.view;
  if (problem !== undefined) return problem;
  const { obstacle } = input;
  if (obstacle !== undefined && obstacle.reason !== 'OldPodsRunning') return { ...obstacle, reason: obstacle.reason };
  if (prewarmHold?.reason === 'PrewarmFailed') return prewarmHold;
  if (view?.phase === 'Aborted') {
    const message = stable === undefined ? `${NOTHING_TO_RETURN_TO}; change the template to continue` : view.message;
    return { reason: 'RolloutAborted', message };
  }
  if (view?.pause?.reason === 'PausedByStepBasedHook') return { reason: 'HookFailed', message: view.message };
  return traffic?.stall;
}
