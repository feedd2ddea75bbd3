/** Names the claims that keep a VM's pod from starting. Neither the scheduler nor the pod's status does. */
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { conditionOf } from '../../pods/predicates.ts';
import type { Instance } from '../observation.ts';
import { explainMissingClass, hasNoDiskYet, rootDiskOf } from './disk.ts';

/** Attaching a cloud disk often takes half a minute. */
const MOUNT_GRACE_MS = 60_000;

export const OTHER_STORAGE = 'For other storage, set spec.root.storageClassName, or spec.root.storage: NodeLocal';

/** `message` is the scheduler's. */
export function explainUnschedulable(
  vm: ComputeNode,
  { claims = [] }: Pick<Instance, 'claims'>,
  message = 'The pod cannot be scheduled',
): string {
  const { name, isManaged, missingClass } = claims.find((claim) => claim.missingClass !== undefined) ?? {};
  if (missingClass !== undefined) {
    const field = isManaged && missingClass === vm.spec.root.storageClassName ? 'spec.root.storageClassName: ' : '';
    return field + explainMissingClass(missingClass, name);
  }
  const unbound = claims.filter(({ capacityMiB }) => capacityMiB === undefined);
  const claim = unbound.find((each) => !each.isManaged) ?? (hasNoDiskYet(vm) ? unbound[0] : undefined);
  if (claim === undefined) return message;
  const advice = claim.isManaged ? ` ${OTHER_STORAGE}.` : '';
  return `PersistentVolumeClaim ${claim.name} has no volume yet. See its events.${advice} The scheduler says: ${message}`;
}

/** The kubelet mounts the volumes before it creates the sandbox, and only events say why it cannot. */
export function findMountProblem(vm: ComputeNode, placement: Placement, pod: Pod, nowMs: number): Cause | undefined {
  const sandbox = conditionOf(pod, 'PodReadyToStartContainers');
  const isOverdue =
    sandbox?.status === 'False' && nowMs - Date.parse(sandbox.lastTransitionTime ?? '') > MOUNT_GRACE_MS;
  const disks = [rootDiskOf(vm, placement), ...(placement.machine?.dataDisks ?? [])];
  const names = disks.flatMap(({ claimName }) => claimName ?? []);
  if (!isOverdue) return undefined;
  const volumes = names.length === 0 ? 'its volumes' : `PersistentVolumeClaim ${names.join(' or ')}`;
  return {
    reason: 'WaitingForVolumes',
    message: `Node ${placement.node} has not started the pod, and may be unable to mount ${volumes}. See the events of pod ${pod.metadata.name}`,
  };
}
