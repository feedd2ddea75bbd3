/** The invariants about how far and how fast a rollout goes. Like those about stops, they share no rule with the planner. */
import { isClaimed, isClaimedForPlayers } from '../../../core/claims/claim.ts';
import { changedAtMs, playersSinceMs } from '../../../core/players/label.ts';
import { isPatchPending } from '../../../core/pods/in-place/state.ts';
import { isUnanswered, playerStateOf } from '../../../core/pods/player-state.ts';
import { conditionOf, revisionOf } from '../../../core/pods/predicates.ts';
import type { Move } from '../../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { BATCH_SIZE } from './manifests.ts';
import { isUp, type World } from './world.ts';

/** Once a batch of servers has answered, the rollout need not wait for fewer than a batch that are starting, until they are overdue. */
function isBehindFirstBatch({ api }: World, updated: Pod[], doubtful: Pod[]): boolean {
  const answered = updated.filter((pod) => !doubtful.includes(pod) && !isUnanswered(playerStateOf(pod) ?? 'starting'));
  const slowestMs = Math.max(0, ...answered.map((pod) => playersSinceMs(pod) - changedAtMs(pod)));
  const isOnTime = (pod: Pod) =>
    playerStateOf(pod) !== 'silent' &&
    (playerStateOf(pod) === 'starting' || isPatchPending(pod, api.nowMs)) &&
    !pod.status?.containerStatuses?.some(({ state }) => state?.waiting ?? state?.terminated) &&
    api.nowMs <= changedAtMs(pod) + 2 * slowestMs + 2_000;
  return answered.length >= BATCH_SIZE && doubtful.length < BATCH_SIZE && doubtful.every(isOnTime);
}

/** The names of the updated servers that fail or have not answered. A lost node says nothing about a version. */
export function listDoubtfulServers(world: World, wanted: string): string[] {
  if (world.draw.players === 'none' || wanted === world.stable || world.has('kubeletOutage')) return [];
  const { pods } = world.api;
  const hasMatches = pods.some((pod) => isClaimed(pod) && !isClaimedForPlayers(pod));
  const isDoubtful = (pod: Pod) => {
    // Nobody can know of a crash before the kubelet reports it.
    const reported = { ...pod, unreported: undefined };
    const isDown = pod.spec.containers.some(({ name }) => !isUp(pod, name) && !isUp(reported, name));
    // Silence after Shutdown says nothing about a version either.
    if (world.serverOf(pod).hasShutDown) return false;
    // A fleet with matches always has pods that are starting.
    if (hasMatches && pod.metadata.generation === 1 && world.serverOf(pod).isUnheard) return false;
    // The update may not have restarted a game that was silent before.
    return (
      isDown || (!world.answers(pod) && !(playerStateOf(pod) === 'silent' && world.serverOf(pod).wasSilentAtUpdate))
    );
  };
  const updated = pods.filter((pod) => revisionOf(pod) === wanted && pod.spec.nodeName);
  const doubtful = updated.filter(isDoubtful);
  return isBehindFirstBatch(world, updated, doubtful) ? [] : doubtful.map(({ metadata }) => metadata.name);
}

/** A pod in its grace period has begun with the others of its wave. */
export const beginsUpdate = (move: Move, pod: Pod): boolean =>
  (move.act === 'close-gate' && move.revision !== revisionOf(pod)) ||
  (move.act === 'delete' && move.cause === 'update') ||
  (move.act === 'patch-images' && move.revision !== revisionOf(pod) && !isClosed(pod));

const isClosed = (pod: Pod) => conditionOf(pod, 'InPlaceUpdateReady')?.status === 'False';

const isInService = (pod: Pod) => conditionOf(pod, 'Ready')?.status === 'True' && !isClosed(pod) && isUp(pod, 'game');

/** Whether the write takes more servers from their players than `maxUnavailable` allows, whatever they answer. */
export function breaksBudget(world: World, { spec }: GameWorkload, before: Pod, after?: Pod): boolean {
  const { draw, api } = world;
  if (draw.kind === 'fleet' || draw.players === 'none' || !isInService(before) || (after && isInService(after)))
    return false;
  // A pod whose gate was left open has had its slot since the first patch of its update.
  if (
    draw.gate !== 'disabled' &&
    after &&
    revisionOf(after) === revisionOf(before) &&
    isPatchPending(before, api.nowMs)
  )
    return false;
  if (world.serverOf(before).isUnproven || world.serverOf(before).players.length === 0) return false;
  return api.pods.filter(isInService).length - 1 < spec.replicas! - (2 - draw.surge);
}
