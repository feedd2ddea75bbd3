/** Compares the subcommands and flags of a command line with a program's `--help`. The line itself never runs. */
import { devNull } from 'node:os';
import { buildBinaries } from '../../../../tools/devstack/build.ts';
import { childEnvironment } from '../../../../tools/devstack/child-environment.ts';
import { run } from '../../../../tools/devstack/run.ts';
import { isDynamic } from './shell-words.ts';

const PROGRAMS = ['kubectl', 'helm', 'temporal'] as const;
type Program = (typeof PROGRAMS)[number];

interface Help {
  subcommands: string[];
  /** Whether the flag takes the next word as its value, by its short and its long name. */
  flags: Map<string, boolean>;
}

export interface CommandLine {
  /** The subcommands and the arguments. */
  operands: string[];
  flags: { name: string; value: string }[];
  problems: string[];
}

const binaries = await buildBinaries(PROGRAMS, console.error);
const helpByCommand = new Map<string, Promise<Help>>();

/** kubectl prints `-w, --watch=false:`, and the others `-f, --values strings`, or `--wait Strategy[=watcher]` if the value is optional. */
const FLAG = /^ +(?:(?<short>-\w), )?(?<long>--[\w-]+)(?<value>=.*:$| \S+|(?= {2}))/gm;
const COMMAND_LIST = /^\S.*Commands.*:\n(?: {2}.*\n)+|^Commands.*:\n(?: {2}.*\n)+/gm;

function parseHelp(text: string): Help {
  const lists = text.match(COMMAND_LIST)?.join('') ?? '';
  const flags = [...text.matchAll(FLAG)].flatMap(({ groups: { short, long, value = '' } = {} }) => {
    const takesValue = !/^$|^=(true|false):$|\[=/.test(value);
    return [short, long].filter((name) => name !== undefined).map((name) => [name, takesValue] as const);
  });
  return { subcommands: lists.match(/(?<=^ {2})[\w-]+/gm) ?? [], flags: new Map([['--help', false], ...flags]) };
}

function readHelp(program: Program, path: string[]): Promise<Help> {
  const print = (...args: string[]) => run(binaries[program], args, { env: childEnvironment({ KUBECONFIG: devNull }) });
  return helpByCommand.getOrInsertComputed([program, ...path].join(' '), async () => {
    // Only `kubectl options` lists the flags that all of its commands have.
    const isKubectl = program === 'kubectl' && path.length === 0;
    const texts = await Promise.all([print(...path, '--help'), isKubectl ? print('options') : '']);
    return parseHelp(texts.join('\n'));
  });
}

export async function parseCommandLine(program: Program, args: string[]): Promise<CommandLine> {
  const line: CommandLine = { operands: [], flags: [], problems: [] };
  const root = await readHelp(program, []);
  let help = root;
  const rest = args.includes('--') ? args.slice(0, args.indexOf('--')) : [...args];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (/^-./.test(word)) {
      const [, name = '', attached] = /^(--[^=]+|-.)=?(.+)?$/s.exec(word) ?? [];
      const takesValue = help.flags.get(name) ?? root.flags.get(name);
      if (takesValue === undefined) return { ...line, problems: [`unknown flag ${name}`] };
      // Short flags without values can be joined, as in `-it`.
      if (!takesValue && attached !== undefined && /^-\w\w/.test(word)) rest.unshift(`-${attached}`);
      const value = attached ?? (takesValue ? rest.shift() : '');
      if (value === undefined) line.problems.push(`${name} needs a value`);
      else line.flags.push({ name, value });
      continue;
    }
    line.operands.push(word);
    if (help.subcommands.length === 0) continue;
    if (isDynamic(word)) break;
    if (!help.subcommands.includes(word)) return { ...line, problems: [`unknown command ${word}`] };
    help = await readHelp(program, line.operands);
  }
  return line;
}
