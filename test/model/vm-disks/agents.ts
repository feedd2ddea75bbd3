/** What runs on a node: the node agent, the agents of VMs, and the pods that erase a disk. */

import { PROTOCOL } from '../../../core/compute-node/agent-protocol.ts';
import { listMountedDisks } from '../../../core/compute-node/disks/disk.ts';
import { isMover } from '../../../core/compute-node/disks/mover.ts';
import * as names from '../../../core/compute-node/names.ts';
import {
  DISK_MISSING,
  type LocalDisk,
  type NodeReport,
  type PowerRequest,
  type PowerStatus,
  type VmDefinition,
} from '../../../core/compute-node/protocol.ts';
import type { TransferRequest } from '../../../core/compute-node/transfer.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { computeNodes, pods, secrets } from '../../../kubernetes/resource-types.ts';
import {
  BEHAVIOR_LABEL,
  simulateSnapshot,
  simulateTransfer,
} from '../../integration/compute-node/simulated-transfer.ts';
import type { Cluster, Machine } from './cluster.ts';
import { checkDataFiles } from './data-files.ts';
import { recordPower } from './fences.ts';
import { checkBoot, checkDevices, describe, destroy } from './invariants.ts';
import { BROKEN_IMAGE, checkRebuiltBoot, imageOf, UNREADY_IMAGE } from './rebuilds.ts';
import type { Volume, World } from './world.ts';

export const readAnnotation = <T>({ metadata }: Pod, key: string): T | undefined =>
  JSON.parse(metadata.annotations?.[key] ?? 'null') ?? undefined;

export function annotate({ api }: Cluster, { metadata }: Pod, key: string, value: object) {
  const text = JSON.stringify(value);
  if (metadata.annotations?.[key] !== text) api.update(pods, metadata, { metadata: { annotations: { [key]: text } } });
}

export function reportNode(cluster: Cluster, machine: Machine) {
  const { name, isShortOfSpace = false } = machine;
  const disks = cluster.world
    .listVolumes(cluster.name, name)
    .filter(({ data }) => data !== undefined)
    .map(
      ({ name: id, owner, transfer }): LocalDisk => ({
        id,
        owner,
        remnant: transfer?.hasYielded ? 'HandedOver' : undefined,
      }),
    );
  const numaNodes = [{ id: 0, cpus: [0, 1, 2, 3], memoryMiB: 32_768 }];
  const report: NodeReport = { accelerator: 'tcg', numaNodes, protocol: PROTOCOL, isShortOfSpace, disks };
  const pod = cluster.api.get(pods, { namespace: names.SYSTEM_NAMESPACE, name });
  annotate(cluster, pod, names.NODE_REPORT_ANNOTATION, report);
}

/** The root volume of a pod. Like the kubelet, this creates a directory that is missing. */
export function mount({ world, name: cluster }: Cluster, pod: Pod) {
  const [first = '', claim] = listMountedDisks(pod)[0]!.split('/');
  const [name, node] = claim === undefined ? [first, pod.spec.nodeName] : [claim, undefined];
  const found = world.listVolumes(cluster, node).find((each) => each.name === name);
  const volume: Volume = found ?? { cluster, name, node, bootCount: 0 };
  world.volumes.add(volume);
  return volume;
}

/** Follows the commands of core/compute-node/pod/cleanup-pod.ts, whose own test runs them in a shell. */
export function runCleanup(cluster: Cluster, { metadata, spec }: Pod) {
  const command = spec.containers[0]!.command as string[];
  const volumes = cluster.world.listVolumes(cluster.name, spec.nodeName);
  const volume = volumes.find(({ name }) => command.some((word) => word.includes(name)));
  cluster.api.update(pods, metadata, { status: { phase: 'Succeeded' } });
  if (volume && (command[0] === 'rm' || volume.data === undefined)) destroy(cluster, volume);
}

function boot(cluster: Cluster, vm: ComputeNode, pod: Pod, volume: Volume, definition: VmDefinition) {
  const { world } = cluster;
  const guest = world.guestOf(vm);
  const { phase, cause, message } = vm.status?.recovery ?? {};
  if (phase === 'Cancelled' && cause && message) guest.promised = undefined;
  // An undo can arrive after the boot was requested. The guest is then shut down again, and the promise stands.
  const isOvertaken = phase === 'Pending' && cause === 'Undo' && guest.returnsTo.has(volume.data ?? '');
  if (!isOvertaken) checkDataFiles(world, guest, volume, definition);
  const isRebuilt = checkRebuiltBoot(cluster, vm, pod, volume);
  if (!isOvertaken && !isRebuilt) checkBoot(world, guest, volume);
  volume.bootCount++;
  world.write(volume);
}

export function runVmAgent(cluster: Cluster, pod: Pod) {
  const { world, api } = cluster;
  const { namespace = '', labels } = pod.metadata;
  const definition = readAnnotation<VmDefinition>(pod, names.DEFINITION_ANNOTATION)!;
  const { name, uuid, network, diskAliases: aliases, diskOrigin, requireDisk, cdrom } = definition;
  const request = readAnnotation<PowerRequest>(pod, names.POWER_REQUEST_ANNOTATION);
  const before = readAnnotation<PowerStatus>(pod, names.POWER_STATUS_ANNOTATION);
  const vm = api.get(computeNodes, { namespace, name: labels![names.NAME_LABEL]! });
  checkDevices(world, vm.metadata.name, definition);
  const volume = mount(cluster, pod);
  const guest = world.guestOf(vm);
  const config = api.get(secrets, pod.metadata).data![names.GUEST_CONFIG_KEY]!;
  const owner = { namespace: JSON.parse(atob(config)).namespace, name, uuid, mac: network.mac, aliases, ...diskOrigin };
  if (owner.namespace === names.SYSTEM_NAMESPACE)
    world.violate(`${describe(volume)} now belongs to ${owner.namespace}`);
  Object.assign(volume, { guest, takenBy: undefined, owner });
  const imported = volume.data === undefined && !requireDisk ? definition.image : undefined;
  const image = guest.rebuilds ? imported : vm.spec.image;
  if (image) volume.image = JSON.stringify({ ...image, backup: undefined });
  if (!isMover(vm)) volume.isNamed = false;
  if (request === undefined) return;
  if (isMover(vm) && request.state === 'Running') world.violate(`${vm.metadata.name} boots a kept disk`);
  if (isMover(vm) && volume.transfer?.state === 'accepted')
    world.seen.push(namespace === owner.namespace ? 'a kept disk moved' : "a deleted namespace's disk moved");
  if (request.transfer) transfer(world, volume, request.transfer, labels?.[BEHAVIOR_LABEL]);
  const isBroken = imported?.containerDisk === BROKEN_IMAGE;
  const hasDisk =
    volume.data === undefined ? !requireDisk && !request.transfer && !isBroken : !volume.transfer?.hasYielded;
  const isRunning = hasDisk && request.state === 'Running';
  recordPower(cluster, pod, guest, isRunning);
  if (isRunning && before?.state !== 'running') boot(cluster, vm, pod, volume, definition);
  const { data, files, bootCount } = volume;
  if (request.snapshot && data && !world.sent.has(request.snapshot.id))
    world.sent.set(request.snapshot.id, { data, files, bootCount, at: new Date().toISOString() });
  // Like the real agent, this one leaves the drive alone during a transfer.
  const isInserted = isRunning && (request.transfer ? before?.cdrom?.isInserted : cdrom?.sha256 !== undefined);
  const isMissing = !hasDisk && !request.transfer && requireDisk;
  const hasFailed = isMissing || (isBroken && request.state === 'Running');
  const state = hasFailed ? 'failed' : isRunning ? 'running' : 'stopped';
  annotate(cluster, pod, names.POWER_STATUS_ANNOTATION, {
    state,
    reason: isMissing ? DISK_MISSING : hasFailed ? 'InvalidImage' : undefined,
    restart: request.restart && { sequence: request.restart.sequence, result: 'Completed' },
    since: state === before?.state ? before.since : new Date().toISOString(),
    sequence: request.sequence,
    bootCount,
    crashCount: 0,
    rootSizeGiB: 1,
    dataDiskFiles: Object.keys(files ?? {}).map((name) => ({ name, sizeGiB: 1 })),
    cdrom: cdrom && { isInserted },
    protocol: PROTOCOL,
    transfer: request.transfer && volume.transfer,
    snapshot: request.snapshot && simulateSnapshot(request.snapshot),
  } satisfies PowerStatus);
  const conditions = [{ type: 'Ready', status: isRunning && imageOf(volume) !== UNREADY_IMAGE ? 'True' : 'False' }];
  if (state !== before?.state) api.update(pods, pod.metadata, { status: { conditions } });
}

/** The pod that receives a backup into a claim. The model restores no such backup, so its data is not tracked. */
export function runBackupAgent(cluster: Cluster, pod: Pod) {
  const { sequence, transfer: request } = readAnnotation<PowerRequest>(pod, names.POWER_REQUEST_ANNOTATION)!;
  const before = readAnnotation<PowerStatus>(pod, names.POWER_STATUS_ANNOTATION);
  annotate(cluster, pod, names.POWER_STATUS_ANNOTATION, {
    ...{ state: 'stopped', since: pod.metadata.creationTimestamp!, sequence, bootCount: 0, crashCount: 0 },
    protocol: PROTOCOL,
    transfer: request && simulateTransfer(request, before?.transfer),
  } satisfies PowerStatus);
}

function transfer(world: World, volume: Volume, request: TransferRequest, behavior?: string) {
  const before = volume.transfer?.id === request.id ? volume.transfer.state : undefined;
  const report = simulateTransfer(request, volume.transfer, behavior);
  volume.transfer = { ...report, hasYielded: report.state === 'yielded' && request.mode !== 'Copy' };
  if (report.state === before) return;
  if (report.state === 'yielded') world.sent.set(request.id, { ...volume, data: volume.data!, at: '' });
  if (report.state !== 'accepted') return;
  const { data, files, bootCount, image } = world.sent.get(request.id)!;
  Object.assign(volume, { data, files, bootCount, image });
  world.seen.push('a disk moved');
}
