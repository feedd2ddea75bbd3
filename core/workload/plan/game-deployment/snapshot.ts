/** Extends the plan snapshot with the state specific to a GameDeployment. */
import { indexRequestOf } from '../../../pods/pod-index.ts';
import { batchLimit } from '../create-batch.ts';
import { partitionInForce, resolveNumbers } from '../limits.ts';
import { isDown, isHalfWay, isOnLostNode, type PodView } from '../pod-view.ts';
import { assess, type Situation } from '../snapshot.ts';
import type { PlanInput } from '../types.ts';
import { toBeUpdated } from '../updates.ts';
import { misnumbered, withoutPlace } from './indexes.ts';
import type { DeploymentSituation } from './types.ts';

/** Returns the pods that are deleted regardless of `replicas`. */
export const replacedOf = ({ listed, misnumbered }: DeploymentSituation): ReadonlySet<PodView> =>
  listed.size + misnumbered.size === 0 ? NO_PODS : new Set([...listed, ...misnumbered]);

const NO_PODS: ReadonlySet<PodView> = new Set();

/** Counts the old pods that the partition allows to be updated. */
export const beyondPartition = ({ old, numbers: limits }: Situation): number =>
  Math.max(0, old.length - limits.partition);

/** Counts the surge pods allowed now: those for the update, unless it is paused, and one for each pod to replace. */
export const usableSurge = ({ isPaused, surge, listed, misnumbered, numbers: limits }: DeploymentSituation): number =>
  Math.min(limits.maxSurge, (isPaused ? 0 : surge) + listed.size + misnumbered.size);

function findListedPods({ active }: Situation, podsToDelete: readonly string[] = []): ReadonlySet<PodView> {
  const names = new Set(podsToDelete);
  return new Set(names.size === 0 ? [] : active.filter(({ name }) => names.has(name)));
}

/**
 * Ignores the partition during a batched initial creation if all stable pods are broken or unreachable. Otherwise the
 * partition would keep those pods, and the next batch would wait for them forever.
 */
function getEffectivePartition({ input, active, old, numbers: limits, isPaused, stable }: Situation): number {
  const isInBatches = Number.isFinite(batchLimit(input, active));
  if (isPaused || !isInBatches) return limits.partition;
  const mayServe = (view: PodView) => view.revision === stable && !isDown(view) && !isOnLostNode(view);
  return old.some(mayServe) ? limits.partition : 0;
}

export function assessDeployment(input: PlanInput): DeploymentSituation {
  const { spec } = input.workload;
  const partition = partitionInForce(input);
  const base = assess(input, { numbers: resolveNumbers(spec, partition), partition });
  const limits = { ...base.numbers, partition: getEffectivePartition(base) };
  const snapshot: Situation = { ...base, numbers: limits };
  const listed = findListedPods(snapshot, spec.scaleStrategy?.podsToDelete);
  const indexing = indexRequestOf(input.workload, limits.replicas);
  const leaving = new Set([...listed, ...withoutPlace({ active: snapshot.active, indexing, listed })]);
  const staying = leaving.size === 0 ? snapshot.old : snapshot.old.filter((view) => !leaving.has(view));
  const beyond = Math.min(beyondPartition({ ...snapshot, old: staying }), toBeUpdated(snapshot, staying).length);
  const partlyUpdated = snapshot.underWay.filter((view) => view.revision === snapshot.target && isHalfWay(view));
  const surge = snapshot.isByHand ? 0 : Math.min(limits.maxSurge, beyond + partlyUpdated.length);
  const indexed = { ...snapshot, input, listed, indexing, surge };
  return { ...indexed, misnumbered: misnumbered(indexed) };
}
