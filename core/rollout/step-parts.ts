/** The first part of a step: a partition, or a weight and a number of canary pods. */
import type { Step } from './types.ts';

type Change = Omit<Step, 'pause' | 'hook' | 'onFailure'>;

/** In the order in which a step is described. */
const CHANGES: Record<keyof Change, true> = { partition: true, weight: true, canaryReplicas: true };

const listChanges = (step: Change): (keyof Change)[] =>
  (Object.keys(CHANGES) as (keyof Change)[]).filter((field) => step[field] !== undefined);

export const shiftsTraffic = (step: Change): boolean => changesCanary({ ...step, partition: undefined });

export const changesCanary = (step: Change): boolean => listChanges(step).length > 0;

/** Such as `partition 80%` or `weight 0, canaryReplicas 100%`. It names step log entries, so it must not be reworded. */
export const describeChange = (step: Change): string =>
  listChanges(step)
    .map((field) => `${field} ${step[field]}`)
    .join(', ');
