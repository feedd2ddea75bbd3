/** The invariants about how far and how fast a rollout goes. Like those about stops, they share no rule with the planner. */
import { isClaimed, isClaimedForPlayers } from '../../../core/claims/claim.ts';
import { changedAtMs } from '../../../core/players/label.ts';
import { isPatchPending } from '../../../core/pods/in-place/state.ts';
import { isUnanswered, playerStateOf, playersSinceMs } from '../../../core/pods/player-state.ts';
import { conditionOf, revisionOf } from '../../../core/pods/predicates.ts';
import type { Move } from '../../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isUp } from './containers.ts';
import { excuses } from './excuses.ts';
import type { Holdfast } from './holdfast.ts';
import { BATCH_SIZE, minReadyOf } from './manifests.ts';
import type { World } from './world.ts';

/** Once a batch of servers has answered, the rollout need not wait for fewer than a batch that are starting, until they are overdue. */
function isBehindFirstBatch({ api }: World, updated: Pod[], unproven: Pod[]): boolean {
  const answered = updated.filter((pod) => !unproven.includes(pod) && !isUnanswered(playerStateOf(pod) ?? 'starting'));
  const slowestMs = Math.max(0, ...answered.map((pod) => playersSinceMs(pod) - changedAtMs(pod)));
  const isOnTime = (pod: Pod) =>
    playerStateOf(pod) !== 'silent' &&
    (playerStateOf(pod) === 'starting' || isPatchPending(pod, api.nowMs)) &&
    !pod.status?.containerStatuses?.some(({ state }) => state?.waiting ?? state?.terminated) &&
    api.nowMs <= changedAtMs(pod) + 2 * slowestMs + 2_000;
  return answered.length >= BATCH_SIZE && unproven.length < BATCH_SIZE && unproven.every(isOnTime);
}

/** An updated server that fails or has not answered. */
export interface UnprovenServer {
  name: string;
  /** Whether all its containers ran, and it has given a count since it was listed. */
  hasAnswered(): boolean;
  conditions: Parameters<typeof excuses.apply>[0];
}

function isWithinStartTime({ api }: World, pod: Pod): boolean {
  const { metadata, status } = pod;
  const startsMs = (status?.containerStatuses ?? []).map(({ state }) => Date.parse(state?.running?.startedAt ?? ''));
  const sinceMs = Date.parse(conditionOf(pod, 'Ready')?.lastTransitionTime ?? metadata.creationTimestamp!);
  const hasStarted = startsMs.length > 0 && !startsMs.some(Number.isNaN);
  return api.nowMs < (hasStarted ? Math.max(sinceMs, ...startsMs) + 120_000 : sinceMs + 600_000);
}

export function listUnprovenServers(world: World, wanted: string): UnprovenServer[] {
  if (world.draw.players === 'none') return [];
  const { pods } = world.api;
  const hasMatches = pods.some((pod) => isClaimed(pod) && !isClaimedForPlayers(pod));
  // Nobody can know of a crash before the kubelet reports it.
  const isDown = (pod: Pod) =>
    pod.spec.containers.some(({ name }) => !isUp(pod, name) && !isUp({ ...pod, unreported: undefined } as Pod, name));
  const updated = pods.filter((pod) => revisionOf(pod) === wanted && pod.spec.nodeName);
  const unproven = updated
    .filter((pod) => isDown(pod) || !world.answers(pod))
    .map((pod) => {
      const { hasShutDown, isUnheard, wasSilentAtUpdate } = world.serverOf(pod);
      const conditions = {
        returnToStable: wanted === world.stable,
        unprovenOnLostNode: world.has('kubeletOutage'),
        unprovenAfterShutdown: hasShutDown,
        startingInBusyFleet: hasMatches && pod.metadata.generation === 1 && isUnheard && isWithinStartTime(world, pod),
        silentBeforeUpdate: !isDown(pod) && playerStateOf(pod) === 'silent' && wasSilentAtUpdate,
      };
      return { pod, conditions };
    });
  const left = unproven.filter(({ conditions }) => !Object.values(conditions).some(Boolean)).map(({ pod }) => pod);
  const behindFirstBatch = isBehindFirstBatch(world, updated, left);
  return unproven.map(({ pod, conditions }) => {
    const [{ name }, { answerCount }] = [pod.metadata, world.serverOf(pod)];
    return {
      name,
      hasAnswered: () => !isDown(pod) && world.serverOf(pod).answerCount > answerCount,
      conditions: { ...conditions, behindFirstBatch, changeNotInCache: world.staleInPlan.includes(name) },
    };
  });
}

export const listUnexcused = (unproven: UnprovenServer[]): string[] =>
  unproven
    .filter(({ hasAnswered, conditions }) => !hasAnswered() && !excuses.apply(conditions))
    .map(({ name }) => name);

/** A pod in its grace period has begun with the others of its wave. */
export const beginsUpdate = (move: Move, pod: Pod): boolean =>
  (move.act === 'close-gate' && move.revision !== revisionOf(pod)) ||
  (move.act === 'delete' && move.cause === 'update') ||
  (move.act === 'patch-images' && move.revision !== revisionOf(pod) && !isClosed(pod));

const isClosed = (pod: Pod) => conditionOf(pod, 'InPlaceUpdateReady')?.status === 'False';

const isInService = (pod: Pod) => conditionOf(pod, 'Ready')?.status === 'True' && !isClosed(pod) && isUp(pod, 'game');

/** Nobody can know of a crash before the kubelet reports it. */
const seemsInService = (pod: Pod) => isInService(pod) || isInService({ ...pod, unreported: undefined } as Pod);

/** The servers that must be in service for one of them to go. */
const countNeeded = ({ draw }: World, { spec }: GameWorkload): number => spec.replicas! - (BATCH_SIZE - draw.surge) + 1;

export const countWithStale = ({ staleInPlan }: World, pods: Pod[]): number =>
  new Set([...staleInPlan, ...pods.map(({ metadata }) => metadata.name)]).size;

/** Whether the write takes more servers from their players than `maxUnavailable` allows, whatever they answer. */
export function breaksBudget(world: World, workload: GameWorkload, before: Pod, after?: Pod): boolean {
  const { draw, api } = world;
  if (!isInService(before) || (after && isInService(after))) return false;
  // A pod whose gate was left open has had its slot since the first patch of its update.
  if (
    draw.gate !== 'disabled' &&
    after &&
    revisionOf(after) === revisionOf(before) &&
    isPatchPending(before, api.nowMs)
  )
    return false;
  const needed = countNeeded(world, workload);
  if (api.pods.filter(seemsInService).length >= needed) return false;
  return !excuses.apply({
    budgetOfFleet: draw.kind === 'fleet',
    changeNotInCache: countWithStale(world, api.pods.filter(seemsInService)) >= needed,
  });
}

/** Whether the pod has been Ready, with its current containers, for less than `minReadySeconds`. */
function isYoung({ draw, api }: World, pod: Pod): boolean {
  const starts = (pod.status?.containerStatuses ?? []).map(({ state }) => state?.running?.startedAt);
  const sinceMs = [conditionOf(pod, 'Ready')?.lastTransitionTime, ...starts].map((time) => Date.parse(time ?? '') || 0);
  return api.nowMs < Math.max(...sinceMs) + minReadyOf(draw) * 1000;
}

/** Whether the write takes an old server out of service, and only an updated one within `minReadySeconds` makes room for that. */
export function reliesOnYoungPod(world: World, { workload, wanted }: Holdfast, before: Pod, after?: Pod): boolean {
  const { draw, api } = world;
  if (!isInService(before) || (after && isInService(after))) return false;
  // A pod in the middle of an earlier update has had its slot since then.
  if (revisionOf(before) === wanted || isPatchPending(before, api.nowMs)) return false;
  const needed = countNeeded(world, workload);
  const makingRoom = api.pods.filter(
    (pod) => seemsInService(pod) && !(revisionOf(pod) === wanted && isYoung(world, pod)),
  );
  if (makingRoom.length >= needed) return false;
  return !excuses.apply({
    budgetOfFleet: draw.kind === 'fleet',
    changeNotInCache: countWithStale(world, makingRoom) >= needed,
  });
}
