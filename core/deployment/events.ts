/** The events for the start, the deadline and the end of a Deployment's rollout. */
import type { Deployment, DeploymentCondition } from '../../crds/deployment.ts';
import { findCondition } from '../util/conditions.ts';
import type { EventNote } from '../util/events.ts';
import { conditionsOf } from './conditions.ts';
import { isCompleted, type RolloutRecord } from './rollout-record.ts';

export function describeStart({ from, to }: RolloutRecord): EventNote {
  const message = from === to ? `Rollout to ${to}.` : `Rollout from ${from} to ${to}.`;
  return { type: 'Normal', reason: 'RolloutStarted', message };
}

export function findCompletion(
  before: RolloutRecord | undefined,
  after: RolloutRecord | undefined,
): EventNote | undefined {
  if (isCompleted(before) || !isCompleted(after)) return undefined;
  return { type: 'Normal', reason: 'RolloutCompleted', message: `The rollout to ${after?.to} is complete.` };
}

/** A missed deadline shows only in the `Progressing` condition. */
export function findMissedDeadline(deployment: Deployment, next: DeploymentCondition[]): EventNote[] {
  const { reason, message = '' } = findCondition(next, 'Progressing') ?? {};
  const isNew = findCondition(conditionsOf(deployment), 'Progressing')?.reason !== reason;
  return isNew && reason === 'ProgressDeadlineExceeded' ? [{ type: 'Warning', reason, message }] : [];
}
