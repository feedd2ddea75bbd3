/** The query that precedes a stop. */
import type { Count } from '../../core/game-stop/types.ts';
import { buildPlayerStatePatch, type Findings } from '../../core/players/label.ts';
import { passesReadinessProbe } from '../../core/players/unseen.ts';
import { isMuteSinceUpdate, type PlayerState } from '../../core/pods/player-state.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { Ports } from '../ports.ts';
import { askServer, type RevisionPorts } from './ask-server.ts';

interface Counted {
  count: Count;
  /** The server works without answering, although its pod still says that it is unplayed. */
  isNewlyUnseen?: boolean;
}

export async function countPlayers(
  { queryPlayers, client, stores }: RevisionPorts & Pick<Ports, 'queryPlayers'>,
  pod: Pod,
  workload: GameWorkload,
): Promise<Counted> {
  const answer = queryPlayers && (await askServer({ queryPlayers, client, stores }, pod, workload));
  if (answer !== undefined && 'players' in answer) return { count: answer.players };
  const isNewlyUnseen =
    answer !== undefined && !answer.isTimeout && isMuteSinceUpdate(pod) && passesReadinessProbe(pod, workload);
  return { count: 'silent', isNewlyUnseen };
}

/**
 * Keeps a player counted even if the server falls silent before the leader's next query. Returns the pod if it was written.
 * A failure is left to that query.
 */
export async function labelIfOccupied(ports: LabelPorts, pod: Pod, count: Count | undefined): Promise<Pod | undefined> {
  return typeof count === 'number' && count > 0 ? await tryLabel(ports, pod, 'occupied') : undefined;
}

type LabelPorts = Pick<RevisionPorts, 'client'> & Pick<Ports, 'nowMs'>;

export async function tryLabel(
  { client, nowMs }: LabelPorts,
  pod: Pod,
  state: PlayerState | undefined,
  findings?: Findings,
): Promise<Pod | undefined> {
  const body = buildPlayerStatePatch(pod, state, nowMs(), findings) as PatchBody | undefined;
  return body && (await client.patch(pods, pod.metadata, { kind: 'merge', body }).catch(() => undefined));
}
