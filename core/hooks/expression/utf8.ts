/** In the BCS dialect, `len` and slices count the UTF-8 bytes of a string, as Go does. */

export const countBytes = (text: string): number => new TextEncoder().encode(text).length;

/** A character that is cut in two becomes U+FFFD. */
export function sliceBytes(text: string, from: number, to: number): string {
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(new TextEncoder().encode(text).subarray(from, to));
}
