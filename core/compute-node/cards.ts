/** Gives a VM's extra network cards their slots and MAC addresses. */
import type { Machine } from '../../crds/compute/allocation.ts';
import type { ExtraCard } from '../../crds/compute/cards.ts';
import type { ComputeNode, ComputeNodeSpec } from '../../crds/compute/compute-node.ts';
import { fnv32 } from '../util/hash.ts';
import { unlessEmpty } from '../util/plain-json.ts';
import type { VmDefinition } from './protocol.ts';

type MachineCards = Pick<Machine, 'extraCards' | 'allowedMACs'>;

/** The cards of the spec. One that the VM has keeps its slot, from which the guest derives its name. */
export function toMachineCards({ spec: { network }, status }: ComputeNode): MachineCards {
  const { extra = [], allowedMACs } = network;
  const slots = new Map(
    (status?.placement?.machine?.extraCards ?? [])
      .filter((card) => extra.some(({ attachment }) => attachment === card.attachment))
      .map(({ attachment, slot }) => [attachment, slot]),
  );
  const cards = extra.map((card) => {
    let slot = slots.get(card.attachment) ?? 1;
    while (!slots.has(card.attachment) && [...slots.values()].includes(slot)) slot += 1;
    slots.set(card.attachment, slot);
    return { ...card, slot };
  });
  return { extraCards: unlessEmpty(cards.toSorted((a, b) => a.slot - b.slot)), allowedMACs: unlessEmpty(allowedMACs) };
}

/** The fields of `spec.network` that give a machine's cards. */
export const toSpecCards = (machine: MachineCards): Pick<ComputeNodeSpec['network'], 'extra' | 'allowedMACs'> => ({
  extra: machine.extraCards?.map(({ slot: _slot, ...card }) => card),
  allowedMACs: machine.allowedMACs,
});

/**
 * A guest finds its stored settings by MAC address. This one follows the first card's through a restore, and changes with
 * the card's address, so that a card that is added again cannot come up with the address that it has given up.
 */
function generateMac(firstMac: string, { attachment, address }: ExtraCard): string {
  const hash = fnv32(`${firstMac} ${attachment} ${address}`).toString(16).padStart(8, '0');
  return ['06', ...[0, 2, 4, 6].map((at) => hash.slice(at, at + 2)), firstMac.slice(-2)].join(':');
}

export function toDefinedCards(
  { spec, status }: ComputeNode,
  { extraCards, allowedMACs }: MachineCards = {},
): Pick<VmDefinition['network'], 'address' | 'gateway' | 'nameservers' | 'allowedMACs' | 'extra'> {
  const { address, gateway, nameservers } = spec.network;
  const extra = extraCards?.map((card) => ({ ...card, mac: card.mac ?? generateMac(status?.mac ?? '', card) }));
  return { address, gateway, nameservers, allowedMACs, extra };
}

/** True if the spec has a field that the agent of 0.9 would ignore. */
export const hasCardSettings = ({ network: { address, allowedMACs, extra } }: ComputeNodeSpec): boolean =>
  Boolean(address ?? unlessEmpty(allowedMACs) ?? unlessEmpty(extra));
