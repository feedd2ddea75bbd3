/** Finds the shell scripts and the YAML fragments of a page. */

interface Snippet {
  /** The line of the page on which its block begins. */
  line: number;
  text: string;
}

const BLOCK = /^(?<indent> *)```(?<language>\w*).*\n(?<body>[\s\S]*?)^\k<indent>```/gm;
/** A `$ ` line with the lines that continue it, and with its here-document. */
const PROMPT = /^\$ ((?:.*[\\|]\n)*(?:.*<<'?(\w+)'?.*\n[\s\S]*?^\2$|.*))/gm;

function findBlocks(page: string, languages: readonly string[]): Snippet[] {
  return [...page.matchAll(BLOCK)].flatMap(({ groups: { indent, language = '', body = '' } = {}, index }) => {
    if (!languages.includes(language)) return [];
    return [
      { line: page.slice(0, index).split('\n').length, text: body.replaceAll(new RegExp(`^${indent}`, 'gm'), '') },
    ];
  });
}

export function findScripts(page: string): Snippet[] {
  const typed = findBlocks(page, ['text', 'console', '']).flatMap(({ line, text }) =>
    [...text.matchAll(PROMPT)].map(([, command]) => ({ line, text: `${command}\n` })),
  );
  return [...findBlocks(page, ['sh', 'bash', 'shell']), ...typed].sort((a, b) => a.line - b.line);
}

/** A block that begins with `apiVersion` is a complete manifest, which manifests.test.ts checks. */
export const findFragments = (page: string): Snippet[] =>
  findBlocks(page, ['yaml', 'yml']).filter(({ text }) => !/^(#.*\n)*apiVersion:/.test(text));
