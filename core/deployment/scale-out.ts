/** Plans the only change that outage mode makes to a Deployment: more pods in a ReplicaSet that already exists. */
import type { ReplicaSet } from '../../crds/deployment.ts';
import { isTerminating } from '../pods/predicates.ts';
import { sizeAnnotations } from './new-replica-set.ts';
import { isActive, lowestRevisionFirst, sizeOf, sumOf } from './replica-sets.ts';
import { type RolloutRecord, readRecord } from './rollout-record.ts';
import { isScalingEvent } from './scaling.ts';
import { buildSnapshot } from './snapshot.ts';
import type { DeploymentAction, DeploymentInput } from './types.ts';

export function planScaleOut(input: DeploymentInput): Extract<DeploymentAction, { type: 'update' }> | undefined {
  const { sets, budget } = buildSnapshot({ ...input, isBootstrap: true });
  const record = readRecord(input.deployment);
  const missing = budget.replicas - sumOf(sets, sizeOf);
  // A rollout lowers the total too, and filling that gap would advance or undo it.
  const isScaled = sets.some(isActive) ? isScalingEvent(sets, budget.replicas) : record === undefined;
  const chosen = chooseReplicaSet(sets, record);
  if (missing <= 0 || !isScaled || chosen === undefined || isTerminating(input.deployment)) return undefined;
  const updates = [chosen, ...sets.filter((set) => set !== chosen && isActive(set))].map((set) => ({
    set,
    replicas: sizeOf(set) + (set === chosen ? missing : 0),
    annotations: sizeAnnotations(budget),
  }));
  return { type: 'update', updates };
}

/** The stable ReplicaSet of a rollout, while it has pods. Otherwise the largest, and among equals the latest. */
function chooseReplicaSet(sets: ReplicaSet[], record: RolloutRecord | undefined): ReplicaSet | undefined {
  const stable = sets.find((set) => set.metadata.name === record?.from && isActive(set));
  return stable ?? sets.toSorted((a, b) => sizeOf(a) - sizeOf(b) || lowestRevisionFirst(a, b)).at(-1);
}
