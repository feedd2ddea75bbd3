/** Asks the guest for its IP addresses. */
import { isIP } from 'node:net';
import { type Execute, fieldOf, itemsOf } from './port.ts';

type Card = { mac: string; allowedMACs?: readonly string[] };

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
 * Those of the VM's cards, so that the guest's containers do not keep changing the status. If the first card or one with
 * `allowedMACs` has none, it may be part of a bridge, so then all count. IPv4 comes first.
 */
export async function queryAddresses(execute: Execute, network: Card & { extra?: Card[] }): Promise<string[]> {
  const cards = itemsOf(await execute('guest-network-get-interfaces'));
  const addresses = [network, ...(network.extra ?? [])].flatMap(({ mac, allowedMACs }, index) => {
    const own = addressesOf(cards.filter((card) => fieldOf(card, 'hardware-address') === mac));
    return own.length === 0 && (index === 0 || allowedMACs?.length) ? addressesOf(cards) : own;
  });
  return [...new Set(addresses)].toSorted((a, b) => isIP(a) - isIP(b)).slice(0, MAX_ADDRESSES);
}
