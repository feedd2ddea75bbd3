/** Builds and reads `status.waiting`, which holds as fields what the messages of the conditions say in words. */
import type { Condition } from '../../crds/kubernetes.ts';
import type { StatusCommands, StatusWait } from '../../crds/waiting.ts';
import { findCondition } from '../util/conditions.ts';
import { formatStatusMessage } from '../util/status-message.ts';

export interface WaitingStatus {
  conditions?: Condition[];
  waiting?: StatusWait[];
  commands?: StatusCommands;
}

/** `reason` and `summary` default to the condition's reason and message. */
export type WaitDetails = Partial<Omit<StatusWait, 'conditions'>>;

/** A new workload creates its first pods. `Progressing` then has the same reason as during a rollout. */
export const INITIAL_CREATION = 'InitialCreation';

/** The status with which each condition reports no wait, from the most urgent condition to the least. */
const HEALTHY_STATUS = {
  Stalled: 'False',
  Ready: 'True',
  Blocked: 'False',
  Paused: 'False',
  Degraded: 'False',
  Progressing: 'True',
};

export const toSummary = (text = ''): string => formatStatusMessage(text).replace(/\.$/, '');

/** Conditions with the same message share an entry. */
export function listWaits(conditions: Condition[] = [], describe: (condition: Condition) => WaitDetails): StatusWait[] {
  const waits = new Map<string, StatusWait>();
  for (const [type, healthy] of Object.entries(HEALTHY_STATUS)) {
    const condition = findCondition(conditions, type);
    if (condition === undefined) continue;
    const { reason = condition.reason ?? '', summary = condition.message, verbs, ...details } = describe(condition);
    if (condition.status === healthy && reason !== INITIAL_CREATION) continue;
    const key = condition.message ?? reason;
    const wait: StatusWait = waits.get(key) ?? {
      ...details,
      reason,
      conditions: [],
      summary: toSummary(summary),
      ...(verbs?.length ? { verbs } : {}),
    };
    wait.conditions.push(type);
    waits.set(key, wait);
  }
  return [...waits.values()];
}

export const findWait = (waits: StatusWait[] | undefined, conditionType: string): StatusWait | undefined =>
  waits?.find(({ conditions }) => conditions.includes(conditionType));
