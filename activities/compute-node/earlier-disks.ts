/** Finds the disks that earlier VMs of a new VM's name have left, and records the one that a deleted VM leaves. */
import { describeDisks } from '../../core/compute-node/disks/compute-disks.ts';
import { type Disk, diskName, indexHolders, rootDiskOf, usesExistingDisk } from '../../core/compute-node/disks/disk.ts';
import { findProblem } from '../../core/compute-node/disks/kept-disk.ts';
import { deletesData } from '../../core/compute-node/disks/release.ts';
import { chooseKeptDisk, type EarlierDisk, looksForKeptDisk } from '../../core/compute-node/disks/take-back.ts';
import { REPLACED_ANNOTATION, SYSTEM_NAMESPACE } from '../../core/compute-node/names.ts';
import type { PlacedVm } from '../../core/compute-node/observation.ts';
import { listRebuildDisks } from '../../core/compute-node/rebuild/record.ts';
import { isAmong, listNamed } from '../../core/compute-node/rebuild/spent.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { ensure, remove } from '../../kubernetes/idempotent-writes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { computeDisks } from '../../kubernetes/resource-types.ts';
import { StepError } from '../step-runner.ts';
import { listOtherVms } from './inventory.ts';
import type { VmPorts } from './ports.ts';

/** Undefined if the VM takes none. @throws StepError while it has to wait. */
export function findDiskToTakeBack(ports: VmPorts, vm: ComputeNode): Disk | undefined {
  if (!looksForKeptDisk(vm)) return undefined;
  const result = chooseKeptDisk(vm, listEarlierDisks(ports, vm), findUnreported(ports, vm));
  if (result !== undefined && 'reason' in result) throw new StepError(result);
  return result;
}

function listEarlierDisks(ports: VmPorts, vm: ComputeNode): EarlierDisk[] {
  const { namespace, name } = vm.metadata;
  const records = [...new Set([namespace, SYSTEM_NAMESPACE])]
    .flatMap((each) => ports.computeDisks.in(each).list())
    .filter(({ spec: { lastUsedBy: last } }) => last?.name === name && last.namespace === namespace)
    .filter(({ spec }) => spec.reason !== 'Incomplete');
  // Several ComputeClusters can refer to one cluster.
  const connections = new Map(ports.clusters.list().map(({ connection }) => [connection?.uid ?? '', connection]));
  const reported = [...connections].flatMap(([uid, connection]) =>
    (connection?.cache.storage.listDisksOwnedBy(vm.metadata) ?? []).map((disk) => ({
      name: disk.name,
      disk: connection?.isFresh() ? disk : { ...disk, isOffline: true },
      listed: records.find(({ metadata }) => metadata.name === disk.name),
      holder: indexHolders(listOtherVms(ports, vm))(uid, disk),
    })),
  );
  const others = records.filter((record) => !reported.some(({ listed }) => listed === record));
  return [...reported, ...others.map((listed) => ({ name: listed.metadata.name, listed }))];
}

/** A longer silence holds up only the VMs that a ComputeDisk or the last report names. */
function findUnreported(ports: VmPorts, { metadata: { namespace } }: ComputeNode): string | undefined {
  if (![namespace, SYSTEM_NAMESPACE].every((each) => ports.computeDisks.in(each).isSynced)) return 'The API server';
  for (const { name, connection } of ports.clusters.list()) {
    if (connection === undefined) continue;
    const { cache } = connection;
    const isDue = connection.isFresh()
      ? !cache.storage.isKnownIn(namespace)
      : !cache.nodes.isSynced && connection.msSinceFresh() < ports.config.unreachableAfterMs;
    if (isDue) return `Cluster ${name}`;
    const node = connection.isFresh() ? cache.findStartingAgent(ports.nowMs()) : undefined;
    if (node !== undefined) return `Node ${node} of cluster ${name}`;
  }
  return undefined;
}

/** The disks that the rebuilds of a deleted VM have left are erased with its root disk, or else marked as outdated. */
export async function releaseRebuildDisks(ports: VmPorts, vm: PlacedVm, isErased: boolean): Promise<void> {
  const { namespace = '' } = vm.metadata;
  const access = ports.clusters.find(vm.status.placement);
  if (access.kind !== 'connected' || listRebuildDisks(vm).length === 0) return;
  const others = listOtherVms(ports, vm).filter(({ metadata }) => metadata.namespace === namespace);
  for (const disk of access.connection.cache.storage.listDisksOwnedBy(vm.metadata)) {
    if (!isAmong(disk, listRebuildDisks(vm)) || isAmong(disk, others.flatMap(listNamed))) continue;
    const listed = describeDisks([{ disk, cluster: vm.status.placement.cluster, listedIn: namespace }])[0]!;
    const mark = mergePatch({}, { metadata: { annotations: { [REPLACED_ANNOTATION]: 'true' } } });
    try {
      await ensure(ports.client, computeDisks, listed);
      if (isErased) await remove(ports.client, computeDisks, listed.metadata);
      else await ports.client.patch(computeDisks, listed.metadata, mark);
    } catch (error) {
      if (!isRefused(error)) throw error;
    }
  }
}

/** A terminating namespace refuses a ComputeDisk, and so does a CRD that is being deleted. */
const isRefused = (error: unknown): boolean => isApiError(error) && [403, 404, 405].includes(error.status ?? 0);

/** The leader would list the disk only after some seconds, and never while its node or cluster is silent. */
export async function recordKeptDisk({ client, clusters }: VmPorts, vm: PlacedVm): Promise<void> {
  if (!deletesData(vm) || usesExistingDisk(vm)) return;
  const { namespace = '', name } = vm.metadata;
  const { cluster, node } = vm.status.placement;
  const ref = rootDiskOf(vm, vm.status.placement);
  const access = clusters.find(vm.status.placement);
  const reported = access.kind === 'connected' ? access.connection.cache.storage.listDisksOwnedBy(vm.metadata) : [];
  const disk: Disk = reported.find((each) => each.name === diskName(ref)) ?? {
    ...(ref.diskId === undefined ? ref : { ...ref, node }),
    ...{ name: diskName(ref), owner: { namespace, name } },
  };
  for (const listedIn of [namespace, SYSTEM_NAMESPACE]) {
    const problem = findProblem(disk, listedIn === namespace);
    try {
      return void (await ensure(client, computeDisks, describeDisks([{ disk, cluster, listedIn, problem }])[0]!));
    } catch (error) {
      if (!isRefused(error)) throw error;
    }
  }
}
