/** Reads and edits a Deployment's conditions. Conditions of other controllers are preserved. */
import type { Deployment, DeploymentCondition } from '../../crds/deployment.ts';
import { findCondition, transitionTime } from '../util/conditions.ts';
import { formatRfc3339 } from '../util/timestamps.ts';

export const conditionsOf = ({ status }: Deployment): DeploymentCondition[] => status?.conditions ?? [];

export type NewCondition = Required<Pick<DeploymentCondition, 'status' | 'reason' | 'message'>>;

/** Removes the condition if `next` is undefined. An equal condition keeps its times, unless `isRenewed`. */
export function withCondition(
  conditions: DeploymentCondition[],
  type: string,
  next: (NewCondition & { isRenewed?: boolean }) | undefined,
  nowMs: number,
): DeploymentCondition[] {
  if (next === undefined) return conditions.filter((condition) => condition.type !== type);
  const { status, reason, message, isRenewed } = next;
  const current = findCondition(conditions, type);
  if (!isRenewed && current?.status === status && current.reason === reason && current.message === message)
    return conditions;
  const lastTransitionTime = transitionTime({ type, status }, conditions, nowMs);
  const stamped = { type, status, reason, message, lastTransitionTime, lastUpdateTime: formatRfc3339(nowMs) };
  return current === undefined ? [...conditions, stamped] : conditions.with(conditions.indexOf(current), stamped);
}
