/** Servers fill and empty all day. That concerns a workflow only if it has a server to stop, or to offer. */
import type { Stores } from '../../activities/ports.ts';
import { getCachedOwner } from '../../activities/workload/kinds.ts';
import { fleetOf } from '../../core/claims/claim.ts';
import { hasRefusal } from '../../core/players/drain.ts';
import { playerStateOf, withPlayerState } from '../../core/pods/player-state.ts';
import { findCondition } from '../../core/util/conditions.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import { hasUnobservedGeneration, podProjection } from './projections.ts';

/** True if the server has only filled or emptied, and no plan of its workload depends on that. */
export function isRoutinePlay(stores: Stores, change: StoreChange<Pod>): boolean {
  if (!hasFilledOrEmptied(change) || hasChanged(change, projectWithoutPlayers)) return false;
  const owner = getCachedOwner(stores, change.object);
  const isDrained = hasRefusal(change.object);
  return owner !== undefined && !isDrained && stopsNoServer(owner);
}

/** A workflow that waits for hooks is asleep, and must take an empty server before the next player does. */
export function isAwaitedVacancy(stores: Stores, change: StoreChange<Pod>): boolean {
  if (!hasFilledOrEmptied(change) || playerStateOf(change.object) !== 'empty') return false;
  const owner = getCachedOwner(stores, change.object);
  return owner !== undefined && waitsForStop(owner);
}

function hasFilledOrEmptied(change: StoreChange<Pod>): boolean {
  if (change.kind !== 'modified') return false;
  const states = [change.previous, change.object].map(playerStateOf);
  return states.includes('empty') && states.includes('occupied');
}

const projectWithoutPlayers = (pod: Pod): string => podProjection(withPlayerState(pod, undefined));

const waitsForStop = ({ status }: GameWorkload): boolean =>
  Boolean(status?.preDeleteHookCondition?.length || status?.preInplaceHookCondition?.length);

/** The status of a Release's member says whether its servers are occupied. */
function stopsNoServer(workload: GameWorkload): boolean {
  const { spec, status = {} } = workload;
  if (fleetOf(workload) !== undefined || status.release !== undefined) return false;
  if (status.moving === true || hasUnobservedGeneration(workload) || waitsForStop(workload)) return false;
  const isPaused = Boolean(status.pauseConditions?.length) && status.replicas === spec.replicas;
  return isPaused || findCondition(status.conditions, 'Ready', 'True') !== undefined;
}
