/**
 * Serializes JSON with Go's escaping. The API server re-encodes raw fields, such as a ControllerRevision's `data`, on
 * every patch. Different bytes count as a change to an immutable field, which would block an orphaning delete forever.
 */

/** Valid unescaped in JSON, but escaped by Go's encoding/json. */
const ESCAPED = /[<>&\u2028\u2029]/g;

export const stringifyLikeGo = (value: unknown): string =>
  JSON.stringify(value).replace(ESCAPED, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
