/** The name that JavaScript's `Temporal` takes. It refuses aliases such as `JST`, which stored objects may have. */
export const resolveTimeZone = (timeZone: string): string =>
  new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;

/** Does not ask `Temporal`, which also takes a timestamp for a zone, and which some builds of Node for the CLI lack. */
export function isKnownTimeZone(name: string): boolean {
  try {
    // These have no IANA name.
    return !resolveTimeZone(name).startsWith('SystemV/');
  } catch {
    return false;
  }
}
