/** A project's ResourceQuota must not stop the maintenance of a node. Decides who may exceed it, and by how much. */
import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { KubernetesObject, PersistentVolumeClaim, Pod, ResourceQuota } from '../../../crds/kubernetes.ts';
import { isMover } from '../disks/mover.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { podTotal, toNanos } from '../placement/requests.ts';
import { DISK_ONLY_SIZE, guestSizeOf } from './disk-only.ts';
import { activeMigration, otherSideOf } from './record.ts';

/** In billionths, by the names that `spec.hard` of a ResourceQuota uses. */
export type QuotaUsage = Record<string, bigint>;

const ONE = toNanos(1);

/** Only an administrator can cordon a node, and only a pod that is no larger than the one it replaces gets a loan. */
export function mayBorrowQuota(vm: PlacedVm, { isCordoned }: Instance, created: Allocation): boolean {
  const { placement } = vm.status;
  const migration = activeMigration(vm);
  const fitsIn = (limit: ReturnType<typeof guestSizeOf>): boolean => {
    const size = guestSizeOf(created);
    return size !== undefined && limit !== undefined && size.vcpus <= limit.vcpus && size.memoryMiB <= limit.memoryMiB;
  };
  // Whoever writes ComputeNodes can make one look like a mover.
  if (migration?.cause !== 'Cordon') return isMover(vm) && isCordoned === true && fitsIn(DISK_ONLY_SIZE);
  const other = otherSideOf(migration);
  return fitsIn(guestSizeOf(other?.node === migration.sourceNode ? other : placement));
}

/** What Kubernetes charges for a new object. `twin` is a stored pod like it, which shows what admission adds. */
export function quotaUsageOf(
  { group, plural }: { group: string; plural: string },
  object: KubernetesObject,
  twin?: Pod,
): QuotaUsage {
  if (group !== '') return { [`count/${plural}.${group}`]: ONE };
  const counts = { [plural]: ONE, [`count/${plural}`]: ONE };
  if (plural === 'pods') return { ...counts, ...podUsage([object as Pod, twin ?? []].flat()) };
  if (plural !== 'persistentvolumeclaims') return counts;
  const { resources, storageClassName } = (object as PersistentVolumeClaim).spec ?? {};
  const size = toNanos(resources?.requests?.storage);
  const ofClass = `${storageClassName}.storageclass.storage.k8s.io`;
  return { ...counts, 'requests.storage': size, [`${ofClass}/requests.storage`]: size, [`${ofClass}/${plural}`]: ONE };
}

function podUsage(pods: Pod[]): QuotaUsage {
  const usage: QuotaUsage = {};
  for (const pod of pods)
    for (const { resources } of [...(pod.spec.initContainers ?? []), ...pod.spec.containers])
      for (const list of ['requests', 'limits'] as const)
        for (const name of Object.keys((resources as Record<string, object> | undefined)?.[list] ?? {})) {
          const total = podTotal(pod, list, name);
          for (const key of [`${list}.${name}`, ...(list === 'requests' ? [name] : [])])
            if (total > (usage[key] ?? 0n)) usage[key] = total;
        }
  return usage;
}

/** The entries of `status.hard` that must rise, each to just what admits the object. */
export function raisedLimits({ status }: ResourceQuota, usage: QuotaUsage): Record<string, string> {
  const raised = Object.entries(status?.hard ?? {}).flatMap(([name, limit]) => {
    const needed = toNanos(status?.used?.[name]) + (usage[name] ?? 0n);
    return usage[name] && needed > toNanos(limit) ? [[name, `${needed}n`]] : [];
  });
  return Object.fromEntries(raised);
}
