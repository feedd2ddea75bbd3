/** What a status will say of a plan: alike for the look that decides whether it is shown and for the report that writes it. */
import type { Plan } from '../../core/workload/plan/types.ts';
import type { Shown } from '../../core/workload/plan/wave.ts';
import { hooksKey } from '../../core/workload/status/hook-conditions.ts';
import type { Facts } from './plan-input.ts';

/** For `shownKey`. */
export function shownOf({ workload, input }: Pick<Facts, 'workload' | 'input'>, { counts, blockers }: Plan): Shown {
  const { generation = 0 } = workload.metadata;
  const hooks = hooksKey(input.pods, input.hookRuns);
  return { generation, counts, blockers, ...(hooks === undefined ? {} : { hooks }) };
}
