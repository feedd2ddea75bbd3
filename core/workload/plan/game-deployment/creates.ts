/** Plans the creation of missing GameDeployment pods: their number, revisions and names. */

import { isActive } from '../../../pods/predicates.ts';
import { getBatchLimit } from '../create-batch.ts';
import {
  getCreateLimit,
  getRejectedCreateNames,
  isPodGoneSinceRejection,
  MAX_CREATES,
  MAX_REJECTED_CREATES,
} from '../create-limits.ts';
import { type Extras, NO_EXTRAS, type PartialPlan } from '../kind-planner.ts';
import { generatePodNames } from '../pod-names.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import type { Move } from '../types.ts';
import { isContained } from './fleet.ts';
import { allocateIndexes, getIndexAssignment } from './indexes.ts';
import { countUsableSurge, getPodsToReplace } from './snapshot.ts';
import type { DeploymentSnapshot } from './types.ts';

/**
 * Counts the pods that need no replacement yet. A Failed pod counts until it is deleted, which is how failed-starts/
 * paces its replacement. A pod that is to be orphaned counts until then, because the pod limit covers all owned pods.
 */
function countOccupied({ active, terminal, input }: DeploymentSnapshot): number {
  return active.length + input.issued.length + terminal.length + (input.unselected ?? []).filter(isActive).length;
}

/** Returns the number of pods to create, which is negative if there is a surplus. */
function countMissingPods(snapshot: DeploymentSnapshot): number {
  const { active, input, limits } = snapshot;
  const wanted = Math.min(limits.replicas + countUsableSurge(snapshot), getBatchLimit(input, active));
  return wanted - countOccupied(snapshot);
}

/** Counts the new pods that get the stable revision, either to refill the partition or because updates are paused. */
function countStableCreates(snapshot: DeploymentSnapshot, wanted: number): number {
  const { target, stable, limits, input, isPaused, splitsWhilePaused } = snapshot;
  if (target === stable) return 0;
  if ((isPaused && !splitsWhilePaused) || isContained(snapshot) || snapshot.uncreatable > 0) return wanted;
  const leaving = getPodsToReplace(snapshot);
  const old = snapshot.old.filter((view) => !leaving.has(view));
  const issuedOld = input.issued.filter(({ revision }) => revision !== target).length;
  const failedOld = snapshot.terminal.filter(({ revision }) => revision !== target).length;
  return Math.min(wanted, Math.max(0, limits.partition - old.length - issuedOld - failedOld));
}

/**
 * Gives the revisions that new pods would get, if the failed ones were gone, to the failed pods that have them already. In
 * outage mode the revisions are still changed after the plan.
 */
export function findRepeats(snapshot: DeploymentSnapshot, failed: PodView[]): ReadonlySet<PodView> {
  const { target, stable, old, input } = snapshot;
  if (input.isOutage) return new Set(failed);
  const gone = new Set(failed);
  const wanted = failed.length + Math.max(0, countMissingPods(snapshot));
  const atStable = countStableCreates(
    { ...snapshot, terminal: [], old: old.filter((view) => !gone.has(view)) },
    wanted,
  );
  const take = (revision: string, count: number) => failed.filter((view) => view.revision === revision).slice(0, count);
  return new Set([...take(stable, atStable), ...take(target, wanted - atStable)]);
}

/** Returns the pod names whose create was rejected or has an unknown outcome. */
export const getUnresolvedCreateNames = ({ input }: PlanSnapshot): Set<string> =>
  new Set(input.unresolved.filter(({ act }) => act === 'create').map(({ pod }) => pod));

/** Counts the refused creates that may keep the target revision. Running pods may have become the canary in their place. */
function countCanaryRoom(snapshot: DeploymentSnapshot): number {
  const { limits, active, old, uncreatable, splitsWhilePaused } = snapshot;
  if (!splitsWhilePaused || limits.partition === 0) return Number.POSITIVE_INFINITY;
  const size = limits.replicas + countUsableSurge(snapshot) - limits.partition;
  return uncreatable > 0 ? 0 : size - (active.length - old.length);
}

/** Retries unresolved creates under the same name, so that a retry cannot produce a second pod. */
function planCreateRetries(snapshot: DeploymentSnapshot): Move[] {
  const retired = new Set(getRetiredNames(snapshot));
  const creates = Map.groupBy(
    snapshot.input.unresolved.filter(({ act }) => act === 'create'),
    ({ pod }) => pod,
  );
  let room = countCanaryRoom(snapshot);
  return snapshot.input.issued.flatMap((name): Move[] => {
    const [unresolved] = creates.get(name.pod) ?? [];
    if (unresolved === undefined || retired.has(name.pod)) return [];
    const isRefused = unresolved.outcome === 'refused';
    if (name.revision === snapshot.target) room -= 1;
    const revision = isRefused && room < 0 ? snapshot.stable : name.revision;
    return [
      { act: 'create', ...name, revision, reason: `its create ${isRefused ? 'was rejected' : 'got no response'}` },
    ];
  });
}

const describeMissing = (missing: number): string =>
  missing === 1 ? '1 pod is missing' : `${missing} pods are missing`;

/** In outage mode, any create may still be given the stable revision. */
function countStandIns(snapshot: DeploymentSnapshot, missing: number): number {
  const { outside, target, stable, input } = snapshot;
  const atStable = target === stable || input.isOutage ? missing : countStableCreates(snapshot, missing);
  return Math.min(atStable, outside?.reservations.standIns ?? 0);
}

function planNewCreates(snapshot: DeploymentSnapshot, missing: number): Move[] {
  if (missing === 0) return [];
  const { input, target, stable } = snapshot;
  // The controller never clears `podsToDelete`, so a new pod with such a name would be deleted.
  const taken = new Set([
    ...input.pods.map(({ metadata }) => metadata.name),
    ...input.issued.map(({ pod }) => pod),
    ...(input.workload.spec.scaleStrategy?.podsToDelete ?? []),
  ]);
  const needed = missing - countStandIns(snapshot, missing);
  const wanted = Math.min(needed, getCreateLimit(input));
  const atStable = Math.min(wanted, Math.max(0, countStableCreates(snapshot, missing) - (missing - needed)));
  const allocation = allocateIndexes(snapshot, wanted);
  const count = wanted - (allocation?.waiting ?? 0);
  return generatePodNames(input.workload.metadata.name, count, taken, input.seed).map((pod, position) => {
    const revision = position < atStable ? stable : target;
    return {
      act: 'create',
      pod,
      revision,
      reason: describeMissing(needed),
      ...getIndexAssignment(allocation, position),
    };
  });
}

const canCreate = ({ input, revisions }: PlanSnapshot, revision: string): boolean =>
  revision !== input.invalidRevision && revisions.has(revision);

/** Drops the creates whose revision is invalid or missing, because they would fail again. */
export function filterCreatable(snapshot: PlanSnapshot, wanted: Move[]): PartialPlan {
  const moves = wanted.filter((move) => move.act === 'create' && canCreate(snapshot, move.revision));
  if (moves.length === wanted.length) return { moves, blockers: [] };
  const message = `${wanted.length - moves.length} pods cannot be created: their revision is missing or was rejected by the API server.`;
  return { moves, blockers: [{ reason: 'RevisionMissing', message }] };
}

/** Creates nothing if the index range is invalid, or during the backoff after a rejected create. */
export function planCreates(snapshot: DeploymentSnapshot): PartialPlan {
  const { indexing, input, views } = snapshot;
  if (indexing.kind === 'refused') {
    return { moves: [], blockers: [{ reason: 'FailedScale', message: indexing.message }] };
  }
  const isInBackoff = input.backOff.untilMs > input.nowMs && !isPodGoneSinceRejection(input.backOff, views.length);
  if (isInBackoff) return { moves: [], blockers: [] };
  const missing = Math.max(0, countMissingPods(snapshot));
  return filterCreatable(snapshot, [...planCreateRetries(snapshot), ...planNewCreates(snapshot, missing)]);
}

/** Reports the new pods that are waiting for a terminating pod to free its index. */
export function reportIndexWait(snapshot: DeploymentSnapshot): Extras {
  const allocation = allocateIndexes(snapshot, Math.min(Math.max(0, countMissingPods(snapshot)), MAX_CREATES));
  if (allocation === null || allocation.waiting === 0) return NO_EXTRAS;
  const pod = allocation.leaving?.name ?? '';
  const waiting = allocation.waiting === 1 ? '1 new pod waits' : `${allocation.waiting} new pods wait`;
  const message = `${waiting} for an index; pod ${pod} has one until it is gone.`;
  return { ...NO_EXTRAS, blockers: [{ reason: 'WaitsForIndex', message, pod }], isWaiting: true };
}

/** Pausing also stops retries of creates at the target revision, unless new pods are split between the revisions. */
function isRevisionWanted(
  { target, stable, isPaused, splitsWhilePaused, worlds, limits }: DeploymentSnapshot,
  revision: string,
): boolean {
  if (revision === worlds.revisionFor('', stable, limits.partition)) return true;
  return revision === stable || (revision === target && (!isPaused || splitsWhilePaused));
}

/**
 * Returns the issued names that are no longer needed, and the rejected ones beyond the limit. If such a create is
 * applied late, the pod is treated like any other surplus pod.
 */
export function getRetiredNames(snapshot: DeploymentSnapshot): string[] {
  const unresolved = getUnresolvedCreateNames(snapshot);
  const superseded = snapshot.input.issued.filter(
    ({ pod, revision }) => unresolved.has(pod) && !isRevisionWanted(snapshot, revision),
  );
  const surplus = Math.max(0, -countMissingPods(snapshot) - superseded.length);
  const unneeded = snapshot.input.issued.filter(
    ({ pod, revision }) => unresolved.has(pod) && isRevisionWanted(snapshot, revision),
  );
  const unwanted = [...superseded, ...unneeded.slice(0, surplus)].map(({ pod }) => pod);
  return [...new Set([...unwanted, ...getRejectedCreateNames(snapshot.input).slice(MAX_REJECTED_CREATES)])];
}
