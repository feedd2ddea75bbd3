/** Escapes the characters that Markdown would read as HTML or emphasis. Code spans stay as they are. */
export const escapeText = (text: string): string =>
  text.replace(/`[^`]*`|[<*$]/g, (match) => (match.length === 1 ? `\\${match}` : match));

export const code = (text: string): string => `\`${text}\``;

/** As in "a, b or c". */
export const joinWords = (words: string[], conjunction: 'and' | 'or'): string =>
  words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} ${conjunction} ${words.at(-1)}`;
