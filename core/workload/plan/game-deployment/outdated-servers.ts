/**
 * Chooses the outdated servers of a fleet that only players, or a silence, keep alive. No match will end on them, so they
 * get the hook and the wait of an ordinary update.
 */
import { isClaimedForPlayers } from '../../../claims/claim.ts';
import { playerStateOf } from '../../../pods/player-state.ts';
import { resolveDeploymentLimits } from '../limits.ts';
import type { PodView } from '../pod-view.ts';
import type { PlanSnapshot } from '../snapshot.ts';
import { findNextStep } from '../stops.ts';
import type { PlanInput } from '../types.ts';
import { areUpdatesHalted, createDiffLookup, isRecreated } from '../updates.ts';
import { findAborted, type OutsideBuffer } from './outside-buffer.ts';

/** Nobody is cut off for a change that would not have stopped their game. */
function filterStoppedByUpdate(snapshot: PlanSnapshot, views: PodView[]): PodView[] {
  const diffOf = createDiffLookup(snapshot);
  return views.filter((view) => {
    const diff = diffOf(view);
    if (isRecreated(snapshot, diff)) return true;
    if (diff.kind !== 'images') return false;
    const decision = findNextStep(snapshot, view, { cause: 'restart', revision: snapshot.target });
    return decision.next !== 'stop' || decision.permit !== 'none';
  });
}

/** Such a fleet has no room for the first pod of a new revision, and so could never finish its rollout. */
const needsRoom = (snapshot: PlanSnapshot, asked: { replicas: number; partition: number }): boolean =>
  snapshot.limits.replicas === 0 &&
  asked.partition < asked.replicas &&
  !areUpdatesHalted(snapshot) &&
  !snapshot.views.some(({ revision }) => revision === snapshot.target);

/** The stable revision is not outdated until its successor's rollout has finished. */
export function findOutdatedServers(
  snapshot: PlanSnapshot & { asked: { replicas: number; partition: number } },
  input: PlanInput,
  { dead, silent }: OutsideBuffer,
): PodView[] {
  const { outsideBuffer, stable, target, isOnDelete, asked } = snapshot;
  const { spec } = input.workload;
  if (spec.fleet === undefined || spec.players === undefined || spec.updateStrategy?.paused || isOnDelete) return [];
  const kept = outsideBuffer.filter(({ pod }) => (isClaimedForPlayers(pod) && !dead.has(pod)) || silent.has(pod));
  if (kept.length === 0) return [];
  const choose = (isOutdated: (revision: string) => boolean, count: number): PodView[] => {
    const outdated = kept.filter(({ revision, isNodeReady }) => isNodeReady && isOutdated(revision));
    return filterStoppedByUpdate(snapshot, outdated).sort(byTurn).slice(0, count);
  };
  // These servers are not in the buffer, so a percentage of that alone would let hundreds go one at a time.
  const { maxUnavailable } = resolveDeploymentLimits({ ...spec, replicas: asked.replicas + kept.length }, 0);
  const wanted = findAborted(input) === undefined ? [stable, target, input.updateRevision] : [stable];
  const successors = snapshot.views.filter(({ revision, isActive }) => isActive && wanted.includes(revision));
  // Working servers do not give way to a version of which none works.
  const isProven = successors.length === 0 || successors.some(({ isAvailable }) => isAvailable);
  const isHanging = successors.some(({ pod }) => playerStateOf(pod) === 'silent');
  const outdated = choose((revision) => !wanted.includes(revision), Math.max(1, maxUnavailable)).filter(
    ({ mark, isAvailable }) => isProven || !isAvailable || (mark !== undefined && !isHanging),
  );
  return outdated.length === 0 && needsRoom(snapshot, asked) ? choose((revision) => revision === stable, 1) : outdated;
}

const byTurn = (a: PodView, b: PodView): number =>
  Number(b.mark !== undefined) - Number(a.mark !== undefined) ||
  Number(a.mayHavePlayers) - Number(b.mayHavePlayers) ||
  (a.name < b.name ? -1 : 1);
