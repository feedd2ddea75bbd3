/** Plans the next change to the sizes of a Deployment's ReplicaSets, which may be the creation of the new one. */
import type { ReplicaSet } from '../../crds/deployment.ts';
import { hasCanaryAnnotation, isPausedByUser } from './forms.ts';
import { differs, heldLabelsFor } from './labels.ts';
import { sizeAnnotations } from './new-replica-set.ts';
import { isActive, type Sizes, sizeOf, sumOf } from './replica-sets.ts';
import { scaleToward, stepToward } from './rolling.ts';
import { isAborted } from './rollout-record.ts';
import { isScalingEvent, scale } from './scaling.ts';
import { exists, type Snapshot } from './snapshot.ts';
import type { DeploymentAction, ReplicaSetUpdate } from './types.ts';

export function planSizes(snapshot: Snapshot): DeploymentAction | undefined {
  if (snapshot.traffic) return planTrafficGoals(snapshot);
  const scaling = needsScaling(snapshot) ? toUpdate(snapshot, scaleOnly(snapshot)) : undefined;
  if (scaling !== undefined || snapshot.isBlocked) return scaling;
  return snapshot.budget.isRolling ? planRollingUpdate(snapshot) : planRecreate(snapshot);
}

/** The goals need no budget, because the stable revision keeps all its pods. */
function planTrafficGoals(snapshot: Snapshot): DeploymentAction | undefined {
  const { goals, target, isBlocked } = snapshot;
  const update = toUpdate(
    snapshot,
    new Map([...goals].filter(([set, size]) => exists(set) && (isActive(set) || size > 0))),
  );
  return (
    update ??
    (exists(target) || isBlocked || !goals.has(target) ? undefined : toCreate(snapshot, goals.get(target) ?? 0))
  );
}

/** A running canary follows its partition instead, once its ReplicaSet exists. */
function needsScaling({ deployment, input, sets, budget, isBlocked, partition, target }: Snapshot): boolean {
  if (!isBlocked) return (partition === 0 || !exists(target)) && isScalingEvent(sets, budget.replicas);
  // Between scaling events, the native controller fills a paused rollout up to its surge. A paused canary is left alone.
  const isNativePause = input.mode === 'replace' && isPausedByUser(deployment) && partition === 0;
  const total = sumOf(sets, sizeOf);
  return isNativePause || isScalingEvent(sets, budget.replicas) || total < budget.replicas || total > budget.maxTotal;
}

function scaleOnly(snapshot: Snapshot): Sizes {
  const { deployment, sets, budget, target, stable, partition, goals, prewarmHold } = snapshot;
  const active = sets.filter(isActive);
  if (snapshot.isUnadmitted && exists(stable ?? target)) return scaleUnadmitted(snapshot, stable ?? target);
  const isStableEmpty = stable !== undefined && !isActive(stable);
  if (partition > 0 && active.length > (isStableEmpty ? 0 : 1))
    return withCurrentSizes(active, scaleToward(sets, new Map([...goals].filter(([set]) => exists(set))), budget));
  const preferred = partition > 0 || prewarmHold !== undefined ? stable : [target].find(exists);
  return spareAbandoned(snapshot, scale({ sets, preferred, budget, statusReplicas: deployment.status?.replicas ?? 0 }));
}

/** Adds pods at the stable revision, and removes those of other revisions first. It replaces none. */
export function scaleUnadmitted({ sets, budget }: Snapshot, stable: ReplicaSet): Sizes {
  const active = sets.filter(isActive);
  // Recreate never runs two revisions at once.
  if (active.length === 1 && !budget.isRolling) return new Map([[active[0]!, budget.replicas]]);
  let surplus = sumOf(sets, sizeOf) - budget.replicas;
  if (surplus < 0) return withCurrentSizes(active, new Map([[stable, sizeOf(stable) - surplus]]));
  const sizes: Sizes = new Map();
  for (const set of active.toSorted((left, right) => Number(left === stable) - Number(right === stable))) {
    const removed = Math.min(surplus, sizeOf(set));
    sizes.set(set, sizeOf(set) - removed);
    surplus -= removed;
  }
  return sizes;
}

/** Proportional scaling would start pods of an aborted or abandoned canary. The stable ReplicaSet gets them instead. */
function spareAbandoned({ deployment, record, budget, stable, target }: Snapshot, sizes: Sizes): Sizes {
  const heir = stable ?? target;
  const isCanary = hasCanaryAnnotation(deployment) || isAborted(record);
  if (!isCanary || record === undefined || !exists(heir)) return sizes;
  const spared = new Map(sizes);
  for (const [set, size] of sizes) {
    if (set === heir || set === target || size <= sizeOf(set)) continue;
    spared.set(set, sizeOf(set));
    spared.set(heir, Math.min(budget.replicas, (spared.get(heir) ?? sizeOf(heir)) + size - sizeOf(set)));
  }
  return spared;
}

function planRollingUpdate(snapshot: Snapshot): DeploymentAction | undefined {
  const { sets, goals, budget, target } = snapshot;
  const sizes = stepToward(sets, goals, budget);
  if (!exists(target)) return toCreate(snapshot, sizes.get(target) ?? 0);
  return toUpdate(snapshot, withCurrentSizes(sets.filter(isActive), sizes));
}

/** Gets the annotations of unchanged ReplicaSets refreshed too. Stale ones would look like a scaling event. */
const withCurrentSizes = (active: ReplicaSet[], sizes: Sizes): Sizes =>
  new Map([...active.map((set) => [set, sizeOf(set)] as const), ...sizes]);

function planRecreate(snapshot: Snapshot): DeploymentAction | undefined {
  const { sets, budget, target } = snapshot;
  const old = sets.filter((set) => set !== target);
  if (old.some(isActive)) return toUpdate(snapshot, new Map(old.filter(isActive).map((set) => [set, 0])));
  if (sumOf(old, ({ status }) => status?.replicas) > 0) return undefined;
  if (exists(target) && sizeOf(target) === budget.replicas) return undefined;
  const action = exists(target)
    ? toUpdate(snapshot, new Map([[target, budget.replicas]]))
    : toCreate(snapshot, budget.replicas);
  return action && { ...action, afterOldPods: old };
}

type ActionOf<T extends DeploymentAction['type']> = Extract<DeploymentAction, { type: T }>;

function toCreate(snapshot: Snapshot, replicas: number): ActionOf<'create'> {
  const { target, budget } = snapshot;
  const held = Object.entries(heldLabelsFor(snapshot, target, replicas)).filter(([, value]) => value !== null);
  const metadata = {
    ...target.metadata,
    labels: { ...target.metadata.labels, ...(Object.fromEntries(held) as Record<string, string>) },
    annotations: { ...target.metadata.annotations, ...sizeAnnotations(budget) },
  };
  return { type: 'create', set: { ...target, metadata, spec: { ...target.spec, replicas } } };
}

/** Leaves out the ReplicaSets that need no write. */
function toUpdate(snapshot: Snapshot, sizes: Sizes): ActionOf<'update'> | undefined {
  const updates = [...sizes]
    .map(([set, replicas]) => resize(snapshot, set, replicas))
    .filter(
      ({ set, replicas, annotations }) => replicas !== sizeOf(set) || differs(set.metadata.annotations, annotations),
    );
  return updates.length === 0 ? undefined : { type: 'update', updates };
}

export function resize(snapshot: Snapshot, set: ReplicaSet, replicas: number): ReplicaSetUpdate {
  const annotations = sizeAnnotations(snapshot.budget);
  return { set, replicas, annotations, labels: heldLabelsFor(snapshot, set, replicas) };
}
