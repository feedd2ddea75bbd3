/** The PodDisruptionBudget of a namespace's servers in use. It only steers preemption and autoscalers: the webhooks are the lock. */
import { HELD_LABEL } from '../../crds/api.ts';
import type { LabelSelector, Pod } from '../../crds/kubernetes.ts';
import { isActive } from '../pods/predicates.ts';

/** The chart has this role exactly while it has the webhooks, so the garbage collector removes the budgets with both. */
export const PROTECTION_ROLE = 'holdfast-protection';

export const isInBudget = (pod: Pod): boolean => pod.metadata.labels?.[HELD_LABEL] === 'true' && isActive(pod);

/**
 * The budget is met, so it raises no alert. `maxUnavailable: 0` would count the replicas that the owners want, and so allow
 * a disruption for each pod that a scale-in waits for.
 */
export const planBudget = (pods: readonly Pod[]): { minAvailable: number; selector: LabelSelector } => ({
  minAvailable: pods.filter(isInBudget).length,
  selector: { matchLabels: { [HELD_LABEL]: 'true' } },
});
