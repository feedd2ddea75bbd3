/**
 * The PodDisruptionBudgets that stand in for the eviction webhook. They select by labels that pods already have, so a
 * claim is protected from its first instant, also without a controller. See docs/adr/0064-closed-paths.md.
 */
import { GUARD_LABEL, HELD_LABEL, PLAYERS_LABEL, STATE_LABEL } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { LabelSelector, Pod } from '../../crds/kubernetes.ts';
import { fleetOf } from '../claims/claim.ts';
import { decideStop } from '../game-stop/decide.ts';
import type { Stop } from '../game-stop/types.ts';
import { isActive } from '../pods/predicates.ts';
import { matchesLabelSelector } from '../util/label-selector.ts';
import { INSTANCE_ID_LABEL, POD_NAME_LABEL } from '../well-known-keys.ts';

type Requirement = NonNullable<LabelSelector['matchExpressions']>[number];

/** A selector has no "or", and the API server answers with an error for a pod that two budgets select. */
const REQUIREMENTS: Record<string, Requirement[]> = {
  'holdfast-fallback-claims': [{ key: STATE_LABEL, operator: 'In', values: ['claimed'] }],
  'holdfast-fallback-players': [
    { key: STATE_LABEL, operator: 'NotIn', values: ['claimed'] },
    { key: PLAYERS_LABEL, operator: 'In', values: ['starting', 'occupied', 'silent'] },
    { key: GUARD_LABEL, operator: 'DoesNotExist' },
  ],
};

/** A namespace with a PlayerGuard always has this one, because on a small cluster the leader fails together with the webhook. */
export const GUARD_BUDGET = 'holdfast-guards';

export const isInGuardBudget = (pod: Pod): boolean => pod.metadata.labels?.[HELD_LABEL] === 'true' && isActive(pod);

/**
 * Unlike the others it is met, so it raises no alert while it stands. `maxUnavailable: 0` would count the replicas that the
 * owners want, and so allow an eviction for each pod that a scale-in waits for.
 */
export const planGuardBudget = (pods: readonly Pod[]): { minAvailable: number; selector: LabelSelector } => ({
  minAvailable: pods.filter(isInGuardBudget).length,
  selector: { matchLabels: { [HELD_LABEL]: 'true' } },
});

export const FALLBACK_BUDGETS: string[] = [...Object.keys(REQUIREMENTS), GUARD_BUDGET];
/** The chart has this role exactly while it has the webhook, so the garbage collector removes the budgets with both. */
export const PATH_CHECK_ROLE = 'holdfast-path-check';

/** No label tells whether the server of any other workload is in use. */
export const hasFallbackBudget = (workload: WorkloadOrGuard): boolean =>
  (workload.spec.players ?? fleetOf(workload)) !== undefined;

export interface Evictable {
  pod: Pod;
  /** From `toEviction`. Also undefined once the cap on drains has passed. */
  stop: Stop | undefined;
}

/** Returns the selector of each budget of one namespace, by name. A pod that the webhook would let go is left out. */
export function planFallbackBudgets(pods: readonly Evictable[]): Map<string, LabelSelector> {
  const plan = ([name, requirements]: [string, Requirement[]]): [string, LabelSelector] => {
    const selected = pods.filter(({ pod }) =>
      matchesLabelSelector({ matchExpressions: requirements }, pod.metadata.labels),
    );
    const { held = [], free = [] } = Object.groupBy(selected, ({ stop }) =>
      stop === undefined || decideStop(stop).next === 'stop' ? 'free' : 'held',
    );
    const exclusions = [INSTANCE_ID_LABEL, POD_NAME_LABEL].flatMap((key): Requirement[] => {
      const valuesOf = (group: Evictable[]): Set<string> =>
        new Set(group.flatMap(({ pod }) => pod.metadata.labels?.[key] ?? []));
      // Pods of two workloads can have the same instance ID.
      const kept = valuesOf(held);
      const values = [...valuesOf(free)].filter((value) => !kept.has(value)).sort();
      return values.length === 0 ? [] : [{ key, operator: 'NotIn', values }];
    });
    return [name, { matchExpressions: [...requirements, ...exclusions] }];
  };
  return new Map(Object.entries(REQUIREMENTS).map(plan));
}
