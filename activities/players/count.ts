/** The query that precedes a stop. */
import type { Count } from '../../core/game-stop/types.ts';
import { guardNameOf } from '../../core/guards/select.ts';
import { buildAnswerPatch, type Finding } from '../../core/players/label.ts';
import { runningContainers } from '../../core/pods/containers.ts';
import { classifyContainers, listProcesses } from '../../core/pods/game-containers.ts';
import { imagePatchOf } from '../../core/pods/in-place/state.ts';
import { type PlayerState, playerStateOf } from '../../core/pods/player-state.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { PatchBody } from '../../kubernetes/patches.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import type { Ports } from '../ports.ts';
import { askServer, type RevisionPorts } from './ask-server.ts';

export async function countPlayers(
  { queryPlayers, client, stores }: RevisionPorts & Pick<Ports, 'queryPlayers'>,
  pod: Pod,
  workload: WorkloadOrGuard,
): Promise<Count> {
  const answer = queryPlayers && (await askServer({ queryPlayers, client, stores }, pod, workload));
  return answer !== undefined && 'players' in answer ? answer.players : 'silent';
}

/**
 * Keeps a player counted even if the server falls silent before the leader's next query. Returns the pod if it was written.
 * A failure is left to that query.
 */
export async function labelIfOccupied(
  ports: LabelPorts,
  pod: Pod,
  workload: WorkloadOrGuard,
  count: Count | undefined,
): Promise<Pod | undefined> {
  return typeof count === 'number' && count > 0 ? await tryLabel(ports, pod, workload, 'occupied') : undefined;
}

type LabelPorts = Pick<RevisionPorts, 'client'> & Pick<Ports, 'nowMs'>;

export const tryLabel = (
  ports: LabelPorts,
  pod: Pod,
  workload: WorkloadOrGuard,
  state: PlayerState,
): Promise<Pod | undefined> => writeLabel(ports, pod, workload, { state }).catch(() => undefined);

/**
 * The precondition is the version from before the query, so an answer never outlives a restart. But the game may give no
 * second answer, so a player and the end of a start are recorded in spite of a cache that lags, or any other change of the pod.
 * @throws ApiError
 */
export async function writeLabel(
  { client, nowMs }: LabelPorts,
  pod: Pod,
  workload: WorkloadOrGuard | undefined,
  finding: Finding,
  signal?: AbortSignal,
): Promise<Pod | undefined> {
  const { state } = finding;
  const patch = async (version: Pod): Promise<Pod | undefined> => {
    const body = buildAnswerPatch(version, workload, finding, nowMs()) as PatchBody | undefined;
    return body && (await client.patch(pods, pod.metadata, { kind: 'merge', body }, { signal }));
  };
  try {
    return await patch(pod);
  } catch (error) {
    if (!isApiError(error, 'conflict') || !mustBeRecorded(pod, state)) throw error;
    const current = await client.get(pods, pod.metadata, { signal });
    const isSameGame = identifyProcesses(current, workload) === identifyProcesses(pod, workload);
    if (!isSameGame || !mustBeRecorded(current, state)) throw error;
    return (await patch(current)) ?? current;
  }
}

const mustBeRecorded = (pod: Pod, state: PlayerState | undefined): boolean =>
  state === 'occupied' || (playerStateOf(pod) === 'starting' && (state === 'empty' || state === 'silent'));

/**
 * Changes with each restart of a container that may be the game, with each patch that will restart any, and when a guard
 * lets the pod go. An answer outlives the crash of a helper, as its record on the pod does.
 */
export const identifyProcesses = (pod: Pod, workload: WorkloadOrGuard | undefined): string =>
  JSON.stringify([
    pod.metadata.uid,
    guardNameOf(pod),
    imagePatchOf(pod),
    runningContainers(pod.spec).map(({ image }) => image),
    listProcesses(pod, classifyContainers(pod, workload).possible),
  ]);
