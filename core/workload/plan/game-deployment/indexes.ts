/**
 * Assigns pod indexes in a GameDeployment. A new pod gets the smallest index that no pod holds, even a terminating one.
 */

import { getPodIndex, type IndexAssignment, type IndexRange, isUnnumbered } from '../../../pods/pod-index.ts';
import { isOnUnreachableNode, type PodView } from '../pod-view.ts';
import type { DeploymentSnapshot } from './types.ts';

type PartialSnapshot = Omit<DeploymentSnapshot, 'misnumbered'>;
type IndexedPods = Pick<DeploymentSnapshot, 'active' | 'indexing' | 'listed'>;

interface IndexAllocation {
  /** In ascending order. Shorter than requested if the range is exhausted. */
  indexes: number[];
  /** The number of new pods that must wait for the index of a terminating pod. */
  waiting: number;
  /** One of those terminating pods, to name in the blocker. */
  leaving?: PodView;
}

function findFreeIndexes({ start, end }: IndexRange, used: ReadonlySet<number | undefined>, count: number): number[] {
  const free: number[] = [];
  for (let index = start; index < end && free.length < count; index += 1) if (!used.has(index)) free.push(index);
  return free;
}

/** Allocates indexes for `missing` new pods. Returns null if the workload has no valid index range. */
export function allocateIndexes(snapshot: DeploymentSnapshot, missing: number): IndexAllocation | null {
  const { input, indexing, views, finished } = snapshot;
  if (indexing.kind !== 'range') return null;
  const { range } = indexing;
  // An issued name holds its index even before its pod is observed.
  const taken = new Set([...input.pods.map(getPodIndex), ...input.issued.map(({ index }) => index)]);
  const indexes = findFreeIndexes(range, taken, missing);
  const isInRange = (index = -1) => index >= range.start && index < range.end;
  const leaving = [...views.filter(({ isTerminating }) => isTerminating), ...finished].filter(({ pod }) =>
    isInRange(getPodIndex(pod)),
  );
  return { indexes, waiting: Math.min(missing - indexes.length, leaving.length), leaving: leaving[0] };
}

export function getIndexAssignment(allocation: IndexAllocation | null, position: number): IndexAssignment {
  if (allocation === null) return {};
  const index = allocation.indexes[position];
  return index === undefined ? { isUnnumbered: true } : { index };
}

/**
 * Finds the active pods that were created beyond the range or duplicate an index. They will be deleted anyway, so the
 * update needs no surge for them.
 */
export function findPodsToRenumber(snapshot: IndexedPods): ReadonlySet<PodView> {
  const { active, indexing } = snapshot;
  if (indexing.kind !== 'range') return new Set();
  return new Set([...active.filter(({ pod }) => isUnnumbered(pod)), ...findDuplicateIndexes(snapshot).keys()]);
}

/** Finds the subset of `findPodsToRenumber` that can be replaced now. */
export function findMisnumberedPods(snapshot: PartialSnapshot): ReadonlySet<PodView> {
  if (snapshot.indexing.kind !== 'range') return new Set();
  return new Set([
    ...findReplaceableSurgePods(snapshot, snapshot.indexing.range),
    ...findDuplicateIndexes(snapshot).keys(),
  ]);
}

/**
 * Finds the surge pods created beyond the index range that the update no longer needs. Returns one for each free index
 * and one for each replacement that already exists. Other pods without an index stay, so enabling indexes does not
 * replace any pod.
 */
function findReplaceableSurgePods(snapshot: PartialSnapshot, range: IndexRange): PodView[] {
  const { active, input, surge, isPaused, isOnDelete, listed, limits } = snapshot;
  const unnumbered = active.filter((view) => isUnnumbered(view.pod) && !listed.has(view));
  if (unnumbered.length === 0 || surge > 0 || isPaused || isOnDelete) return [];
  const used = [...active.map(({ pod }) => getPodIndex(pod)), ...input.issued.map(({ index }) => index)];
  const free = findFreeIndexes(range, new Set(used.filter((index) => index !== undefined)), unnumbered.length);
  const surplus = Math.max(0, active.length - listed.size - limits.replicas);
  return unnumbered.slice(0, free.length + surplus);
}

/**
 * Maps each active pod with a duplicate index to the pod that keeps the index.
 *
 * Duplicates arise when a create is applied after its name was retired. If another pod was lost in the meantime, there
 * is no surplus and scale-in would never remove the duplicate. It is therefore replaced like a lost pod, even while
 * paused. Sharing an index with a terminating pod resolves itself and is ignored.
 */
export function findDuplicateIndexes({
  active,
  listed,
}: Pick<IndexedPods, 'active' | 'listed'>): ReadonlyMap<PodView, PodView> {
  const keepers = new Map<number, PodView>();
  const duplicates = new Map<PodView, number>();
  for (const view of active) {
    const index = listed.has(view) ? undefined : getPodIndex(view.pod);
    if (index === undefined) continue;
    const other = keepers.get(index);
    const isKeeper = other === undefined || compareIndexHolders(view, other) < 0;
    if (isKeeper) keepers.set(index, view);
    if (other !== undefined) duplicates.set(isKeeper ? other : view, index);
  }
  return new Map([...duplicates].map(([duplicate, index]) => [duplicate, keepers.get(index)!]));
}

/**
 * Orders two pods by which keeps their shared index: the one not marked for scale-in, then the serving one, then the
 * older one.
 */
function compareIndexHolders(a: PodView, b: PodView): number {
  const isMarkedForScaleIn = ({ mark }: PodView) => Number(mark?.kind === 'scale-in');
  // A pod on an unreachable node may still be serving.
  const isIdle = (view: PodView) => Number(!view.isServing && !isOnUnreachableNode(view));
  const byAge = a.createdAtMs - b.createdAtMs || (a.uid < b.uid ? -1 : 1);
  return isMarkedForScaleIn(a) - isMarkedForScaleIn(b) || isIdle(a) - isIdle(b) || byAge;
}

/** Finds the active pods with a missing or duplicate index. Scale-in prefers to delete them. */
export function findPodsWithoutUniqueIndex({ indexing, active, listed }: DeploymentSnapshot): ReadonlySet<PodView> {
  if (indexing.kind === 'none') return new Set();
  const without = active.filter(({ pod }) => getPodIndex(pod) === undefined);
  return new Set([...without, ...findDuplicateIndexes({ active, listed }).keys()]);
}
