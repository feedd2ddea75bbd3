/** The input of the status key, shared so that `observe` and `report` agree on whether the status is up to date. */
import { describeUnseen } from '../../core/players/unseen.ts';
import type { Plan } from '../../core/workload/plan/types.ts';
import type { StatusKeyInput } from '../../core/workload/plan/wave.ts';
import { hashHookConditions } from '../../core/workload/status/hook-conditions.ts';
import type { ObservedState } from './plan-input.ts';

export function buildStatusKeyInput(
  { workload, input }: Pick<ObservedState, 'workload' | 'input'>,
  { counts, blockers, trouble, unseenServers }: Plan,
): StatusKeyInput {
  const { generation = 0, namespace } = workload.metadata;
  const hooks = hashHookConditions(input.pods, input.hookRuns);
  const unseen = unseenServers && describeUnseen(namespace, unseenServers);
  return { generation, counts, blockers, trouble, unseen, ...(hooks === undefined ? {} : { hooks }) };
}
