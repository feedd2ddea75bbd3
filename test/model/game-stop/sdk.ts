/** What a game with the Agones SDK does to its pod. The patches are the sidecar's; test/model/fleet/ makes them late. */
import { Game } from '../../../apps/agones-sdk/game.ts';
import { retiredBy } from '../../../core/claims/claim.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isUp } from './containers.ts';
import type { World } from './world.ts';

/** The field is valid only with this strategy. */
export const hasSdk = ({ draw }: World): boolean =>
  draw.sdk !== 'none' && draw.kind === 'fleet' && draw.strategy === 'RollingUpdate';

/** Returns the claimed pod, unless the sidecar has written nothing. */
export function allocate({ api }: World, pod: Pod): Pod | undefined {
  const game = new Game(pod);
  game.claim('allocated');
  const patch = isUp(pod, 'game') ? game.planPatch(api.nowMs) : undefined;
  return patch && api.update(pod, patch);
}

/** The pod's matches end with this, but its players stay. */
export function retire(world: World, pod: Pod): void {
  const { api, draw, sdkRandom } = world;
  if (draw.sdk === 'none' || retiredBy(pod) !== undefined || !isUp(pod, 'game')) return;
  const game = new Game(pod);
  // So long ago that even a pod that was never offered is retired now.
  game.stop(draw.sdk, 0);
  api.update(pod, game.planPatch(api.nowMs));
  const server = world.serverOf(pod);
  server.matches.clear();
  server.hasShutDown = draw.sdk === 'shutdown';
  server.awaitsSigterm = server.hasShutDown && sdkRandom.chance(0.6);
  const state = server.awaitsSigterm ? 'silent' : 'running';
  const players = server.players.some(({ isCounted }) => isCounted) ? 'with' : 'without';
  world.seen.add(`${draw.sdk}, ${state}, ${players} players`);
  world.log(`${pod.metadata.name} is retired: ${draw.sdk}, ${state}`);
}
