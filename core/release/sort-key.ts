/** The order of a stage's members, as strings. Comparing those is many times faster than an `Intl.Collator`. */
import type { Member } from './types.ts';

/** The length comes before the digits, so that shard-2 comes before shard-10. */
const encodeNumbers = (text: string): string =>
  text.replace(/0*(\d+)/g, (_, digits: string) => `0${String.fromCharCode(digits.length)}${digits}`);

/** By name, then by ID. The space comes before every character of a name. */
export const sortKeyOf = ({ name, id }: Pick<Member, 'name' | 'id'>): string => encodeNumbers(`${name} ${id}`);

export const compareSortKeys = (left: string, right: string): number => (left < right ? -1 : Number(left > right));
