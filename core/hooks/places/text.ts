/** The places of arguments in text that has little or no structure. */
import { everywhere, mapTags, only, type Syntax, VERBATIM } from './place.ts';

export const plainText: Syntax = (outline) => everywhere(outline, VERBATIM);

const IN_HEADER = only(/^[\t\P{Cc}]*$/u, 'has a line break or another control character, which a header cannot hold');

export const headerValue: Syntax = (outline) => everywhere(outline, IN_HEADER);

const IN_NAME = only(/^[a-z0-9.-]+$/, 'is empty, or has a character that the name of an object cannot hold');

export const objectName: Syntax = (outline) => everywhere(outline, IN_NAME);

/** In a game's console, these characters end a command or change where its quotes end. */
const IN_CONSOLE = only(
  /^(?:\t|[^;"\\\p{Cc}])*$/u,
  'has a semicolon, a double quote, a backslash or a control character, which could start another command',
);

export const consoleCommand: Syntax = (outline) => everywhere(outline, IN_CONSOLE);

/** In `command`, `args` and `env`, the kubelet replaces `$(NAME)` by a variable, which may hold a Secret, and `$$` by `$`. */
export const containerText: Syntax = (outline) =>
  mapTags(outline, (index) => {
    let start = index;
    while (outline[start - 1] === '$') start -= 1;
    const followsDollar = (index - start) % 2 === 1;
    // The second `$` completes the template's own, which the value's first character would otherwise continue.
    return { write: (value) => `${followsDollar ? '$' : ''}${value.replace(/\$(?=[$(]|$)/g, '$$$$')}` };
  });
