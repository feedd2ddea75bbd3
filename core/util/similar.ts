/** Finds what a mistyped word was meant to be. */

/** The closest come first. A word of under eight letters may have one typo, and a longer one two. */
export function findSimilar(word: string, candidates: readonly string[]): string[] {
  const limit = word.length < 8 ? 1 : 2;
  return candidates
    .filter((candidate) => Math.abs(candidate.length - word.length) <= limit)
    .map((candidate) => ({ candidate, typos: countTypos(word, candidate, limit) }))
    .filter(({ typos }) => typos <= limit)
    .sort((a, b) => a.typos - b.typos)
    .map(({ candidate }) => candidate);
}

/** A typo adds, drops or changes a letter, or swaps two. Counts only up to one more than `limit`. */
function countTypos(a: string, b: string, limit: number): number {
  if (a === b) return 0;
  if (limit === 0) return 1;
  let same = 0;
  while (a[same] === b[same]) same++;
  const after = (inA: number, inB: number): number => countTypos(a.slice(same + inA), b.slice(same + inB), limit - 1);
  const isSwap = a[same] === b[same + 1] && a[same + 1] === b[same];
  return 1 + Math.min(after(1, 0), after(0, 1), after(1, 1), isSwap ? after(2, 2) : limit);
}
