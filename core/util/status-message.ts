/** Formats condition and event messages. */

/** The limit for a condition message or an event note, in UTF-8 bytes. */
export const MAX_STATUS_MESSAGE_BYTES = 1024;
const ELLIPSIS = '…';

/** Collapses the text to one line, ends it with a period and truncates it to 1 KiB. */
export function formatStatusMessage(text: string): string {
  const line = text.replace(/\s+/g, ' ').trim();
  const punctuated = line === '' || /[.!?…]$/.test(line) ? line : `${line}.`;
  return truncateToBytes(punctuated, MAX_STATUS_MESSAGE_BYTES);
}

/** Truncates at a code point boundary and appends an ellipsis if anything was removed. */
export function truncateToBytes(text: string, limit: number): string {
  if (utf8ByteLength(text) <= limit) return text;
  let prefix = '';
  let size = utf8ByteLength(ELLIPSIS);
  for (const character of text) {
    size += utf8ByteLength(character);
    if (size > limit) break;
    prefix += character;
  }
  return prefix + ELLIPSIS;
}

export function utf8ByteLength(text: string): number {
  let size = 0;
  for (const character of text) {
    const point = character.codePointAt(0) ?? 0;
    size += point < 0x80 ? 1 : point < 0x800 ? 2 : point < 0x1_0000 ? 3 : 4;
  }
  return size;
}

/** Joins items as `a, b or c`. */
export function joinWithOr(items: string[]): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} or ${items.at(-1)}`;
}
