/** Short, stable string hashes. They are not cryptographic, and callers must handle collisions. */

const OFFSET = 0x811c9dc5;
const PRIME = 0x01000193;
/** Safe in labels and object names. Omits vowels and digits that resemble them, so that hashes do not spell words. */
export const ALPHABET = 'bcdfghjklmnpqrstvwxz2456789';

/** FNV-1a, 32 bits, over the UTF-16 code units of the text (low byte first). */
export function fnv32(text: string): number {
  let hash = OFFSET;
  for (let index = 0; index < text.length; index += 1) {
    const unit = text.charCodeAt(index);
    hash = Math.imul(hash ^ (unit & 0xff), PRIME);
    hash = Math.imul(hash ^ (unit >>> 8), PRIME);
  }
  return hash >>> 0;
}

/** Returns up to 7 characters that are valid in a label value or an object name. */
export function shortHash(text: string): string {
  let rest = fnv32(text);
  let encoded = '';
  do {
    encoded += ALPHABET[rest % ALPHABET.length];
    rest = Math.floor(rest / ALPHABET.length);
  } while (rest > 0);
  return encoded;
}
