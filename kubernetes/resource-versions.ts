/**
 * Numeric comparison of resourceVersions. The API guarantees their order only within one resource type, so never
 * compare across types.
 */

/** @throws Error if `text` is not a decimal number. All supported API servers send decimal numbers. */
export function parseResourceVersion(text: string): bigint {
  if (!/^\d+$/.test(text)) throw new Error(`resourceVersion "${text.slice(0, 40)}" is not a number`);
  return BigInt(text);
}

/** Returns -1 if `left` is older, 0 if equal and 1 if newer. Both must belong to the same resource type. */
export function compareResourceVersions(left: string | bigint, right: string | bigint): number {
  const a = typeof left === 'bigint' ? left : parseResourceVersion(left);
  const b = typeof right === 'bigint' ? right : parseResourceVersion(right);
  return a < b ? -1 : a > b ? 1 : 0;
}
