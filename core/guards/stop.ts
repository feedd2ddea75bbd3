/** Presents the removal of a guarded pod to `decideStop`. */
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { toEviction } from '../admission/protection.ts';
import type { Stop } from '../game-stop/types.ts';
import { asWorkload } from './select.ts';

/** An owner's deletion may be the fix of a bad version, so it needs no more of the hook than an update does. */
export function toGuardedStop(
  pod: Pod,
  guard: PlayerGuard,
  { node, nowMs, isByOwner }: { node: Node | undefined; nowMs: number; isByOwner?: boolean },
): Stop | undefined {
  const stop = toEviction(pod, asWorkload(guard), node, nowMs);
  return stop && { ...stop, cause: isByOwner ? 'recreate' : 'eviction' };
}

/**
 * The guard that only waits for players: it keeps its hook only where that is the one way to know of them. A dependency's
 * stop waits so, because the servers go on running and a hook may close them.
 */
export const forPlayersOnly = (guard: PlayerGuard): PlayerGuard =>
  guard.spec.players ? { ...guard, spec: { ...guard.spec, preDeleteHook: undefined } } : guard;
