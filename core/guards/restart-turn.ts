/** Keeps the restart of a whole guard from stopping all its empty servers at once. */
import type { Pod } from '../../crds/kubernetes.ts';
import { isRestartRequested } from '../admission/requests.ts';
import { playerStateOf } from '../pods/player-state.ts';
import { isActive, isReady, isTerminating } from '../pods/predicates.ts';
import { takesTurns } from '../pods/stop-request.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

/** A server that takes longer to stop or to start holds up no other. */
const MAX_TURN_MS = 600_000;

/** One that may have players waits for those instead, and its deadline must run meanwhile. */
const isInLine = (pod: Pod): boolean =>
  isActive(pod) && isRestartRequested(pod) && takesTurns(pod) && (playerStateOf(pod) ?? 'empty') === 'empty';

/** The order is that of the names, so that concurrent reviews agree on it. `servers` are all of the guard. */
export function awaitsTurn(pod: Pod, servers: readonly Pod[], nowMs: number): boolean {
  const isRecent = (time: string | undefined): boolean => nowMs < parseTimestampMs(time) + MAX_TURN_MS;
  const isAhead = (other: Pod): boolean => {
    const { name, creationTimestamp, deletionTimestamp } = other.metadata;
    if (isTerminating(other)) return isRecent(deletionTimestamp);
    if (isInLine(other)) return name < pod.metadata.name;
    return !isRestartRequested(other) && isActive(other) && !isReady(other) && isRecent(creationTimestamp);
  };
  return isInLine(pod) && servers.some(isAhead);
}
