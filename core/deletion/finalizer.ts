/** Decides which game workloads, PlayerGuards, HookTemplates and Services have Holdfast's finalizer, and so outlast their deletion. */
import { SERVERS_FINALIZER } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { isTerminating } from '../pods/predicates.ts';

/** A prune deletes a workload, its guard, its Service and its HookTemplate within moments, in any order. */
export const LINGER_MS = 5_000;

/** What the leader has read about a deleted object. */
export interface Deletion {
  /** Its namespace or its CRD is being deleted, which ends games as it ends everything else. */
  isForced: boolean;
  /** The active pods whose stop needs it. The owner of an orphaned pod does not count as deleted. Only a Service asks for `isInUse`. */
  servers: readonly { hasDeletedOwner: boolean; isInUse?: boolean }[];
  /** Since the leader first saw the deletion. */
  elapsedMs: number;
}

export const hasFinalizer = ({ metadata }: KubernetesObject): boolean =>
  metadata.finalizers?.includes(SERVERS_FINALIZER) === true;

/** `isNeeded`: the webhooks exist, and a stop would wait for what the object says. A deleted object has a `deletion`. */
export function wantsFinalizer(object: KubernetesObject, isNeeded: boolean, deletion?: Deletion): boolean {
  if (!isNeeded || !isTerminating(object)) return isNeeded;
  if (deletion === undefined || deletion.isForced) return false;
  const mayLinger = object.kind !== 'GameDeployment' && object.kind !== 'GameStatefulSet';
  return deletion.servers.some(
    ({ hasDeletedOwner, isInUse }) => hasDeletedOwner || isInUse || (mayLinger && deletion.elapsedMs < LINGER_MS),
  );
}

/** The body of a merge patch. That replaces the whole list, so it needs the object's resourceVersion to keep the finalizers of others. */
export function setFinalizer(
  { metadata }: KubernetesObject,
  isWanted: boolean,
  finalizer: string = SERVERS_FINALIZER,
): { metadata: { finalizers: string[] } } {
  const others = (metadata.finalizers ?? []).filter((name) => name !== finalizer);
  return { metadata: { finalizers: isWanted ? [...others, finalizer] : others } };
}
