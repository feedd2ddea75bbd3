/** The delay of an exponential backoff without jitter: `firstMs` if `doublings` is 0, and never more than `maxMs`. */
export const backoffMs = (doublings: number, firstMs: number, maxMs: number): number =>
  Math.min(firstMs * 2 ** doublings, maxMs);
