/** The parts of a review that are about the server's next pod, and about the worlds that a drain leaves behind. */
import { readDeployment, readWantedPull } from '../../activities/guards/read.ts';
import { readStaying } from '../../activities/pods/local-worlds.ts';
import { describeForce } from '../../core/admission/pod-removal.ts';
import { findNeighborWait, findVolumeWait, isOrderedSet, mustComeBack } from '../../core/admission/start-wait.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { Stop } from '../../core/game-stop/types.ts';
import { findOwnerWish, type NativeOwner } from '../../core/guards/owner.ts';
import { findPullHold, type PullHold, type PullingServer } from '../../core/guards/pulls.ts';
import { hasWorld, worldsOf } from '../../core/pods/worlds.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { SHARED_VOLUME_LABEL } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { persistentVolumeClaims, pods } from '../../kubernetes/resource-types.ts';
import type { PodRemovalPorts, Review } from './judge-stop.ts';
import type { AdmissionResponse } from './plugin.ts';

interface Restart {
  stop: Stop;
  workload?: GameWorkload;
  owner?: NativeOwner;
  /** Its node, if a drain stops it. */
  drained?: Node;
}

/** Undefined unless the server could not start again. It comes before the hook, which may close the game. @throws ApiError */
export async function judgeNextStart(
  { client }: PodRemovalPorts,
  { stop, workload, owner, drained }: Restart,
  { requester, isDryRun, signal }: Review,
): Promise<AdmissionResponse | undefined> {
  const { pod } = stop;
  if (stop.isForced || !stop.isNodeReady || !mustComeBack(pod)) return undefined;
  const deployment = owner && (await readDeployment(client, owner, signal));
  const creator = workload ?? deployment ?? owner;
  if (creator === undefined || (owner && findOwnerWish(pod, owner, deployment) === 'ScaleIn')) return undefined;
  const { namespace, name } = pod.metadata;
  const list = async (labelSelector: string): Promise<Pod[]> =>
    (await client.list(pods, { namespace, labelSelector, signal })).items;
  const own = formatLabelSelector(creator.spec.selector);
  const neighbors = isOrderedSet(creator) ? await list(own) : [];
  const locked = hasWorld(pod) ? await list(SHARED_VOLUME_LABEL) : [];
  const drain = drained && { node: drained, nowMs: stop.nowMs };
  const wait = findNeighborWait(creator, name, neighbors, drain) ?? findVolumeWait(creator, name, () => locked);
  if (wait === undefined) return undefined;
  const message = `Pod ${name} would not come back. ${wait.message} To stop it anyway, even with players: ${describeForce(pod, requester)}`;
  // `kubectl drain --dry-run=server` would retry a refusal forever.
  return isDryRun ? { allowed: true, warning: message } : { allowed: false, message };
}

/** @throws ApiError */
export async function readPullHold(
  { client, clocks }: PodRemovalPorts,
  guard: PlayerGuard,
  server: PullingServer,
  signal: AbortSignal,
): Promise<PullHold | undefined> {
  const findClaim = (name: string) =>
    findObject(client, persistentVolumeClaims, { ...guard.metadata, name }, { signal });
  const pull = await readWantedPull({ client, findClaim, signal }, guard, server, clocks.earliestMs());
  return findPullHold(guard, { ...server, pull }, clocks.earliestMs());
}

/** Undefined if all worlds of the pod can leave the node. A failed read must not block a drain, nor pass for that. */
export async function readDrainNotice(
  { client }: PodRemovalPorts,
  pod: Pod,
  node: Node,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { namespace, name } = pod.metadata;
  const findClaim = (claim: string) =>
    findObject(client, persistentVolumeClaims, { namespace, name: claim }, { signal });
  return await readStaying({ client, findClaim, signal }, worldsOf(pod), [node]).then(
    ([sentence]) => sentence,
    (error: unknown) => `A world of pod ${name} may stay on node ${node.metadata.name}: ${formatErrorLine(error)}.`,
  );
}

/** A refusal ends with a command, so the notice comes first. */
export function withNotice(response: AdmissionResponse, notice: string | undefined): AdmissionResponse {
  if (notice === undefined) return response;
  if (!response.allowed) return { ...response, message: `${notice} ${response.message}` };
  return { allowed: true, warning: response.warning === undefined ? notice : `${notice} ${response.warning}` };
}
