/** Size limits of a pattern. They bound compile time and memory. */

/** `length` equals the expression length limit. `parts` counts characters, class items and groups, with repeats expanded. */
export const PATTERN_LIMITS = { length: 4096, depth: 64, repeat: 1000, parts: 5000 } as const;

/** The pattern is invalid or exceeds PATTERN_LIMITS. */
export class PatternError extends Error {
  override readonly name = 'PatternError';
}
