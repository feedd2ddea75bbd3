import { expect, test } from 'vitest';
import { queryAddresses } from './addresses.ts';

const MAC = '02:00:00:00:00:01';
const card = (mac: string, ...addresses: unknown[]) => ({
  'hardware-address': mac,
  'ip-addresses': addresses.map((address) => ({ 'ip-address': address })),
});
const many = Array.from({ length: 100 }, (_, index) => `10.0.0.${index}`);

test.each<[string, unknown, string[]]>([
  [
    "those of the VM's card, with IPv4 first",
    [card('other', '172.17.0.1'), card(MAC, '2001:db8::1', 'fe80::1', '10.0.0.5')],
    ['10.0.0.5', '2001:db8::1'],
  ],
  ['those of a bridge', [card('', '127.0.0.1', '::1'), card(MAC), card('other', '10.0.0.5')], ['10.0.0.5']],
  ['no more than the status takes', [card(MAC, ...many)], many.slice(0, 16)],
  ['nothing that is not an address', [null, 1, card(MAC, '<b>', '2001:db8::1%text', 5, ['10.0.0.1'])], []],
  ['nothing for an answer of another type', 'text', []],
])('returns %s', async (_, answer, expected) => {
  expect(await queryAddresses(async () => answer, { mac: MAC })).toEqual(expected);
});

test('an extra card without an address counts as part of a bridge only with allowedMACs', async () => {
  const answer = [card(MAC, '10.0.0.5'), card('extra'), card('other', '172.17.0.1')];
  const query = (allowedMACs?: string[]) =>
    queryAddresses(async () => answer, { mac: MAC, extra: [{ mac: 'extra', allowedMACs }] });
  expect(await query()).toEqual(['10.0.0.5']);
  expect(await query(['other'])).toEqual(['10.0.0.5', '172.17.0.1']);
});
