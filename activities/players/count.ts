/** The query that precedes a stop. */
import type { Count } from '../../core/game-stop/types.ts';
import { buildPlayerStatePatch } from '../../core/players/label.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { Ports } from '../ports.ts';
import { askPod } from './ask-pod.ts';

export async function countPlayers(
  { queryPlayers }: Pick<Ports, 'queryPlayers'>,
  pod: Pod,
  workload: GameWorkload,
): Promise<Count> {
  const answer = queryPlayers && (await askPod(queryPlayers, pod, workload));
  return answer !== undefined && 'players' in answer ? answer.players : 'silent';
}

/**
 * Keeps a player counted even if the server falls silent before the leader's next query. Returns the pod if it was written.
 * A failure is left to that query.
 */
export async function labelIfOccupied(
  { client, nowMs }: Pick<Ports, 'client' | 'nowMs'>,
  pod: Pod,
  count: Count | undefined,
): Promise<Pod | undefined> {
  if (typeof count !== 'number' || count === 0) return undefined;
  const body = buildPlayerStatePatch(pod, 'occupied', nowMs()) as PatchBody | undefined;
  return body && (await client.patch(pods, pod.metadata, { kind: 'merge', body }).catch(() => undefined));
}
