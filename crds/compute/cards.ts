/** The network cards of a VM that are on attached networks. */
import { z } from 'zod';
import { type Rule, withRules } from '../rule.ts';
import { dnsName, immutable, isSame, matching } from './rules.ts';

export const MAX_EXTRA_CARDS = 3;
const MAX_NAMESERVERS = 3;
export const MAX_ALLOWED_MACS = 16;

const OCTET = '(25[0-5]|(2[0-4]|1[0-9]|[1-9])?[0-9])';
const IPV4 = `(${OCTET}[.]){3}${OCTET}`;
const ipv4 = matching(`^${IPV4}$`, 64, 'The value must be an IPv4 address.');

export const macSchema = matching(
  '^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$',
  17,
  'The address must be a lower case unicast MAC address, such as fa:16:3e:00:00:01.',
);

/** What the first card has in Attached mode, and an extra card in any. */
export const cardShape = {
  address: matching(
    `^${IPV4}/([1-9]|[12][0-9]|3[0-2])$`,
    64,
    'The value must be an IPv4 address with a prefix length, such as 203.0.113.9/24.',
  )
    .optional()
    .describe("A static address on the attached network, such as `203.0.113.9/24`. Defaults to that network's DHCP."),
  gateway: ipv4.optional().describe('With `address`, the default gateway. Only in Attached mode, and on one card.'),
  nameservers: z.array(ipv4).max(MAX_NAMESERVERS).optional().describe('With `address`, the DNS servers.'),
  allowedMACs: z
    .array(macSchema)
    .max(MAX_ALLOWED_MACS)
    .optional()
    .describe('Further MAC addresses that the guest may use on the attached network.'),
};

export type CardSettings = z.infer<z.ZodObject<typeof cardShape>>;

// Kubernetes 1.30 has no CEL functions for addresses. `n` has the numbers of the address, its prefix length, and the gateway.
const numbersOf = (text: string): number[] => text.split(/[./]/).map(Number);
const valueAt = (n: number[], at: number): number => n.slice(at, at + 4).reduce((sum, byte) => sum * 256 + byte, 0);
const celValueAt = (at: number): string => `(n[${at}]*16777216+n[${at + 1}]*65536+n[${at + 2}]*256+n[${at + 3}])`;
/** Binds `n`, and the subnet's size as `s`. Text of another form passes, because its field has the error. */
const withSubnet = (text: string, count: number, check: string): string =>
  `[(${text}).findAll('[0-9]{1,3}').map(x, int(x))].all(n, size(n) != ${count} || n[4] < 1 || n[4] > 32 || ` +
  `[[1,2,4,8,16,32,64,128][(32-n[4])%8] * [1,256,65536,16777216][(32-n[4])/8]].all(s, ${check}))`;
/** A subnet of one or two addresses has no network or broadcast address. */
const isHost = (value: number, size: number): boolean => size < 4 || (value + 1) % size > 1;

export const cardRules: Rule<CardSettings>[] = [
  {
    cel: `!has(self.address) || ${withSubnet('self.address', 5, `n[0] > 0 && n[0] != 127 && n[0] < 224 && (s < 4 || (${celValueAt(0)}+1)%s > 1)`)}`,
    message: 'The address must be that of a host: not a network, broadcast, loopback or multicast address.',
    reason: 'FieldValueInvalid',
    fieldPath: '.address',
    isValid({ address = '' }) {
      const n = numbersOf(address);
      const [first = 0, , , , length = 0] = n;
      return n.length !== 5 || (first > 0 && first !== 127 && first < 224 && isHost(valueAt(n, 0), 2 ** (32 - length)));
    },
  },
  {
    cel: `!has(self.gateway) || has(self.address) && ${withSubnet("self.address + '/' + self.gateway", 9, `[[${celValueAt(0)}, ${celValueAt(5)}]].all(v, v[0] != v[1] && (s == 1 || v[0]/s == v[1]/s) && (s < 4 || (v[1]+1)%s > 1))`)}`,
    message: 'The gateway requires an address, and must be another host in its subnet, unless that is a /32.',
    reason: 'FieldValueInvalid',
    fieldPath: '.gateway',
    isValid({ address, gateway }) {
      if (gateway === undefined || address === undefined) return gateway === undefined;
      const n = numbersOf(`${address}/${gateway}`);
      const [own, other, size] = [valueAt(n, 0), valueAt(n, 5), 2 ** (32 - (n[4] ?? 0))];
      const isNeighbor = own !== other && (size === 1 || Math.floor(own / size) === Math.floor(other / size));
      return n.length !== 9 || (isNeighbor && isHost(other, size));
    },
  },
  {
    cel: '!has(self.nameservers) || size(self.nameservers) == 0 || has(self.address)',
    message: 'The field nameservers requires an address.',
    reason: 'FieldValueInvalid',
    fieldPath: '.nameservers',
    isValid: ({ nameservers, address }) => !nameservers?.length || address !== undefined,
  },
];

const extraCardSchema = withRules(
  z.object({
    attachment: dnsName.describe("The name of a NetworkAttachmentDefinition in the namespace of the VM's pod."),
    mac: macSchema.optional().describe('MAC address of the card. Defaults to a generated one.'),
    ...cardShape,
  }),
  [...cardRules, immutable('mac')],
);

export type ExtraCard = z.infer<typeof extraCardSchema>;

export const extraCardsSchema = z
  .array(extraCardSchema)
  .max(MAX_EXTRA_CARDS)
  .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['attachment'] });

interface Cards extends CardSettings {
  mode?: string;
  attachment?: string;
  mac?: string;
  extra?: ExtraCard[];
}

const IS_ATTACHED = "has(self.mode) && self.mode == 'Attached'";

const forExtraCards = (
  cel: string,
  message: string,
  isValid: (card: ExtraCard, all: Cards) => boolean,
): Rule<Cards> => ({
  cel: `!has(self.extra) || self.extra.all(c, ${cel})`,
  message,
  reason: 'FieldValueInvalid',
  fieldPath: '.extra',
  isValid: (network) => (network.extra ?? []).every((card) => isValid(card, network)),
});

const uniqueAmongCards = (field: 'attachment' | 'mac'): Rule<Cards> =>
  forExtraCards(
    `!has(c.${field}) || !(has(self.${field}) && self.${field} == c.${field}) && self.extra.exists_one(d, has(d.${field}) && d.${field} == c.${field})`,
    `Two cards cannot have the same ${field}.`,
    (card, all) =>
      !card[field] || [all, ...(all.extra ?? [])].filter((each) => each[field] === card[field]).length === 1,
  );

/** For `spec.network`. */
export const allCardsRules: Rule<Cards>[] = [
  ...(['address', 'allowedMACs'] as const).map(
    (field): Rule<Cards> => ({
      cel: `!has(self.${field}) || size(self.${field}) == 0 || ${IS_ATTACHED}`,
      message: `The field ${field} requires mode Attached. In another mode, set it on a card in extra.`,
      reason: 'FieldValueInvalid',
      fieldPath: `.${field}`,
      isValid: (network) => !network[field]?.length || network.mode === 'Attached',
    }),
  ),
  uniqueAmongCards('attachment'),
  uniqueAmongCards('mac'),
  forExtraCards(
    `!has(c.gateway) || ${IS_ATTACHED}`,
    'A gateway requires mode Attached. It would take the replies to the clients of Services away from the first card.',
    ({ gateway }, { mode }) => gateway === undefined || mode === 'Attached',
  ),
  forExtraCards(
    '!has(c.gateway) || !has(self.gateway) && self.extra.exists_one(d, has(d.gateway))',
    'Only one card can have a gateway.',
    (card, all) => !card.gateway || [all, ...(all.extra ?? [])].filter(({ gateway }) => gateway).length === 1,
  ),
  forExtraCards(
    "has(c.address) || !has(self.mode) || self.mode != 'User'",
    'In mode User each card needs an address. A gateway from DHCP would take the replies to the clients of Services.',
    ({ address }, { mode }) => address !== undefined || mode !== 'User',
  ),
];

/** A guest reads these only at its first boot. */
export const ADDRESS_FIELDS = ['address', 'gateway', 'nameservers'] as const;
export const ADDRESS_IMMUTABLE = "A card's address, gateway and nameservers are immutable once the VM is placed.";

const keepsAddress = (now: string, before: string): string =>
  ADDRESS_FIELDS.map((field) => `(${isSame(`${now}.${field}`, `${before}.${field}`)})`).join(' && ');

/** For the whole ComputeNode. */
export const addressRule: Rule<unknown> = {
  cel: `!has(oldSelf.status) || !has(oldSelf.status.placement) || ${keepsAddress('self.spec.network', 'oldSelf.spec.network')} && (!has(self.spec.network.extra) || !has(oldSelf.spec.network.extra) || self.spec.network.extra.all(c, oldSelf.spec.network.extra.all(o, o.attachment != c.attachment || ${keepsAddress('c', 'o')})))`,
  message: ADDRESS_IMMUTABLE,
  reason: 'FieldValueInvalid',
  fieldPath: '.spec.network',
};

/** The static addresses of a guest, each as `attachment=address`. */
export const addressListSchema = z.array(z.string().max(269)).max(MAX_EXTRA_CARDS + 1);

const text = z.string().max(253);

/** For a status, without the rules. */
export const acceptedCardSchema = z.object({
  slot: z.int32().min(1).max(MAX_EXTRA_CARDS).describe('Gives its PCI slot.'),
  attachment: text.describe('Its network.'),
  mac: text.optional().describe('Its MAC address, unless that is generated.'),
  address: text.optional().describe('Its static address.'),
  gateway: text.optional().describe('Its gateway.'),
  nameservers: z.array(text).max(MAX_NAMESERVERS).optional().describe('Its DNS servers.'),
  allowedMACs: z.array(text).max(MAX_ALLOWED_MACS).optional().describe('Its further MAC addresses.'),
});
