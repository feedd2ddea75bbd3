/** Chooses the GameDeployment pods to delete on scale-in. */

import type { HookCause } from '../../../../crds/hook-cause.ts';
import { isInService } from '../../../game-stop/server.ts';
import { hasReleaseLabel } from '../../../release-label.ts';
import type { PodSelection } from '../kind-planner.ts';
import { waitsWithoutSlot } from '../occupied-pods.ts';
import { isDown, isStuck, type PodView } from '../pod-view.ts';
import { sortForScaleIn } from '../scale-in-order.ts';
import { describeRevert, isBrokenSupersededPod } from '../superseded-pods.ts';
import { claimedViewsOf } from './fleet.ts';
import { findDuplicateIndexes, findPodsWithoutUniqueIndex } from './indexes.ts';
import { getPodsToReplace } from './snapshot.ts';
import type { DeploymentSnapshot } from './types.ts';
import { findBrokenSupersededPods } from './update-candidates.ts';

/** The pods that are deleted only if there is a surplus. */
interface Candidates {
  old: PodView[];
  updated: PodView[];
}

function getCandidates(snapshot: DeploymentSnapshot): Candidates {
  const { active, old, target } = snapshot;
  const replaced = getPodsToReplace(snapshot);
  const isCandidate = (view: PodView) => !replaced.has(view);
  const updated = active.filter(({ revision }) => revision === target);
  return replaced.size === 0
    ? { old, updated }
    : { old: old.filter(isCandidate), updated: updated.filter(isCandidate) };
}

/** A paused update gets no surge, so scale-in then goes all the way down to `replicas`. */
function countSurplus({ limits, surge, drained, isPaused }: DeploymentSnapshot, { old, updated }: Candidates): number {
  const extra = Math.min(limits.maxSurge, (isPaused ? 0 : surge) + drained);
  return Math.max(0, old.length + updated.length - limits.replicas - extra);
}

/**
 * Counts the updated surge pods to delete while paused. Deleting old pods instead would advance the update, so only
 * broken old pods go before them. One serving canary is kept if there is a partition.
 */
function countPausedSurgeDeletes(
  { isPaused, limits, target, stable, input }: DeploymentSnapshot,
  { old, updated }: Candidates,
  surplus: number,
): number {
  // While a member's return waits for its Release, any surge is that of the abandoned rollout.
  if (target === stable && hasReleaseLabel(input.workload)) return 0;
  const canary = Number(limits.partition > 0 && updated.some(({ isServing }) => isServing));
  const broken = Math.min(old.filter(isDown).length, Math.max(0, old.length - limits.partition));
  return isPaused ? Math.max(0, Math.min(surplus - broken, limits.maxSurge, updated.length - canary)) : 0;
}

/** Counts the stuck updated pods to delete in place of old pods that the budget keeps in service. */
function countStuckDeletes(snapshot: DeploymentSnapshot, { old, updated }: Candidates, fromOld: number): number {
  if (fromOld === 0) return 0;
  const serving = old.filter(({ mayServe }) => mayServe);
  const kept = fromOld - (old.length - serving.length) - snapshot.budget.countAllowed(serving);
  return kept <= 0 ? 0 : Math.min(kept, updated.filter((view) => isStuck(view, snapshot.input.nowMs)).length);
}

/** Whether the pod is empty, or the hook of a scale-in has already taken it out of service. */
const goesFirst = (view: PodView): boolean =>
  !view.mayHavePlayers || (view.mark?.kind === 'scale-in' && !isInService(view) && !waitsWithoutSlot(view));

/** Counts the empty updated pods to delete in place of occupied old ones. A canary's pods stay. */
function countEmptyDeletes(
  { isPaused, limits }: DeploymentSnapshot,
  { old, updated }: Candidates,
  fromOld: number,
  fromNew: number,
): number {
  if (fromOld === 0 || isPaused || limits.partition > 0) return 0;
  return Math.max(0, Math.min(fromOld - old.filter(goesFirst).length, updated.filter(goesFirst).length - fromNew));
}

/**
 * Splits the surplus by revision. Old pods beyond the partition go first. A paused rollout keeps one canary if
 * possible.
 */
function splitSurplus(snapshot: DeploymentSnapshot, candidates: Candidates): { fromOld: number; fromNew: number } {
  const { limits, isPaused, target, stable } = snapshot;
  const surplus = countSurplus(snapshot, candidates);
  const keepsCanary = isPaused && target !== stable && candidates.updated.length > 0 && limits.replicas > 1;
  const partition = keepsCanary ? Math.min(limits.partition, limits.replicas - 1) : limits.partition;
  const fromSurge = countPausedSurgeDeletes(snapshot, candidates, surplus);
  const beyond = Math.min(surplus - fromSurge, Math.max(0, candidates.old.length - partition));
  const planned = beyond - countStuckDeletes(snapshot, candidates, beyond);
  const fromOld = planned - countEmptyDeletes(snapshot, candidates, planned, surplus - planned);
  return { fromOld, fromNew: surplus - fromOld };
}

/**
 * Prefers empty pods. Among them it prefers those that are already marked, then pods chosen by a BCS operator, so that
 * the choice survives a restart or a migration. Pods without a unique index come next.
 */
function choose(snapshot: DeploymentSnapshot, candidates: PodView[], count: number, earlier: PodView[]): PodView[] {
  if (count === 0) return [];
  const { input } = snapshot;
  const withoutIndex = findPodsWithoutUniqueIndex(snapshot);
  const earlierChoiceRank = ({ mark, isChosenByBcs }: PodView) =>
    mark?.kind === 'scale-in' ? 4 : isChosenByBcs ? 2 : 0;
  const rank = (view: PodView) =>
    8 * Number(goesFirst(view)) + earlierChoiceRank(view) + Number(withoutIndex.has(view));
  const leaving = new Set(earlier);
  const remaining = snapshot.active.filter((view) => !leaving.has(view));
  const claimed = input.workload.spec.fleet && claimedViewsOf(snapshot);
  return sortForScaleIn(candidates, rank, { input, remaining, claimed }).slice(0, count);
}

/** Chooses the pods in `podsToDelete`, misnumbered pods, surplus pods and broken pods of superseded revisions. */
export function choosePodsToDelete(snapshot: DeploymentSnapshot): PodSelection {
  const replaced = getPodsToReplace(snapshot);
  const candidates = getCandidates(snapshot);
  const { fromOld, fromNew } = splitSurplus(snapshot, candidates);
  const toReplace = choose(snapshot, [...replaced], replaced.size, []);
  const withOld = [...toReplace, ...choose(snapshot, candidates.old, fromOld, toReplace)];
  const toDelete = [...withOld, ...choose(snapshot, candidates.updated, fromNew, withOld)];
  const chosen = [
    ...new Set([...toDelete, ...findBrokenSupersededPods(snapshot, toDelete), ...snapshot.toRemove.keys()]),
  ];
  // The pods never wait for each other. Only the budget limits how many move at once.
  return { chosen, now: chosen };
}

const isSurplus = (snapshot: DeploymentSnapshot, view: PodView): boolean =>
  snapshot.active.length > snapshot.limits.replicas || !isBrokenSupersededPod(view, snapshot);

export function findDeletionCause(snapshot: DeploymentSnapshot, view: PodView): HookCause {
  // An outdated server is spent once its players have left, which must not change the cause halfway.
  // After a revert no update is left, and that cause could spare the pod both of its hooks.
  const isUpdate =
    snapshot.outdated?.includes(view) || (view.mark?.cause === 'Update' && view.revision !== snapshot.target);
  if (snapshot.toRemove.has(view)) return isUpdate ? 'Update' : 'Replacement';
  if (snapshot.misnumbered.has(view)) return 'Replacement';
  return isSurplus(snapshot, view) ? 'ScaleIn' : 'Update';
}

export function describeDeletion(snapshot: DeploymentSnapshot, view: PodView): string {
  const { listed, misnumbered, limits } = snapshot;
  const removal = snapshot.toRemove.get(view);
  if (removal !== undefined) return removal;
  if (listed.has(view)) return 'it is listed in spec.scaleStrategy.podsToDelete';
  if (misnumbered.has(view)) return describeMisnumbered(snapshot, view);
  return isSurplus(snapshot, view) ? `more pods than replicas (${limits.replicas})` : describeRevert(view, snapshot);
}

function describeMisnumbered(snapshot: DeploymentSnapshot, view: PodView): string {
  const keeper = findDuplicateIndexes(snapshot).get(view);
  if (keeper === undefined) return 'it has no index and is replaced by a pod with one';
  return `it shares its index with pod ${keeper.name}, so it is replaced`;
}
