/** What the ReplicaSet or StatefulSet of a guarded pod is about to do with it. */
import type { Deployment, ReplicaSet, StatefulSet } from '../../crds/deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { REVISION_ANNOTATION } from '../deployment/replica-sets.ts';
import { ordinalOf } from '../pods/ordinals.ts';
import { revisionOf } from '../pods/predicates.ts';

export type NativeOwner = ReplicaSet | StatefulSet;

export const isStatefulSet = (owner: NativeOwner): owner is StatefulSet => owner.kind === 'StatefulSet';

/**
 * Why the owner wants the pod gone, if it does. A ReplicaSet does not show which of its pods it has chosen, and only its
 * Deployment tells an update from a scale-in. Both controllers write their status even if a deletion is refused.
 */
export function findOwnerWish(pod: Pod, owner: NativeOwner, deployment?: Deployment): 'Update' | 'ScaleIn' | undefined {
  if (isStatefulSet(owner)) return findStatefulSetWish(pod, owner);
  if ((owner.status?.replicas ?? 0) <= owner.spec.replicas) return undefined;
  if (deployment === undefined || deployment.spec.replicas === 0) return 'ScaleIn';
  const [own, latest] = [owner, deployment].map(({ metadata }) => metadata.annotations?.[REVISION_ANNOTATION]);
  // With Recreate, the next revision does not exist until this pod has ended.
  return owner.spec.replicas === 0 || own !== latest ? 'Update' : 'ScaleIn';
}

function findStatefulSetWish(pod: Pod, { metadata, spec, status }: StatefulSet): 'Update' | 'ScaleIn' | undefined {
  const index = (ordinalOf(metadata.name, pod.metadata.name) ?? 0) - (spec.ordinals?.start ?? 0);
  if (index < 0 || index >= spec.replicas) return 'ScaleIn';
  const { type, rollingUpdate: { partition = 0 } = {} } = spec.updateStrategy ?? {};
  const isOutdated = status?.updateRevision !== undefined && status.updateRevision !== revisionOf(pod);
  return isOutdated && type !== 'OnDelete' && index >= partition ? 'Update' : undefined;
}
