/** The invariants. They judge each write by what it does to the world, and share no rule with the decision under test. */
import { isPatchPending } from '../../../core/pods/in-place/state.ts';
import { isUnanswered, playerStateOf } from '../../../core/pods/player-state.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { claimSecondsOf, MAX_WAIT_SECONDS, rolesOf } from './manifests.ts';
import { isUp, type World } from './world.ts';

/** A write that stops a running game, or a running container that its players depend on. */
export interface Stop {
  pod: Pod;
  cause: 'restart' | 'recreate' | 'scaleIn' | 'eviction';
  isHotPatch: boolean;
}

const isOverridden = ({ pod, cause }: Stop) =>
  cause === 'eviction' && pod.metadata.annotations?.['holdfast.dev/allow-removal'] === 'true';

/** From outside, a relay with the only host port looks like the game. */
const looksDown = ({ draw }: World, pod: Pod) => draw.players !== 'named' && !isUp(pod, rolesOf(draw).exposed);

const isUnheardOf = (pod: Pod) => pod.status?.phase === 'Pending' && (playerStateOf(pod) ?? 'starting') === 'starting';

function isOverdue(world: World, pod: Pod): boolean {
  const { wantedSinceMs = Number.POSITIVE_INFINITY } = world.serverOf(pod);
  return world.draw.maxWait && wantedSinceMs + MAX_WAIT_SECONDS * 1000 <= world.api.nowMs;
}

/** By the manual, the silence of a game that has called Shutdown means empty 30 seconds after it last reported a player. */
function isSilentAfterShutdown(world: World, { pod, cause }: Stop): boolean {
  const { hasShutDown = false, players, countedAtMs = 0 } = world.serverOf(pod);
  const isUnattended = cause === 'eviction' && world.has('controllerOutage');
  const isCounted = players.some((player) => player.isCounted);
  return hasShutDown && (!isCounted || isUnattended || countedAtMs + 30_000 <= world.api.nowMs);
}

const seemsToHang = (world: World, pod: Pod) => world.serverOf(pod).isUnproven && !world.showsLife(pod);

function checkPlayers(world: World, stop: Stop): string | undefined {
  const { pod } = stop;
  const { players, lastCheck, isWaived } = world.serverOf(pod);
  if (isOverdue(world, pod)) return undefined;
  if (world.draw.players === 'none' || isWaived || isOverridden(stop) || lastCheck === 0) return undefined;
  if (typeof lastCheck === 'number') return 'the last query found players';
  if (lastCheck === undefined && isUp(pod, rolesOf(world.draw).queried)) return 'the server was not queried';
  // Nothing tells this from a node that has died.
  const isCleanup = stop.cause === 'scaleIn' && world.draw.kind === 'fleet';
  if (world.has('kubeletOutage') && (stop.cause === 'eviction' || isCleanup)) return undefined;
  if (isSilentAfterShutdown(world, stop)) return undefined;
  if (players.some(({ isCounted }) => isCounted)) return 'a counted player was cut off';
  // Only these explain a silence. They excuse whoever has joined since the last answer.
  const isExplained =
    isPatchPending(pod, world.api.nowMs) || looksDown(world, pod) || isUnheardOf(pod) || seemsToHang(world, pod);
  return isExplained ? undefined : 'silence was taken for empty';
}

function checkClaim(world: World, stop: Stop): string | undefined {
  // After claimSeconds, the hook and the players decide.
  const protectedMs = (claimSecondsOf(world.draw) ?? Number.POSITIVE_INFINITY) * 1000;
  const isProtected = [...world.serverOf(stop.pod).matches.values()].some(
    (atMs) => world.api.nowMs < atMs + protectedMs,
  );
  if (!isProtected || isOverridden(stop)) return undefined;
  if (stop.cause === 'eviction' && world.has('kubeletOutage')) return undefined;
  // By the manual, a match ends when the container with its host port exits for good.
  const hasExited = stop.pod.status?.containerStatuses?.some(({ state }) => state?.terminated);
  return hasExited && looksDown(world, stop.pod) ? undefined : 'a match was ended';
}

function findDueHook({ draw }: World, { cause, isHotPatch }: Stop): string | undefined {
  const preDelete = draw.preDelete === 'none' ? undefined : 'predelete';
  const preUpdate = draw.preUpdate === 'none' ? undefined : 'preinplace';
  if (cause === 'restart') return isHotPatch && draw.players === 'none' ? undefined : (preUpdate ?? preDelete);
  return cause === 'recreate' ? (preDelete ?? preUpdate) : preDelete;
}

function checkHook(world: World, stop: Stop): string | undefined {
  const { pod, cause } = stop;
  const { draw, api } = world;
  const { hooks, isWaived, lastCheck, hasShutDown, hasHookErred } = world.serverOf(pod);
  const seemsDown = typeof lastCheck !== 'number' && isUnanswered(playerStateOf(pod));
  // Its hook is tried, but cannot be expected to work.
  if ((seemsToHang(world, pod) || isOverdue(world, pod)) && seemsDown && hooks.size > 0) return undefined;
  // After Shutdown, a hook that gets no answer is bypassed.
  if (hasShutDown && hasHookErred) return undefined;
  const hook = findDueHook(world, stop);
  if (hook === undefined || isOverridden(stop) || isWaived || looksDown(world, pod)) return undefined;
  // The hook has preceded the first patch of this update.
  if (cause === 'restart' && isPatchPending(pod, api.nowMs)) return undefined;
  if (cause === 'eviction' && (world.has('controllerOutage') || world.has('kubeletOutage'))) return undefined;
  if (draw.kind === 'fleet' && cause === 'scaleIn') {
    if (world.has('kubeletOutage')) return undefined;
    const isUnready = (name?: string) =>
      pod.status?.containerStatuses?.some((each) => !each.ready && each.name === (name ?? each.name));
    if (hooks.size > 0 && ((hasHookErred && isUnready()) || isUnready('game'))) return undefined;
  }
  // Without a host port or an answer, a first container that has never started may be the game.
  if (isUnheardOf(pod) && draw.ports === 'internal' && draw.sidecar === 'first') return undefined;
  // Only this hook can go unanswered beside a running game.
  if (isUnheardOf(pod) && hooks.size > 0 && [draw.preDelete, draw.preUpdate].includes('deadline')) return undefined;
  const hasRun = [...hooks].some(([key, state]) => key.endsWith(hook) && state !== 'started');
  return hasRun ? undefined : `the ${hook} hook has not run`;
}

export const findBrokenPromises = (world: World, stop: Stop): string[] =>
  [checkPlayers, checkClaim, checkHook].flatMap((check) => check(world, stop) ?? []);
