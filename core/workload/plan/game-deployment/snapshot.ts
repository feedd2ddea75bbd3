/** Extends the plan snapshot with the state specific to a GameDeployment. */

import { parseIndexRequest } from '../../../pods/pod-index.ts';
import { getBatchLimit } from '../create-batch.ts';
import { listDrainedPods } from '../leave-services.ts';
import { getActivePartition, resolveDeploymentLimits } from '../limits.ts';
import { isDown, isOnUnreachableNode, isServingMidUpdate, type PodView } from '../pod-view.ts';
import { buildPlanSnapshot, type PlanSnapshot } from '../snapshot.ts';
import type { PlanInput } from '../types.ts';
import { countUncreatable } from '../uncreatable-pods.ts';
import { filterDisruptedByUpdate } from '../updates.ts';
import { createFleetBudget, findPodsToRemove, getGuardedPartition, resolveFleetLimits } from './fleet.ts';
import { findMisnumberedPods, findPodsToRenumber } from './indexes.ts';
import { findOutdatedServers } from './outdated-servers.ts';
import { findPodsOutsideBuffer, isOutsideBuffer } from './outside-buffer.ts';
import type { DeploymentSnapshot } from './types.ts';

/** Returns the pods that are deleted regardless of `replicas`. */
export const getPodsToReplace = ({ listed, misnumbered }: DeploymentSnapshot): ReadonlySet<PodView> =>
  listed.size + misnumbered.size === 0 ? NO_PODS : new Set([...listed, ...misnumbered]);

const NO_PODS: ReadonlySet<PodView> = new Set();

/** Counts the old pods that the partition allows to be updated. */
export const countBeyondPartition = ({ old, limits }: PlanSnapshot): number =>
  Math.max(0, old.length - limits.partition);

/** Counts the surge pods allowed now: those for the update, unless it is paused, and one for each pod to replace. */
export const countUsableSurge = ({
  isPaused,
  surge,
  drained,
  listed,
  misnumbered,
  limits,
}: DeploymentSnapshot): number =>
  Math.min(limits.maxSurge, (isPaused ? 0 : surge) + drained + listed.size + misnumbered.size);

function findListedPods({ active }: PlanSnapshot, podsToDelete: readonly string[] = []): ReadonlySet<PodView> {
  const names = new Set(podsToDelete);
  return new Set(names.size === 0 ? [] : active.filter(({ name }) => names.has(name)));
}

/**
 * Ignores the partition during a batched initial creation if all stable pods are broken or unreachable. Otherwise the
 * partition would keep those pods, and the next batch would wait for them forever.
 */
function getEffectivePartition({ input, active, old, limits, isPaused, stable }: PlanSnapshot): number {
  const isInBatches = Number.isFinite(getBatchLimit(input, active));
  if (isPaused || !isInBatches) return limits.partition;
  const mayServe = (view: PodView) => view.revision === stable && !isDown(view) && !isOnUnreachableNode(view);
  return old.some(mayServe) ? limits.partition : 0;
}

type ReplicaSnapshot = PlanSnapshot & Pick<DeploymentSnapshot, 'outside' | 'toRemove' | 'outdated' | 'asked'>;

/** Resolves which pods are replicas, and their limits. */
function buildReplicaSnapshot(input: PlanInput): ReplicaSnapshot {
  const { spec } = input.workload;
  const partition = getActivePartition(input);
  const inSpec = resolveDeploymentLimits(spec, partition);
  const asked = { replicas: inSpec.replicas, partition: inSpec.partition };
  const outside = findPodsOutsideBuffer(input);
  const base = buildPlanSnapshot(input, {
    limits: outside ? resolveFleetLimits(input, outside) : inSpec,
    partition,
    isOutsideBuffer: outside && ((pod) => isOutsideBuffer(pod, outside)),
  });
  const snapshot = { ...base, limits: { ...base.limits, partition: getEffectivePartition(base) }, asked };
  if (outside === undefined) return { ...snapshot, toRemove: new Map() };
  const outdated = findOutdatedServers(snapshot, input, outside);
  const reasons = outdated.map((view) => [view, `${view.revision} is outdated`] as const);
  const claims = {
    ...snapshot,
    outside,
    outdated,
    toRemove: new Map([...reasons, ...findPodsToRemove(snapshot, input, outside)]),
  };
  return spec.fleet === undefined ? claims : { ...claims, budget: createFleetBudget(claims) };
}

export function buildDeploymentSnapshot(input: PlanInput): DeploymentSnapshot {
  const { spec } = input.workload;
  const snapshot = buildReplicaSnapshot(input);
  const { limits } = snapshot;
  const listed = findListedPods(snapshot, spec.scaleStrategy?.podsToDelete);
  const indexing = spec.fleet
    ? parseIndexRequest(input.workload, spec.fleet.maxPods, 'fleet.maxPods')
    : parseIndexRequest(input.workload, snapshot.asked.replicas);
  const leaving = new Set([...listed, ...findPodsToRenumber({ active: snapshot.active, indexing, listed })]);
  const staying = leaving.size === 0 ? snapshot.old : snapshot.old.filter((view) => !leaving.has(view));
  const disrupted = limits.maxSurge === 0 ? [] : filterDisruptedByUpdate(snapshot, staying);
  const beyond = Math.min(countBeyondPartition({ ...snapshot, old: staying }), disrupted.length);
  const partlyUpdated = snapshot.updating.filter(
    (view) => view.revision === snapshot.target && isServingMidUpdate(view),
  );
  const surge = snapshot.isOnDelete ? 0 : Math.min(limits.maxSurge, beyond + partlyUpdated.length);
  // The surge follows the real partition, because surge pods are how a guarded fleet tries the target revision.
  const guarded = spec.fleet ? { ...limits, partition: getGuardedPartition(snapshot, surge) } : limits;
  const indexed = {
    ...snapshot,
    limits: guarded,
    input,
    listed,
    indexing,
    surge,
    drained: Math.min(limits.maxSurge, listDrainedPods(snapshot).length),
    uncreatable: countUncreatable(snapshot, snapshot.active.length + snapshot.terminal.length),
  };
  return { ...indexed, misnumbered: findMisnumberedPods(indexed) };
}
