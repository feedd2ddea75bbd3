/**
 * Linear-time substring search. The native search can take minutes for a long repetitive substring in a megabyte of
 * repetitive text.
 */

/** The native search is fast enough for any substring up to this length. */
const MAX_NATIVE_LENGTH = 64;

export function containsText(text: string, part: string): boolean {
  if (part.length <= MAX_NATIVE_LENGTH) return text.includes(part);
  return !findText(text, part).next().done;
}

/** Replaces every occurrence of `part`, which must not be empty. */
export function replaceText(text: string, part: string, replacement: string): string {
  if (part.length <= MAX_NATIVE_LENGTH) return text.replaceAll(part, () => replacement);
  const pieces: string[] = [];
  let start = 0;
  for (const at of findText(text, part)) {
    pieces.push(text.slice(start, at));
    start = at + part.length;
  }
  return [...pieces, text.slice(start)].join(replacement);
}

/** Yields the offsets of non-overlapping matches, using Knuth-Morris-Pratt. */
function* findText(text: string, part: string): Generator<number> {
  const prefixTable = buildPrefixTable(part);
  let matched = 0;
  for (let at = 0; at < text.length; at += 1) {
    matched = nextMatch(part, prefixTable, matched, text.charCodeAt(at));
    if (matched < part.length) continue;
    yield at + 1 - part.length;
    matched = 0;
  }
}

/** Returns the matched prefix length after consuming `character`. */
function nextMatch(part: string, prefixTable: Int32Array, before: number, character: number): number {
  let matched = before;
  while (matched > 0 && part.charCodeAt(matched) !== character) matched = prefixTable[matched - 1] as number;
  return part.charCodeAt(matched) === character ? matched + 1 : 0;
}

/** For each prefix of `part`, computes the length of its longest proper suffix that is also a prefix. */
function buildPrefixTable(part: string): Int32Array {
  const prefixTable = new Int32Array(part.length);
  for (let at = 1; at < part.length; at += 1) {
    prefixTable[at] = nextMatch(part, prefixTable, prefixTable[at - 1] as number, part.charCodeAt(at));
  }
  return prefixTable;
}
