/** The invariants about the condition Ready: who is protected by the gate, and that Holdfast itself trusts no stale value. */
import { isClaimed, isOffered } from '../../../core/claims/claim.ts';
import { imagePatchOf, isPatchPending } from '../../../core/pods/in-place/state.ts';
import { isUnanswered, playerStateOf } from '../../../core/pods/player-state.ts';
import { conditionOf } from '../../../core/pods/predicates.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { actualStatusOf, isUp } from './containers.ts';
import type { Draw } from './draw.ts';
import { excuses } from './excuses.ts';
import { minReadyOf } from './manifests.ts';
import { countWithStale } from './progress.ts';
import type { World } from './world.ts';

const isClosed = (pod: Pod) => conditionOf(pod, 'InPlaceUpdateReady')?.status === 'False';

const hasRunLongEnough = ({ api, draw }: World, pod: Pod, name: string) =>
  isUp(pod, name) &&
  Date.parse(actualStatusOf(pod, name)!.state!.running!.startedAt!) + minReadyOf(draw) * 1000 <= api.nowMs;

/** Only the restarts that an update has caused count, because nobody can know of a crash before it is reported. */
function isRecovering(world: World, pod: Pod): boolean {
  const reported = { ...pod, unreported: undefined } as Pod;
  const seemsBack = (name: string, stoppedAtMs: number) =>
    hasRunLongEnough(world, reported, name) &&
    Date.parse(actualStatusOf(reported, name)!.state!.running!.startedAt!) > stoppedAtMs;
  return [...world.serverOf(pod).restarting].some(
    ([name, stoppedAtMs]) => !hasRunLongEnough(world, pod, name) && !seemsBack(name, stoppedAtMs),
  );
}

/** Call on each tick. */
export function forgetFinishedRestarts(world: World, pod: Pod): void {
  if (!isRecovering(world, pod)) world.serverOf(pod).restarting.clear();
}

export function findEarlyOffer(world: World, before: Pod, after: Pod): string | undefined {
  // Nothing would finish the update of a claimed pod.
  if (!isClaimed(before) && isClaimed(after) && imagePatchOf(after)?.pending) return 'a half-updated pod was claimed';
  return !isOffered(before) && isOffered(after) && isRecovering(world, after)
    ? 'a restarting pod was offered'
    : undefined;
}

const isHealthy = (world: World, pod: Pod) =>
  conditionOf(pod, 'Ready')?.status === 'True' &&
  !isClosed(pod) &&
  !isUnanswered(playerStateOf(pod)) &&
  pod.spec.containers.every(({ name }) => hasRunLongEnough(world, pod, name));

interface Write {
  before: Pod;
  after: Pod;
  /** It begins the update of the pod. */
  isFirst: boolean;
  isHot: boolean;
}

/** How long every container that the write stops goes on serving. A player who joins meanwhile is not counted. */
function getSleepMs({ preStop = 'none', players }: Draw, { before, after }: Write): number {
  const stopsSidecar = isUp(before, 'side') && !isUp(after, 'side');
  return players === 'none' ? { none: 0, game: stopsSidecar ? 0 : 4_000, all: 4_000, longest: 6_000 }[preStop] : 0;
}

export function findTrustInReady(world: World, { spec }: GameWorkload, write: Write): string | undefined {
  const { draw, api } = world;
  const { before, after, isFirst, isHot } = write;
  const isRestart = before.spec.containers.some(({ name }) => isUp(before, name) && !isUp(after, name));
  const isRead = world.hasReader || draw.gate === 'grace' || draw.postUpdate;
  if (isRestart && isRead && !isClosed(before)) {
    const gateOfHotPatch = isHot || draw.strategy === 'HotPatchUpdate';
    if (!excuses.apply({ gateDisabled: draw.gate === 'disabled', gateOfHotPatch }))
      return 'a pod restarted with its gate open';
  }
  const isRouted =
    world.hasReader && draw.readers !== 'budget' && world.proxy.routesTo(before, getSleepMs(draw, write));
  const slicesUnknown = draw.readers === 'unknown' && draw.lateSlices;
  if (isRestart && isRouted && isClosed(before) && !excuses.apply({ slicesUnknown, gateOfHotPatch: isHot }))
    return 'a pod restarted while it got requests';
  const isOld = (name: string) => actualStatusOf(after, name)?.state?.running !== undefined && !isUp(after, name);
  const hasBegun = after.status?.observedGeneration === after.metadata.generation;
  if (isClosed(before) && !isClosed(after) && !hasBegun && after.spec.containers.some(({ name }) => isOld(name)))
    return 'the gate opened before the kubelet had the patch';
  const isTakenOut =
    isFirst && isHealthy(world, before) && !isPatchPending(before, api.nowMs) && (isRestart || isClosed(after));
  const isEnough = (count: number) => count - 1 >= spec.replicas! - (2 - draw.surge);
  const settled = api.pods.filter((pod) => !isRecovering(world, pod));
  if (!isTakenOut || isEnough(settled.length)) return undefined;
  const isExcused = excuses.apply({
    budgetOfFleet: draw.kind === 'fleet',
    changeNotInCache: isEnough(countWithStale(world, settled)),
  });
  return isExcused ? undefined : 'the budget counted a restarting pod';
}
