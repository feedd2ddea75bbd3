/**
 * Keeps a Deployment from running one world twice. While a pod has `SHARED_VOLUME_LABEL`, an admission policy refuses the
 * Deployment's other pods. A rolling update would wait for its new pod forever, so the leader takes the steps of `Recreate`.
 * core/pods/world-lock.ts extends the lock to other workloads.
 */
import { WAKE_ANNOTATION } from '../../crds/api.ts';
import type { Deployment, StatefulSet } from '../../crds/deployment.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { isDeletedWithPods } from '../admission/requests.ts';
import { draftPod } from '../admission/start-wait.ts';
import { hasCanaryAnnotation } from '../deployment/forms.ts';
import { deploymentNameOf, revisionOf } from '../deployment/replica-sets.ts';
import { awaitsBackup, hasRunningContainer, isNodeReady, isTerminating } from '../pods/predicates.ts';
import { hasWorldLock, listLockedWorlds, planWorldLock } from '../pods/world-lock.ts';
import { describeWorld, isSameWorld, listWorlds, type World } from '../pods/worlds.ts';
import { findCondition } from '../util/conditions.ts';
import { shortHash } from '../util/hash.ts';
import { controllerOf, isControlledBy } from '../util/ownership.ts';
import { isStatefulSet, type NativeOwner } from './owner.ts';

type Server = { pod: Pod; owner?: NativeOwner; deployment?: Deployment; node?: Node };

/** Several replicas share their volumes on purpose, and a StatefulSet never runs an ordinal twice. */
export const hasOwnWorld = ({ pod, deployment }: Server): boolean =>
  deployment !== undefined && deployment.spec.replicas <= 1 && listWorlds(pod.spec).length > 0;

/** A canary runs beside the stable pod by design, and a pod on a dead node never finishes terminating. */
function listOwnWorlds(server: Server): World[] {
  const { pod, owner, deployment, node } = server;
  if (isTerminating(pod) && !awaitsBackup(pod) && node !== undefined && !isNodeReady(node)) return [];
  const worlds = listWorlds(pod.spec);
  // The claims of a StatefulSet's templates end with the pod's name.
  if (owner !== undefined && isStatefulSet(owner))
    return worlds.filter(({ name }) => owner.spec.replicas <= 1 || name.endsWith(`-${pod.metadata.name}`));
  if (deployment !== undefined) return hasOwnWorld(server) && !hasCanaryAnnotation(deployment) ? worlds : [];
  // A deleted workload may be created again while its pod waits.
  if (deploymentNameOf(pod) === undefined) return listLockedWorlds(pod);
  return hasWorldLock(pod) && (owner?.spec.replicas ?? 0) <= 1 ? worlds : [];
}

export const needsWorldLock = (server: Server): boolean => listOwnWorlds(server).length > 0;

export function planGuardedLock(server: Server, mayLock: boolean): ReturnType<typeof planWorldLock> {
  const { pod, owner, deployment, node } = server;
  const isLeaving = isDeleted(server) || (deployment ?? owner)?.spec.replicas === 0;
  return planWorldLock(pod, mayLock ? { worlds: listOwnWorlds(server), node, isLeaving } : undefined);
}

/** `locking` are the servers that need the lock. Every older ReplicaSet goes to zero, or each would start a pod once the lock is gone. */
export function planSet(set: NativeOwner, locking: readonly Server[], period: number): object | undefined {
  const name = controllerOf(set)?.name;
  const server = locking.find(({ pod }) => name !== undefined && deploymentNameOf(pod) === name);
  if (server === undefined) return planRetry(set, period);
  const { pod, deployment } = server;
  if (deployment === undefined || (deployment.spec.paused && !isTerminating(pod))) return undefined;
  const isOld = isControlledBy(set, deployment.metadata) && revisionOf(set) < revisionOf(deployment);
  return isOld && set.spec.replicas > 0 ? { spec: { replicas: 0 } } : undefined;
}

/** A StatefulSet does not tell why it lacks pods. Under OrderedReady, that is normal once it has its first. */
const mayBeRefused = ({ spec, status }: StatefulSet): boolean =>
  spec.podManagementPolicy === 'Parallel' || !status?.replicas;

/** Any change ends a set's backoff. It is a label, because `kubectl rollout undo` copies annotations to the Deployment. */
function planRetry(set: NativeOwner, period: number): object | undefined {
  const { metadata, spec, status } = set;
  const failure = findCondition(status?.conditions, 'ReplicaFailure');
  const isRefused =
    (isStatefulSet(set) ? mayBeRefused(set) : failure !== undefined) &&
    (status?.replicas ?? 0) < spec.replicas &&
    listWorlds(draftPod(set, '').spec).length > 0;
  const value = isRefused && shortHash(`${failure?.lastTransitionTime} ${period}`);
  return value && value !== metadata.labels?.[WAKE_ANNOTATION] ? buildWakePatch(value) : undefined;
}

/** For a ReplicaSet or a StatefulSet. */
export const buildWakePatch = (value: string | undefined) => ({ metadata: { labels: { [WAKE_ANNOTATION]: value } } });

const isOtherRevision = (a: Pod, b: Pod): boolean =>
  deploymentNameOf(a) !== undefined &&
  deploymentNameOf(a) === deploymentNameOf(b) &&
  controllerOf(a)?.uid !== controllerOf(b)?.uid;

/** It was created before the running server had the lock. Once it is deleted, the policy refuses the next one. */
export const isEarlyReplacement = ({ pod }: Server, locking: readonly Server[]): boolean =>
  pod.status?.phase === 'Pending' &&
  !hasRunningContainer(pod) &&
  locking.some(({ pod: old }) => hasWorldLock(old) && hasRunningContainer(old) && isOtherRevision(pod, old));

const isDeleted = ({ owner, deployment }: Server): boolean => isDeletedWithPods(owner && (deployment ?? owner));

/** The volume on which a successor already runs: a newer revision, or any workload if this one has been deleted. */
export function findSharedWorld(server: Server, servers: readonly Server[]): string | undefined {
  const { pod, owner, deployment } = server;
  const isOld = owner && deployment && hasOwnWorld(server) && revisionOf(owner) < revisionOf(deployment);
  if (!hasRunningContainer(pod) || !(isOld || isDeleted(server))) return undefined;
  const shared = servers
    .filter(
      (other) =>
        hasRunningContainer(other.pod) && !isDeleted(other) && (isDeleted(server) || isOtherRevision(pod, other.pod)),
    )
    .flatMap((other) => listWorlds(other.pod.spec))
    .find((world) => listWorlds(pod.spec).some((own) => isSameWorld(own, world)));
  return shared && describeWorld(shared);
}
