/** A project's ResourceQuota must not stop the maintenance of a node. Decides who may exceed it, and by how much. */
import type { Allocation } from '../../../crds/compute/allocation.ts';
import type {
  Container,
  KubernetesObject,
  PersistentVolumeClaim,
  Pod,
  ResourceQuota,
} from '../../../crds/kubernetes.ts';
import { isMover } from '../disks/mover.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { podTotal, toNanos } from '../placement/requests.ts';
import { DISK_ONLY_SIZE, guestSizeOf } from './disk-only.ts';
import { activeMigration, otherSideOf } from './record.ts';

/** In billionths, by the names that `spec.hard` of a ResourceQuota uses. */
export type QuotaUsage = Record<string, bigint>;

const ONE = toNanos(1);

/**
 * Only an administrator can cordon a node, and only a cordon leaves a VM with just its disk. A pod that can run a guest
 * gets a loan only in place of one that does, and that is no smaller.
 */
export function mayBorrowQuota(vm: PlacedVm, { isCordoned }: Instance, created: Allocation): boolean {
  const { placement } = vm.status;
  const migration = activeMigration(vm);
  const fitsIn = (limit: ReturnType<typeof guestSizeOf>): boolean => {
    const size = guestSizeOf(created);
    return size !== undefined && limit !== undefined && size.vcpus <= limit.vcpus && size.memoryMiB <= limit.memoryMiB;
  };
  if (migration?.cause === 'Cordon' && (migration.mode === 'Live' || migration.mode === 'Restart')) {
    const other = otherSideOf(migration);
    return fitsIn(guestSizeOf(other?.node === migration.sourceNode ? other : placement));
  }
  // Whoever writes ComputeNodes can make one look like a mover.
  const isForDrain =
    migration?.cause === 'Cordon' || migration?.cause === 'Start' || (isMover(vm) && isCordoned === true);
  return isForDrain && fitsIn(DISK_ONLY_SIZE);
}

/** What Kubernetes charges for a new object. `twin` is a stored pod of the same VM, which shows what admission adds. */
export function quotaUsageOf(
  { group, plural }: { group: string; plural: string },
  object: KubernetesObject,
  twin?: Pod,
): QuotaUsage {
  if (group !== '') return { [`count/${plural}.${group}`]: ONE };
  const counts = { [plural]: ONE, [`count/${plural}`]: ONE };
  if (plural === 'pods') return { ...counts, ...podUsage(withAdmitted(object as Pod, twin)) };
  if (plural !== 'persistentvolumeclaims') return counts;
  const { resources, storageClassName } = (object as PersistentVolumeClaim).spec ?? {};
  const size = toNanos(resources?.requests?.storage);
  const ofClass = `${storageClassName}.storageclass.storage.k8s.io`;
  return { ...counts, 'requests.storage': size, [`${ofClass}/requests.storage`]: size, [`${ofClass}/${plural}`]: ONE };
}

function withAdmitted(pod: Pod, twin: Pod | undefined): Pod {
  const merge = (own: Container[] = [], stored: Container[] = []): Container[] => [
    ...stored.filter(({ name }) => !own.some((each) => each.name === name)),
    ...own,
  ];
  const containers = merge(pod.spec.containers, twin?.spec.containers);
  const initContainers = merge(pod.spec.initContainers, twin?.spec.initContainers);
  return { ...pod, spec: { ...pod.spec, overhead: twin?.spec.overhead, containers, initContainers } };
}

function podUsage(pod: Pod): QuotaUsage {
  const usage: QuotaUsage = {};
  for (const { resources } of [...(pod.spec.initContainers ?? []), ...pod.spec.containers])
    for (const list of ['requests', 'limits'] as const)
      for (const name of Object.keys((resources as Record<string, object> | undefined)?.[list] ?? {}))
        for (const key of [`${list}.${name}`, ...(list === 'requests' ? [name] : [])])
          usage[key] = podTotal(pod, list, name);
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
