/** Describes the settings and the state of a VM, as labeled texts. */

import { toDefinedCards } from '../../../core/compute-node/cards.ts';
import {
  DEFAULT_STORAGE,
  networkModeOf,
  requestedStorageOf,
  rootStorageOf,
} from '../../../core/compute-node/defaults.ts';
import { dataFileGiB } from '../../../core/compute-node/disks/data-disk-kinds.ts';
import { type EmulatedDevices, emulatedDevicesOf } from '../../../core/compute-node/emulated-devices.ts';
import { builtSpec } from '../../../core/compute-node/rebuild/source.ts';
import { volumeClaimInUse } from '../../../core/compute-node/restore/overrides.ts';
import { listUnapplied } from '../../../core/compute-node/static-addresses.ts';
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode, ComputeNodeSpec } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeStatus } from '../../../crds/compute/compute-node-status.ts';

/** Undefined values do not apply. The others still need `printable`. */
export function describeVm(vm: ComputeNode): Record<string, string | undefined> {
  const { image, root, network, firmware } = builtSpec(vm);
  const { placement, power, ...status } = vm.status ?? {};
  return {
    Image: (root.disk ?? image?.backup) === undefined ? (image?.containerDisk ?? image?.url) : undefined,
    Size: describeSize(vm),
    Firmware: status.firmware ?? firmware,
    Disk: describeRoot(vm),
    'Data disks': describeDataDisks(vm),
    CD: describeCdrom(vm),
    Network: joinParts(
      placement?.machine?.networkMode ?? networkModeOf(vm),
      network.attachment,
      status.address,
      status.mac,
    ),
    'More cards': describeExtraCards(vm),
    Devices: describeDevices(vm),
    'Guest agent': status.guestAddresses && joinParts('connected', ...status.guestAddresses),
    'SSH users': status.sshKeys?.users?.join(', ') || undefined,
    UUID: status.uuid,
    Power: describePower(vm),
    Restart: power?.restart && `${power.restart.mode}, ${power.restart.result}`,
    Boots: status.bootCount?.toString(),
    Crashes: status.crashCount ? `${status.crashCount} in a row` : undefined,
    Placement: placement && describePlacement(placement),
    Pod: status.podName,
  };
}

export const describeStepError = ({ step, reason, message }: NonNullable<ComputeNodeStatus['stepError']>): string =>
  `${step} (${reason}): ${message}`;

/** Shows what is in effect, and after it what the spec has, if that differs. */
const besideSpec = (actual: string | undefined, wanted: string): string =>
  actual === undefined || actual === wanted ? wanted : `${actual} (spec: ${wanted})`;

export function describeSize({ spec, status }: ComputeNode): string {
  const format = ({ vcpus, memoryMiB }: ComputeNodeSpec['resources']): string => `${vcpus} vCPU, ${memoryMiB} MiB`;
  const machine = status?.placement?.machine;
  return besideSpec(machine && format(machine), format(spec.resources));
}

function describeRoot(vm: ComputeNode): string {
  const {
    spec: { root },
    status,
  } = vm;
  const [actual, wanted] = [status?.rootSizeGiB, root.sizeGiB].map((size) => (size ? `${size} GiB` : undefined));
  const size = wanted === undefined ? actual : besideSpec(actual, wanted);
  if (root.disk !== undefined) return joinParts(`existing disk ${root.disk}`, size);
  if (root.claimName !== undefined)
    return joinParts(`existing claim ${status?.placement?.claimName ?? root.claimName}`, size);
  const storage = status?.placement === undefined ? requestedStorageOf(vm) : rootStorageOf(vm);
  return joinParts(storage ?? DEFAULT_STORAGE, size, root.storageClassName);
}

function describeDataDisks(vm: ComputeNode): string | undefined {
  const { spec, status } = vm;
  const format = (disks: ComputeNodeSpec['dataDisks'] = []): string =>
    disks
      .map(({ name, claimName }) =>
        claimName === undefined
          ? `${name} of ${dataFileGiB(vm, name)} GiB`
          : `${name} on claim ${volumeClaimInUse(vm, claimName)}`,
      )
      .join(', ') || 'none';
  const machine = status?.placement?.machine;
  if (!spec.dataDisks?.length && !machine?.dataDisks?.length) return undefined;
  return besideSpec(machine && format(machine.dataDisks), format(spec.dataDisks));
}

function describeExtraCards(vm: ComputeNode): string | undefined {
  const cards = toDefinedCards(vm, vm.status?.placement?.machine).extra?.map(({ attachment = '', address, mac }) => {
    const isMissing = listUnapplied(vm).some((each) => each.attachment === attachment);
    return joinParts(attachment, address ?? 'DHCP', isMissing && 'not confirmed', mac);
  });
  return cards?.join('; ');
}

function describeDevices({ spec, status }: ComputeNode): string | undefined {
  const format = ({ guestOS, diskBus = 'Virtio', networkModel = 'Virtio' }: EmulatedDevices): string =>
    `${diskBus} disks, ${networkModel} network card${guestOS ? `, for ${guestOS}` : ''}`;
  const machine = status?.placement?.machine;
  const text = besideSpec(machine && format(machine), format(emulatedDevicesOf(spec)));
  return text === format({}) ? undefined : text;
}

function describeCdrom({ spec: { cdrom } }: ComputeNode): string | undefined {
  return cdrom && joinParts(cdrom.containerDisk ?? cdrom.url, cdrom.bootFirst && 'boots first');
}

function describePower({ spec, status }: ComputeNode): string {
  const { state = spec.powerState, source = 'Spec' } = status?.power ?? {};
  if (source === 'Spec') return `${state}, requested by the spec`;
  return `${state}, requested by a command${state === spec.powerState ? '' : ' that overrides spec.powerState'}`;
}

const describePlacement = ({ cluster, node, numaNode, pinnedCPUs }: Placement): string =>
  joinParts(
    `cluster ${cluster}`,
    `node ${node}`,
    numaNode !== undefined && `NUMA node ${numaNode}`,
    pinnedCPUs && `pinned to CPUs ${pinnedCPUs.join(',')}`,
  );

export const joinParts = (...parts: (string | false | undefined)[]): string => parts.filter(Boolean).join(', ');
