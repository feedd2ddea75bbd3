/** Escapes the characters that Markdown would read as HTML or emphasis. Code spans stay as they are. */
export const escapeText = (text: string): string =>
  text.replace(/`[^`]*`|[<*$]/g, (match) => (match.length === 1 ? `\\${match}` : match));
