/** Validates the owner that is stored with a disk. qemu or an administrator may have written it. */
import { isUuid } from './pod/layout.ts';
import type { DiskOwner } from './protocol.ts';

const LABEL = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
const NAMESPACE = new RegExp(`^${LABEL}$`);
const NAME = new RegExp(`^${LABEL}(\\.${LABEL})*$`);
export const MAC = /^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$/;
const ADDRESS = /^[-.a-z0-9]{1,253}[=~][.0-9]{7,15}$/;
const MAX_CARDS = 4;
const MAX_LENGTH = 63;
const MAX_ALIAS_LENGTH = 253;
/** The limit of `status.diskAliases` in the schema. */
export const MAX_ALIASES = 8;

/** Drops unknown fields. @throws Error that names the first invalid field. */
export function parseDiskOwner(value: unknown): DiskOwner {
  const fields: Partial<Record<keyof DiskOwner, unknown>> = typeof value === 'object' && value !== null ? value : {};
  const read = (key: keyof DiskOwner, expected: string, isValid: (text: string) => boolean): string => {
    const text = fields[key];
    if (typeof text === 'string' && text.length <= MAX_LENGTH && isValid(text)) return text;
    throw new Error(`${key} must be ${expected}`);
  };
  return {
    namespace: read('namespace', 'the name of a namespace', (text) => NAMESPACE.test(text)),
    name: read('name', 'the name of a ComputeNode', (text) => NAME.test(text)),
    ...(fields.uuid !== undefined && { uuid: read('uuid', 'a lower case UUID', isUuid) }),
    ...(fields.mac !== undefined && {
      mac: read('mac', 'a lower case unicast MAC address', (text) => MAC.test(text)),
    }),
    ...(fields.image !== undefined && { image: read('image', 'a hash', (text) => NAME.test(text)) }),
    ...(fields.period !== undefined && { period: read('period', 'an ID', (text) => NAME.test(text)) }),
    ...(fields.networkMode === 'Nat' && { networkMode: 'Nat' }),
    ...(isAddressList(fields.addresses) && { addresses: fields.addresses }),
    ...(fields.aliases !== undefined && { aliases: parseAliases(fields.aliases) }),
  };
}

const isAddressList = (value: unknown): value is string[] =>
  Array.isArray(value) &&
  value.length <= MAX_CARDS &&
  value.every((each) => typeof each === 'string' && ADDRESS.test(each));

function parseAliases(value: unknown): string[] {
  const isName = (each: unknown): boolean =>
    typeof each === 'string' && each.length <= MAX_ALIAS_LENGTH && NAME.test(each);
  if (Array.isArray(value) && value.length <= MAX_ALIASES && value.every(isName)) return value;
  throw new Error(`aliases must be a list of at most ${MAX_ALIASES} disk names`);
}
