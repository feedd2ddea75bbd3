/**
 * Decides which VM has a static address on an attached network, which is an attachment of a namespace. Clusters can share it.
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
import { unlessEmpty } from '../util/plain-json.ts';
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

const keyOf = ({ attachment, ip }: StaticAddress): string => `${attachment}=${ip}`;
const isAmong = (address: StaticAddress, all: StaticAddress[]): boolean => all.map(keyOf).includes(keyOf(address));
const ageOf = ({ metadata }: ComputeNode): string => `${metadata.creationTimestamp} ${metadata.name}`;

/** Those of the addresses stored on a disk that the guest brings up. It finds them by MAC address, and a generated one follows the address. */
function listStored({ spec: { network } }: ComputeNode, keys: readonly string[] = []): StaticAddress[] {
  const cards = [network, ...(network.extra ?? []).filter(({ mac }) => mac !== undefined)];
  return keys.flatMap((key) => {
    const [attachment = '', ip = ''] = key.split(/[=~]/);
    return cards.some((card) => card.attachment === attachment) ? { field: 'The root disk', attachment, ip } : [];
  });
}

const initialAddressesOf = ({ status }: ComputeNode): string[] | undefined => status?.root?.current.addresses;
const listPlaced = (vm: ComputeNode): StaticAddress[] => listAddresses(vm, vm.status?.placement?.machine?.extraCards);

const listHeld = (vm: ComputeNode, proposal?: Allocation): StaticAddress[] =>
  [vm.status?.placement, vm.status?.nextPlacement, otherSideOf(vm.status?.migration), proposal]
    .flatMap((each) => (each ? listAddresses(vm, each.machine?.extraCards) : []))
    .concat(listStored(vm, initialAddressesOf(vm)));

/** The local cluster is in every zone. */
function sharesNetworks(vm: ComputeNode, clusterUid: string | undefined, other: ComputeNode): boolean {
  const [zone, otherZone] = [vm.spec.availabilityZone, other.spec.availabilityZone];
  const isHere = (other.status?.placement ?? other.status?.proposedPlacement)?.clusterUid === clusterUid;
  return other.metadata.namespace === vm.metadata.namespace && (isHere || (zone ?? otherZone) === (otherZone ?? zone));
}

function findHolder(
  addresses: StaticAddress[],
  others: readonly ComputeNode[],
  listClaimed: (other: ComputeNode) => StaticAddress[],
): Conflict | undefined {
  for (const address of addresses) {
    const [holder] = others
      .filter((other) => isAmong(address, listClaimed(other)))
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

/** Why the VM cannot be placed with the addresses of its spec, and those `onDisk`. Those that it has are not in question. */
export function findAddressConflict(
  vm: ComputeNode,
  clusterUid: string,
  others: readonly ComputeNode[],
  onDisk?: readonly string[],
): Conflict | undefined {
  const wanted = [...listAddresses(vm, vm.spec.network.extra), ...listStored(vm, onDisk)];
  const added = wanted.filter((address) => !isAmong(address, listHeld(vm)));
  return findHolder(added, others, (other) => {
    if (!sharesNetworks(vm, clusterUid, other)) return [];
    const { placement, proposedPlacement } = other.status ?? {};
    const isAhead = placement === undefined && !isTerminating(other) && ageOf(other) < ageOf(vm);
    return isAhead ? listAddresses(other, other.spec.network.extra) : listHeld(other, proposedPlacement);
  });
}

/** Why a placed VM must not get a pod. A status that is restored from a backup has not passed through placement. */
export const findAddressUser = (vm: ComputeNode, others: readonly ComputeNode[]): Conflict | undefined =>
  findHolder([...listPlaced(vm), ...listStored(vm, initialAddressesOf(vm))], others, (other) => {
    const isAhead = other.status?.podName !== undefined || ageOf(other) < ageOf(vm);
    return isAhead && sharesNetworks(vm, vm.status?.placement?.clusterUid, other) ? listHeld(other) : [];
  });

/**
 * For `status.root.current`. A guest reads the config drive's addresses only at its first boot with an instance ID. With a
 * given UUID, a fresh image looks like a disk that has booted elsewhere, so the addresses are held, but marked as uncertain.
 */
export function recordInitialAddresses(vm: ComputeNode): string[] | undefined {
  const { root, diskOrigin, bootCount, restore, uuid = vm.metadata.uid } = vm.status ?? {};
  const isRebuilt = root?.current.isImporting;
  if (!isRebuilt && bootCount) return initialAddressesOf(vm);
  if (!isRebuilt && diskOrigin) return diskOrigin.addresses;
  if (!isRebuilt && restore?.source.addresses && restore.source.uuid === uuid) return restore.source.addresses;
  const isFirstBoot = isRebuilt ? vm.spec.uuid === undefined : uuid === vm.metadata.uid;
  return unlessEmpty(listPlaced(vm).map((address) => keyOf(address).replace('=', isFirstBoot ? '=' : '~')));
}

/** True if the guest on a disk with this record would give a card of `listStored` another address than the spec has. */
export function hasOtherAddress(vm: ComputeNode, onDisk?: readonly string[]): boolean {
  const fixed = vm.spec.network.extra?.filter(({ mac }) => mac !== undefined);
  const describe = (addresses: StaticAddress[]): string => addresses.map(keyOf).sort().join();
  return describe(listStored(vm, onDisk)) !== describe(listAddresses(vm, fixed));
}

const isApplied = (vm: ComputeNode, address: StaticAddress): boolean | undefined =>
  unlessEmpty(vm.status?.guestAddresses)?.includes(address.ip) ?? initialAddressesOf(vm)?.includes(keyOf(address));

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
  const message = `The guest is not known to have ${list}. It reads the config drive's addresses only at its first boot. Configure that in the guest. Holdfast sees it only through qemu-guest-agent`;
  return { type: 'AddressNotApplied', status: 'True', reason: 'NotConfirmed', message };
}
