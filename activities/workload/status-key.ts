/** The input of the status key, shared so that `observe` and `report` agree on whether the status is up to date. */
import type { Plan } from '../../core/workload/plan/types.ts';
import type { Shown } from '../../core/workload/plan/wave.ts';
import { hooksKey } from '../../core/workload/status/hook-conditions.ts';
import type { Facts } from './plan-input.ts';

export function shownOf({ workload, input }: Pick<Facts, 'workload' | 'input'>, { counts, blockers }: Plan): Shown {
  const { generation = 0 } = workload.metadata;
  const hooks = hooksKey(input.pods, input.hookRuns);
  return { generation, counts, blockers, ...(hooks === undefined ? {} : { hooks }) };
}
