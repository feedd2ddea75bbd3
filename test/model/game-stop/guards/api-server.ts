/** What the API server does with a deletion or an eviction besides calling Holdfast: the chart's webhooks, and the guards' budget. */

import { isReady } from '../../../../core/pods/predicates.ts';
import type { planBudget } from '../../../../core/protection/budget.ts';
import { matchesLabelSelector } from '../../../../core/util/label-selector.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { hasEnded } from '../containers.ts';

type Budget = ReturnType<typeof planBudget>;

const isInBudget = ({ metadata }: Pod, { selector }: Budget): boolean =>
  matchesLabelSelector(selector, metadata.labels);

/** The API server asks no budget about a Pending pod. */
export function isRefusedByBudget(pod: Pod, pods: Pod[], budget: Budget): boolean {
  if (!isInBudget(pod, budget) || pod.status?.phase === 'Pending') return false;
  const spare = pods.filter((each) => isInBudget(each, budget) && isReady(each)).length - budget.minAvailable;
  return isReady(pod) ? spare < 1 : spare < 0 || budget.minAvailable === 0;
}

/** The policy of deploy/manifests/world-policy.ts. The model has one workload, and loses no node. */
export const isRefusedByWorldPolicy = (pods: Pod[]): boolean =>
  pods.some((pod) => hasWorldLabel(pod) && !hasEnded(pod));

export const hasWorldLabel = ({ metadata }: Pod): boolean =>
  metadata.labels?.['holdfast.dev/shared-volume'] !== undefined;
