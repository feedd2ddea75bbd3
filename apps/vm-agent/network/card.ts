/** The guest's network cards, as qemu arguments and back. */
import type { NetworkModel } from '../../../core/compute-node/protocol.ts';

export interface Card {
  /** Absent for virtio. */
  networkModel?: NetworkModel;
  mac: string;
  mtu: number;
  /** Only for virtio. */
  isQueueResetOff?: boolean;
  /** They are of the same model. Absent if there is none. */
  extraCards?: { slot: number; mac: string; mtu: number }[];
}

/** vhost-net has this feature only on newer kernels, and a guest that uses it cannot migrate live to an older one. */
const NO_QUEUE_RESET = 'queue_reset=off';
/** Leaves out the network boot firmware, which qemu's image does not have. */
const NO_ROM = 'romfile=';

/** The device IDs of the extra cards begin with this. */
export const EXTRA_CARD_ID = 'extra-card';
/** Their PCI slots follow this one, which is the CD's. */
const LAST_OTHER_SLOT = 0x18;

/** qemu reads a doubled comma as part of the value. */
const joinOptions = (options: string[]): string => options.map((option) => option.replaceAll(',', ',,')).join(',');

/** `netdevOf` returns the type and the options of a card's backend. */
export function networkArguments(netdevOf: (slot: number) => readonly string[], card: Card): string[] {
  const { networkModel, isQueueResetOff, extraCards = [] } = card;
  return [{ ...card, slot: 0 }, ...extraCards].flatMap(({ slot, mac, mtu }) => {
    const common = [`netdev=net${slot}`, `mac=${mac}`];
    const place =
      slot === 0 ? [] : [`id=${EXTRA_CARD_ID}${slot}-mtu-${mtu}`, `addr=0x${(LAST_OTHER_SLOT + slot).toString(16)}`];
    const device =
      networkModel === 'E1000'
        ? // This card cannot tell the guest its MTU. The ID keeps it for a live migration to check.
          ['e1000', ...common, ...(slot === 0 ? [`id=mtu-${mtu}`] : []), NO_ROM]
        : ['virtio-net-pci', ...common, `host_mtu=${mtu}`, NO_ROM, ...(isQueueResetOff ? [NO_QUEUE_RESET] : [])];
    return [
      '-netdev',
      joinOptions([...netdevOf(slot), `id=net${slot}`]),
      '-device',
      joinOptions([...device, ...place]),
    ];
  });
}

/** Takes the values of `-device`, from an agent of any version. */
export function readCard(devices: readonly string[]): Card {
  const [card = '', ...others] = devices.filter((device) => /^(virtio-net-pci|e1000),/.test(device));
  const read = (device: string): Pick<Card, 'mac' | 'mtu'> => ({
    mac: /,mac=([^,]+)/.exec(device)?.[1] ?? '',
    mtu: Number(/mtu[=-](\d+)/.exec(device)?.[1]),
  });
  const extraCards = others.map((device) => ({ slot: Number(/,netdev=net(\d)/.exec(device)?.[1]), ...read(device) }));
  return {
    networkModel: card.startsWith('e1000,') ? 'E1000' : undefined,
    ...read(card),
    isQueueResetOff: card.split(',').includes(NO_QUEUE_RESET),
    extraCards: extraCards.length > 0 ? extraCards : undefined,
  };
}

/** The cards of a guest that this agent boots. */
export const newCard = (
  mac: string,
  mtu: number,
  networkModel?: NetworkModel,
  extraCards?: Card['extraCards'],
): Card => ({
  networkModel,
  mac,
  mtu,
  isQueueResetOff: true,
  extraCards,
});
