/**
 * The stored requests to remove a pod that nobody repeats, so that the leader must finish them. Like a cordon and an
 * owner's wish, they let a review start a hook: anybody can send a review, but not store one of these.
 */
import { CLAIM_LABEL, RESTART_REQUESTED_ANNOTATION, STATE_LABEL } from '../../crds/api.ts';
import type { KubernetesObject, Node, Pod } from '../../crds/kubernetes.ts';
import { findTaintEvictionMs } from '../pods/node-taints.ts';
import { isTerminating } from '../pods/predicates.ts';
import { ALLOW_REMOVAL_ANNOTATION, WITHOUT_HOOK_ANNOTATION } from '../pods/stop-commands.ts';
import { findRequester, recordRequester, type StopRequester } from '../pods/stop-request.ts';

/** The value is the pod's UID, so that a copy of the annotation in a template restarts nothing. */
export const isRestartRequested = ({ metadata }: Pod): boolean =>
  metadata.uid !== undefined && metadata.annotations?.[RESTART_REQUESTED_ANNOTATION] === metadata.uid;

export const findRestartRequester = (pod: Pod): StopRequester | undefined =>
  isRestartRequested(pod) ? findRequester(pod) : undefined;

/** The annotations of that request. A force ends the wait for players. */
export const buildRestartRequest = (
  { metadata: { uid = '' } }: Pod,
  requester: StopRequester,
  { force, skipHook }: { force?: boolean; skipHook?: boolean } = {},
): Record<string, string> => ({
  [RESTART_REQUESTED_ANNOTATION]: uid,
  ...recordRequester(uid, requester),
  ...(force && { [ALLOW_REMOVAL_ANNOTATION]: 'true' }),
  ...(force && skipHook && { [WITHOUT_HOOK_ANNOTATION]: 'true' }),
});

/** Whether an owner is gone or going, and takes its pods with it. */
export const isDeletedWithPods = (owner: KubernetesObject | undefined): boolean =>
  owner === undefined || (isTerminating(owner) && !owner.metadata.finalizers?.includes('orphan'));

/**
 * The deletion of a GameServer. A matchmaker ends its match that way, so the pod loses its claims, as after the game's own
 * `Shutdown`. The same write keeps new claims off it. The stop still waits for the hook and the players.
 */
export const buildDeletionPatch = (
  { metadata: { uid } }: Pod,
  resourceVersion?: string,
  requester?: StopRequester,
): object => ({
  metadata: {
    ...{ uid, resourceVersion },
    labels: { [STATE_LABEL]: 'retired', [CLAIM_LABEL]: null },
    annotations: { [RESTART_REQUESTED_ANNOTATION]: uid, ...(requester && recordRequester(uid, requester)) },
  },
});

export type StoredRequest = 'restart' | 'deletedOwner' | 'taint';

/** `owner` is the pod's controller. The garbage collector repeats a refused deletion only after minutes, and taint eviction never. */
export function findStoredRequest(
  pod: Pod,
  owner: KubernetesObject | undefined,
  node: Node | undefined,
  nowMs: number,
): StoredRequest | undefined {
  if (isDeletedWithPods(owner)) return 'deletedOwner';
  if (isRestartRequested(pod)) return 'restart';
  return findTaintEvictionMs(pod, node) <= nowMs ? 'taint' : undefined;
}

/** How a HookRun names the request that started it. */
export const REQUEST_CAUSES: Record<StoredRequest, string> = {
  restart: 'a request to restart the pod',
  deletedOwner: "the deletion of the pod's owner",
  taint: 'a NoExecute taint of its node',
};
