/**
 * Decides which VM has a static address on an attached network, which is an attachment of a namespace in a cluster.
 *
 * A VM holds the addresses of its allocations, so it keeps them while it is stopped, and until its last pod is gone. As
 * with disks, a proposal holds too, so two concurrent placements cannot both take one. A VM that is not placed yet holds
 * those of its spec against later VMs.
 */
import type { Allocation } from '../../crds/compute/allocation.ts';
import type { ExtraCard } from '../../crds/compute/cards.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import { isTerminating } from '../pods/predicates.ts';
import { otherSideOf } from './migration/record.ts';

export const ADDRESS_IN_USE = 'AddressInUse';

interface StaticAddress {
  field: string;
  attachment: string;
  /** Without the prefix length. */
  ip: string;
}

type Conflict = { reason: typeof ADDRESS_IN_USE; message: string };

function listAddresses({ spec: { network } }: ComputeNode, extra: readonly ExtraCard[] = []): StaticAddress[] {
  return [network, ...extra].flatMap(({ attachment = '', address }, index) => {
    const field = index === 0 ? 'spec.network.address' : 'spec.network.extra';
    return address === undefined ? [] : { field, attachment, ip: address.replace(/\/.*/, '') };
  });
}

const listWanted = (vm: ComputeNode): StaticAddress[] => listAddresses(vm, vm.spec.network.extra);
const listPlaced = (vm: ComputeNode): StaticAddress[] => listAddresses(vm, vm.status?.placement?.machine?.extraCards);

const listIn = (vm: ComputeNode, clusterUid: string, allocations: (Allocation | undefined)[]): StaticAddress[] =>
  allocations.flatMap((each) => (each?.clusterUid === clusterUid ? listAddresses(vm, each.machine?.extraCards) : []));

function listReserved(vm: ComputeNode, clusterUid: string): StaticAddress[] {
  const { placement, nextPlacement, migration } = vm.status ?? {};
  return listIn(vm, clusterUid, [placement, nextPlacement, otherSideOf(migration)]);
}

const keyOf = ({ attachment, ip }: StaticAddress): string => `${attachment}=${ip}`;
const isAmong = (address: StaticAddress, all: StaticAddress[]): boolean => all.map(keyOf).includes(keyOf(address));

const ageOf = ({ metadata }: ComputeNode): string => `${metadata.creationTimestamp} ${metadata.name}`;

function findHolder(
  vm: ComputeNode,
  addresses: StaticAddress[],
  others: readonly ComputeNode[],
  listHeld: (other: ComputeNode) => StaticAddress[],
): Conflict | undefined {
  for (const address of addresses) {
    const [holder] = others
      .filter((other) => other.metadata.namespace === vm.metadata.namespace && isAmong(address, listHeld(other)))
      .toSorted((a, b) => (ageOf(a) < ageOf(b) ? -1 : 1));
    const { field, ip, attachment } = address;
    if (holder !== undefined)
      return {
        reason: ADDRESS_IN_USE,
        message: `${field}: ComputeNode ${holder.metadata.name} has ${ip} on the network ${attachment}`,
      };
  }
  return undefined;
}

/** Why the VM cannot be placed in this cluster with the addresses of its spec. Those that it has are not in question. */
export function findAddressConflict(
  vm: ComputeNode,
  { uid, availabilityZone: zone }: { uid: string; availabilityZone?: string },
  others: readonly ComputeNode[],
): Conflict | undefined {
  const added = listWanted(vm).filter((address) => !isAmong(address, listReserved(vm, uid)));
  return findHolder(vm, added, others, (other) => {
    const { placement, proposedPlacement } = other.status ?? {};
    const mayComeHere = zone === undefined || (other.spec.availabilityZone ?? zone) === zone;
    const isAhead = placement === undefined && mayComeHere && !isTerminating(other) && ageOf(other) < ageOf(vm);
    return isAhead ? listWanted(other) : [...listReserved(other, uid), ...listIn(other, uid, [proposedPlacement])];
  });
}

/** Why a placed VM must not get a pod. A status that is restored from a backup has not passed through placement. */
export function findAddressUser(vm: ComputeNode, others: readonly ComputeNode[]): Conflict | undefined {
  const uid = vm.status?.placement?.clusterUid ?? '';
  return findHolder(vm, listPlaced(vm), others, (other) =>
    other.status?.podName !== undefined || ageOf(other) < ageOf(vm) ? listReserved(other, uid) : [],
  );
}

/** For `status.initialAddresses`. A guest reads the config drive's addresses only at the first boot of its root disk. */
export function recordInitialAddresses(vm: ComputeNode): string[] | undefined {
  const { diskOrigin, bootCount, initialAddresses } = vm.status ?? {};
  if (diskOrigin !== undefined) return diskOrigin.addresses;
  const keys = bootCount ? initialAddresses : listPlaced(vm).map(keyOf);
  return keys?.length ? keys : undefined;
}

/** True if the guest on a disk with this record would give its first card another address than the spec has. */
export function hasOtherAddress(vm: ComputeNode, initialAddresses: readonly string[] = []): boolean {
  const stored = initialAddresses.find((key) => key.startsWith(`${vm.spec.network.attachment}=`));
  return stored !== listAddresses(vm).map(keyOf)[0];
}

const isApplied = ({ status }: ComputeNode, address: StaticAddress): boolean =>
  Boolean(status?.initialAddresses?.includes(keyOf(address)) || status?.guestAddresses?.includes(address.ip));

/** That of the first card, if the guest has it. */
export const staticAddressOf = (vm: ComputeNode): string | undefined =>
  listAddresses(vm).find((address) => isApplied(vm, address))?.ip;

/** The addresses that the guest is not known to have. */
export const listUnapplied = (vm: ComputeNode): StaticAddress[] =>
  vm.status?.bootCount ? listPlaced(vm).filter((address) => !isApplied(vm, address)) : [];

export function addressNotApplied(vm: ComputeNode): Condition | undefined {
  const missing = listUnapplied(vm);
  if (missing.length === 0) return undefined;
  const list = missing.map(({ ip, attachment }) => `${ip} on ${attachment}`).join(', ');
  const message = `The guest read its network settings at its first boot, without ${list}. Configure that in the guest. Holdfast sees it only through qemu-guest-agent`;
  return { type: 'AddressNotApplied', status: 'True', reason: 'AddedAfterFirstBoot', message };
}
