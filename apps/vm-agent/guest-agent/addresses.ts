/** Asks the guest for its IP addresses. */
import { isIP } from 'node:net';
import { type Execute, fieldOf, itemsOf } from './port.ts';

/** The status takes no more. */
const MAX_ADDRESSES = 16;
const LOOPBACK_OR_LINK_LOCAL = /^(127\.|169\.254\.|::1$|fe[89ab].:)/i;

/** A zone after `%` can be any text. */
const isUsable = (address: unknown): address is string =>
  typeof address === 'string' && isIP(address) !== 0 && !address.includes('%') && !LOOPBACK_OR_LINK_LOCAL.test(address);

const addressesOf = (cards: unknown[]): string[] =>
  cards
    .flatMap((card) => itemsOf(fieldOf(card, 'ip-addresses')))
    .map((entry) => fieldOf(entry, 'ip-address'))
    .filter(isUsable);

/**
 * Those of the VM's cards, so that the guest's containers do not keep changing the status. A card without any may be
 * part of a bridge, so then all count. IPv4 comes first.
 */
export async function queryAddresses(execute: Execute, ...macs: string[]): Promise<string[]> {
  const cards = itemsOf(await execute('guest-network-get-interfaces'));
  const own = macs.map((mac) => addressesOf(cards.filter((card) => fieldOf(card, 'hardware-address') === mac)));
  const addresses = [...new Set(own.flatMap((each) => (each.length > 0 ? each : addressesOf(cards))))];
  return addresses.toSorted((a, b) => isIP(a) - isIP(b)).slice(0, MAX_ADDRESSES);
}
