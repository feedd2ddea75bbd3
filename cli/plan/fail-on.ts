/** The conditions of `--fail-on`. */
import type { ObjectPlan } from '../../client/plan/types.ts';
import type { PodAction } from '../../core/preview/types.ts';

const has = ({ workload }: ObjectPlan, ...actions: PodAction[]): boolean =>
  actions.some((action) => (workload?.totals[action] ?? 0) > 0);

const interruptsVm = ({ vm }: ObjectPlan): boolean =>
  vm?.power === 'restart' || vm?.power === 'stop' || vm?.machineChange?.appliesAt === 'release';

/** Whoever forbids a restart also forbids a recreation. */
const CONDITIONS = {
  recreate: (plan: ObjectPlan): boolean => has(plan, 'recreate', 'surgeDelete'),
  restart: (plan: ObjectPlan): boolean => has(plan, 'recreate', 'surgeDelete', 'restart') || interruptsVm(plan),
  'scale-in': ({ workload }: ObjectPlan): boolean => (workload?.totals.scaleIn ?? 0) > (workload?.earlierScaleIn ?? 0),
  blocked: ({ blockers }: ObjectPlan): boolean => blockers.length > 0,
};

export type FailCondition = keyof typeof CONDITIONS;
export const FAIL_CONDITIONS = Object.keys(CONDITIONS) as FailCondition[];

/** The open rollout of an unchanged object goes on without the apply, unless the apply ends its wait. */
export const findMatches = (plans: readonly ObjectPlan[], condition: FailCondition): ObjectPlan[] =>
  plans.filter((plan) => (plan.change !== 'none' || plan.affectedBy !== undefined) && CONDITIONS[condition](plan));
