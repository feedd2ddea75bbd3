/** Parses the Warning headers of the API server, such as `299 - "unknown field \"spec.hostnam\""`. */

/** A proxy may join several headers with commas. */
const WARNING = /299 \S+ "((?:[^"\\]|\\.)*)"/g;

export const parseWarnings = (headers: readonly string[]): string[] =>
  headers.flatMap((header) => [...header.matchAll(WARNING)].map(([, text = '']) => text.replace(/\\(.)/g, '$1')));

/** Returns the path of the field that the API server dropped, or undefined for any other warning. */
export const unknownFieldOf = (warning: string): string | undefined => /^unknown field "(.*)"$/.exec(warning)?.[1];
