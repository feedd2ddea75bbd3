/** The guest's network card, as qemu arguments and back. */
import type { NetworkModel } from '../../../core/compute-node/protocol.ts';

export interface Card {
  /** Absent for virtio. */
  networkModel?: NetworkModel;
  mac: string;
  mtu: number;
  /** Only for virtio. */
  isQueueResetOff?: boolean;
}

/** vhost-net has this feature only on newer kernels, and a guest that uses it cannot migrate live to an older one. */
const NO_QUEUE_RESET = 'queue_reset=off';
/** Leaves out the network boot firmware, which qemu's image does not have. */
const NO_ROM = 'romfile=';

/** qemu reads a doubled comma as part of the value. */
const joinOptions = (options: string[]): string => options.map((option) => option.replaceAll(',', ',,')).join(',');

/** `netdev` is the type and the options of the backend. */
export function networkArguments(netdev: readonly string[], card: Card): string[] {
  const { networkModel, mac, mtu, isQueueResetOff } = card;
  const common = ['netdev=net0', `mac=${mac}`];
  const device =
    networkModel === 'E1000'
      ? // This card cannot tell the guest its MTU, which comes by DHCP. The ID keeps it for a live migration to check.
        ['e1000', ...common, `id=mtu-${mtu}`, NO_ROM]
      : ['virtio-net-pci', ...common, `host_mtu=${mtu}`, NO_ROM, ...(isQueueResetOff ? [NO_QUEUE_RESET] : [])];
  return ['-netdev', joinOptions([...netdev, 'id=net0']), '-device', joinOptions(device)];
}

/** Takes the values of `-device`, from an agent of any version. */
export function readCard(devices: readonly string[]): Card {
  const card = devices.find((device) => /^(virtio-net-pci|e1000),/.test(device)) ?? '';
  return {
    networkModel: card.startsWith('e1000,') ? 'E1000' : undefined,
    mac: /,mac=([^,]+)/.exec(card)?.[1] ?? '',
    mtu: Number(/,(?:host_mtu=|id=mtu-)(\d+)/.exec(card)?.[1]),
    isQueueResetOff: card.split(',').includes(NO_QUEUE_RESET),
  };
}

/** The card of a guest that this agent boots. */
export const newCard = (mac: string, mtu: number, networkModel?: NetworkModel): Card => ({
  networkModel,
  mac,
  mtu,
  isQueueResetOff: true,
});
