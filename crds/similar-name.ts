/** Finds the name that a misspelled one stands for. */

/** Ignores case, and allows one typo in a short name and two in a longer one. */
export function findSimilar(name: string, known: string[]): string | undefined {
  const isWithin = (edits: number): string | undefined =>
    known.find((other) => other.length > 2 * edits && isWithinEdits(name.toLowerCase(), other.toLowerCase(), edits));
  return isWithin(0) ?? isWithin(1) ?? (name.length > 5 ? isWithin(2) : undefined);
}

/** An edit inserts, removes or replaces a character, or swaps two. */
function isWithinEdits(left: string, right: string, edits: number): boolean {
  if (left === right) return true;
  if (left[0] === right[0]) return isWithinEdits(left.slice(1), right.slice(1), edits);
  if (edits === 0) return false;
  const matchesAfter = (fromLeft: number, fromRight: number): boolean =>
    isWithinEdits(left.slice(fromLeft), right.slice(fromRight), edits - 1);
  const isSwap = left[0] === right[1] && left[1] === right[0];
  return matchesAfter(1, 0) || matchesAfter(0, 1) || matchesAfter(1, 1) || (isSwap && matchesAfter(2, 2));
}
