/** The input of the status key, shared so that `observe` and `report` agree on whether the status is up to date. */
import type { Plan } from '../../core/workload/plan/types.ts';
import type { StatusKeyInput } from '../../core/workload/plan/wave.ts';
import { hashHookConditions } from '../../core/workload/status/hook-conditions.ts';
import type { ObservedState } from './plan-input.ts';

export function buildStatusKeyInput(
  { workload, input }: Pick<ObservedState, 'workload' | 'input'>,
  { counts, blockers, trouble }: Plan,
): StatusKeyInput {
  const { generation = 0 } = workload.metadata;
  // Saves a pass over all pods: a listed pod has a mark for its move, or a HookRun.
  const hooks =
    counts.waiting + input.hookRuns.length === 0 ? undefined : hashHookConditions(input.pods, input.hookRuns);
  // The key has only the start of a trouble's message, and this one ends with the names of pods.
  const unseen = trouble?.reason === 'ServerSilent' ? trouble.message : undefined;
  return { generation, counts, blockers, trouble, unseen, ...(hooks === undefined ? {} : { hooks }) };
}
