/** The first part of a step: the pods to update or to keep, or a weight and a number of canary pods. */
import type { Step } from './types.ts';

type Change = Omit<Step, 'pause' | 'hook' | 'onFailure'>;

/** Their names in a manifest, in the order in which a step is described. */
const CHANGES: Record<keyof Change, string> = {
  partition: 'partition',
  canaryPods: 'canaryReplicas',
  weight: 'weight',
  canaryReplicas: 'canaryReplicas',
};

const listChanges = (step: Change): (keyof Change)[] =>
  (Object.keys(CHANGES) as (keyof Change)[]).filter((field) => step[field] !== undefined);

export const shiftsTraffic = (step: Change): boolean =>
  changesCanary({ ...step, partition: undefined, canaryPods: undefined });

export const changesCanary = (step: Change): boolean => listChanges(step).length > 0;

/** Such as `partition 80%` or `weight 0, canaryReplicas 100%`. It names step log entries, so it must not be reworded. */
export const describeChange = (step: Change): string =>
  listChanges(step)
    .map((field) => `${CHANGES[field]} ${step[field]}`)
    .join(', ');

/** The pods that a step updates: `1 pod`, `10% of the pods` or `all but 2 pods`. */
export function describeSplit({ partition = 0, canaryPods }: Change): string {
  const countPods = (count: number): string => `${count} ${count === 1 ? 'pod' : 'pods'}`;
  if (typeof canaryPods === 'number') return countPods(canaryPods);
  if (canaryPods === undefined && typeof partition === 'number' && partition > 0)
    return `all but ${countPods(partition)}`;
  const percent = canaryPods ? Number.parseInt(canaryPods, 10) : 100 - Number.parseInt(String(partition), 10);
  return percent === 100 ? 'all pods' : `${percent}% of the pods`;
}
