/** Which pods of a GameDeployment a plan can leave out. See docs/adr/0046-plan-a-sample.md. */
import { claimExpiresAtMs, claimedAtMs, isOffered } from '../../../claims/claim.ts';
import { getPodIndex } from '../../../pods/pod-index.ts';
import type { PodGroup } from '../kind-planner.ts';
import { longestReadyLast } from '../pod-comparators.ts';
import type { PodView } from '../pod-view.ts';
import { sortForUpdate } from '../update-order.ts';
import { claimedViewsOf } from './fleet.ts';
import type { DeploymentSnapshot } from './types.ts';

/** The scale-in order compares all pods. A fleet's budget for updates depends on all of its claims. */
export function canOmitPods(snapshot: DeploymentSnapshot, toDelete: readonly PodView[]): boolean {
  const { hasClaims, toRemove, old, updating, active, target, stable, input } = snapshot;
  const isSteadyFleet = input.workload.spec.fleet && target === stable && old.length + updating.length === 0;
  const sharesIndex = ({ pod }: PodView): boolean => input.omitted?.indexes.has(getPodIndex(pod) ?? -1) === true;
  return (
    (!hasClaims || isSteadyFleet === true) && toDelete.every((view) => toRemove.has(view)) && !active.some(sharesIndex)
  );
}

export function groupPods(snapshot: DeploymentSnapshot): { groups: PodGroup[]; untilMs: number } {
  const { active, old, target, toRemove, input } = snapshot;
  const { fleet } = input.workload.spec;
  // The newest pods lead, because they are the last to be claimed, and their matches are the last to end.
  const updated = active.filter((view) => view.revision === target && (fleet === undefined || isOffered(view.pod)));
  const claims = claimedViewsOf(snapshot)
    .filter((view) => !toRemove.has(view))
    .map((view) => ({ view, atMs: claimedAtMs(view.pod), endMs: claimExpiresAtMs(view.pod, fleet) }))
    .sort((a, b) => b.atMs - a.atMs);
  const groups = [
    { views: sortForUpdate(old, snapshot), fillsPartition: true },
    { views: updated.sort(longestReadyLast) },
    { views: claims.map(({ view }) => view), isClaimed: true },
  ];
  const upcoming = claims.map(({ endMs }) => endMs).filter((endMs) => endMs > input.nowMs);
  return { groups, untilMs: upcoming.reduce((first, endMs) => Math.min(first, endMs), Number.POSITIVE_INFINITY) };
}
