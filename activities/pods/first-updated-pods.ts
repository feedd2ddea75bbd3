/** Asks the updated servers just before a rollout takes a further one. See core/workload/plan/rollout-hold.ts. */

import { isNodeReady } from '../../core/pods/predicates.ts';
import { listFirstUpdatedPods } from '../../core/workload/plan/rollout-hold.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { countPlayers, labelIfOccupied, tryLabel } from '../players/count.ts';
import { listControlled } from '../ports.ts';
import type { MoveSources } from '../workload/plan-input.ts';
import type { CheckContext } from './check-context.ts';

/** The moves of a wave share one round of queries. */
const ROUNDS = new WeakMap<MoveSources, Promise<boolean>>();

export function doFirstUpdatedPodsAnswer(context: CheckContext): Promise<boolean> {
  const round = ROUNDS.get(context.observed) ?? askFirstUpdatedPods(context);
  ROUNDS.set(context.observed, round);
  return round;
}

/** The label `silent` holds the next plan, until the leader gets an answer again. */
async function askFirstUpdatedPods({ ports, tools, observed, results }: CheckContext): Promise<boolean> {
  const { workload } = observed;
  const { allowance, stableRevision } = observed.input;
  if (allowance === null || allowance.revision === stableRevision) return true;
  const pods = listControlled(ports.stores.pods, workload);
  const hasReadyNode = ({ spec }: Pod): boolean => {
    const node = ports.stores.nodes.get({ name: spec.nodeName ?? '' });
    return node !== undefined && isNodeReady(node);
  };
  const answers = listFirstUpdatedPods(pods, allowance.revision, hasReadyNode).map(async (pod) => {
    const count = await countPlayers(ports, pod, workload);
    if (tools.fence.isOpen(false))
      results.recordVersion(
        'pods',
        await (count === 'silent'
          ? tryLabel(ports, pod, workload, count)
          : labelIfOccupied(ports, pod, workload, count)),
      );
    return count !== 'silent';
  });
  return (await Promise.all(answers)).every(Boolean);
}
