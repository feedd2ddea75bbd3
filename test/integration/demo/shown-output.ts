/** Compares the output that a page shows with that of a real run. */

/** Blanks out what differs between runs: generated names, ports, tokens, times and the padding of columns. */
const normalize = (line: string): string =>
  line
    .replaceAll(/\b(arena|holdfast-devstack)-\w+|#[\w-]+|127\.0\.0\.1:\d+|\b\d+(\.\d)? ?s\b/g, '*')
    .replace(/(?<=^ *\. )\/\S*\/(?=\*)|(?<=-f )\S+/, '')
    .split(' | ')
    .map((cell) =>
      cell
        .replace(/^ *\* +(?=\*)/, '')
        .trim()
        .replaceAll(/ +/g, ' '),
    )
    .sort()
    .join(' | ');

/** The lines of `shown` that `actual` lacks. A line that ends with … stands for any that begins like it. */
export function findMissingLines(shown: string, actual: string): string[] {
  const printed = actual.split('\n').map(normalize);
  const isPrinted = (line: string) =>
    printed.some((each) => (line.endsWith('…') ? each.startsWith(line.slice(0, -1).trim()) : each === line));
  return shown.split('\n').filter((line) => line !== '' && !isPrinted(normalize(line)));
}

/** Each `sh` block of a page that a `text` block follows. */
export const listSessions = (page: string) =>
  [...page.matchAll(/```sh\n([^`]*)```\n\n```text\n([\s\S]*?)```/g)].map(([, commands = '', shown = '']) => ({
    commands: commands.trim().split('\n'),
    shown,
  }));
