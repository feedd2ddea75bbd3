/** Presents the removal of a guarded pod to `decideStop`. */
import { PLAYERS_LABEL } from '../../crds/api.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { toEviction } from '../admission/protection.ts';
import type { Stop } from '../game-stop/types.ts';
import { containerStatusOf } from '../pods/containers.ts';
import { classifyContainers } from '../pods/game-containers.ts';
import { playerStateOf, withNeverOccupied } from '../pods/player-state.ts';
import { conditionOf } from '../pods/predicates.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { asWorkload } from './select.ts';

/** The kubelet writes a pod's start time and its first conditions together. */
const FIRST_STATUS_MS = 2_000;

/** An owner's deletion may be the fix of a bad version, so it needs no more of the hook than an update does. */
export function toGuardedStop(
  pod: Pod,
  guard: PlayerGuard,
  { node, nowMs, isByOwner }: { node: Node | undefined; nowMs: number; isByOwner?: boolean },
): Stop | undefined {
  const stop = toEviction(pod, asWorkload(guard), node, nowMs);
  if (stop === undefined) return undefined;
  return {
    ...stop,
    cause: isByOwner ? 'recreate' : 'eviction',
    pod: hasNeverWorked(stop) ? asNeverOccupied(pod) : pod,
  };
}

/** Neither the query nor the game's own probe has ever passed. That needs no proof of the query, which a first version lacks. */
function hasNeverWorked({ pod, workload }: Stop): boolean {
  const { status, lastTransitionTime } = conditionOf(pod, 'ContainersReady') ?? {};
  const changedAfterMs = parseTimestampMs(lastTransitionTime) - parseTimestampMs(pod.status?.startTime);
  // A server that is `silent` may have answered before.
  if (status !== 'False' || !(changedAfterMs <= FIRST_STATUS_MS) || (playerStateOf(pod) ?? 'starting') !== 'starting')
    return false;
  return classifyContainers(pod, workload).likely.every((name) => containerStatusOf(pod, name)?.ready !== true);
}

function asNeverOccupied(pod: Pod): Pod {
  const labels = { ...pod.metadata.labels, [PLAYERS_LABEL]: 'starting' };
  return withNeverOccupied({ ...pod, metadata: { ...pod.metadata, labels } }, true);
}
