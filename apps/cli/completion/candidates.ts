/** Finds the completions of a command line in the program's own definition, so that a new command or flag needs none. */

import type { Command, Option } from 'commander';
import type { ObjectKind } from '../../client/kinds.ts';
import { findKindFilter, type KindFilter } from '../argument-kinds.ts';
import type { NamespaceFlags } from '../cluster.ts';
import { FORMATS } from '../options.ts';
import { KIND_ALIASES, parseTarget, type Target } from '../targets.ts';

/** What must be read from the kubeconfig or the cluster. */
export type NameQuery =
  { of: 'namespaces' | 'contexts' } | { of: 'objects'; kind: ObjectKind } | { of: 'containers'; workload: string[] };

export type NameLookup = (query: NameQuery, flags: NamespaceFlags) => Promise<string[]>;

interface ParsedLine {
  command: Command;
  args: string[];
  flags: Record<string, string>;
  /** The option whose value comes next. */
  pending?: Option;
}

/** `words` follow the program name. The last one is being completed, and may be empty. */
export async function findCandidates(
  program: Command,
  words: readonly string[],
  lookup: NameLookup,
): Promise<string[]> {
  const current = words.at(-1) ?? '';
  const line = parseLine(program, words.slice(0, -1));
  // An unknown kind or an unreachable cluster leaves nothing to offer.
  const all = await listCandidates(line, current, (query) => lookup(query, line.flags)).catch(() => []);
  return all.filter((candidate) => candidate.startsWith(current));
}

const findOption = ({ options }: Command, flag: string | undefined): Option | undefined =>
  options.find(({ long, short }) => flag === long || flag === short);

function parseLine(program: Command, words: readonly string[]): ParsedLine {
  const line: ParsedLine = { command: program, args: [], flags: {} };
  for (const word of words.flatMap((each) => /^(--[^=]+)=(.*)$/.exec(each)?.slice(1) ?? [each])) {
    const subcommand = line.command.commands.find((each) => each.name() === word);
    if (line.pending !== undefined) {
      line.flags[line.pending.attributeName()] = word;
      line.pending = undefined;
    } else if (word.startsWith('-')) {
      const option = findOption(line.command, word);
      line.pending = option?.required ? option : undefined;
    } else if (subcommand !== undefined) line.command = subcommand;
    else line.args.push(word);
  }
  return line;
}

type Lookup = (query: NameQuery) => Promise<string[]>;

async function listCandidates(line: ParsedLine, current: string, lookup: Lookup): Promise<string[]> {
  const { command, pending } = line;
  if (pending !== undefined) return await listValues(pending, lookup);
  const [, flag] = /^(--[^=]+)=/.exec(current) ?? [];
  if (flag !== undefined) return (await listValues(findOption(command, flag), lookup)).map((each) => `${flag}=${each}`);
  if (current.startsWith('-')) return [...command.options.flatMap(({ long }) => long ?? []), '--help'];
  if (command.commands.length > 0) return command.commands.map((each) => each.name());
  return await listArguments(line, current, lookup);
}

async function listValues(option: Option | undefined, lookup: Lookup): Promise<string[]> {
  if (option?.long === '--namespace') return await lookup({ of: 'namespaces' });
  if (option?.long === '--context') return await lookup({ of: 'contexts' });
  return option?.long === '--output' ? [...FORMATS] : (option?.argChoices ?? []);
}

async function listArguments({ command, args }: ParsedLine, current: string, lookup: Lookup): Promise<string[]> {
  const [first, second] = command.registeredArguments;
  if (command.parent?.name() === 'vm' || first?.name() === 'backup') {
    const kind = first?.name() === 'backup' ? 'ComputeNodeBackup' : 'ComputeNode';
    return first !== undefined && args.length === 0 ? await lookup({ of: 'objects', kind }) : [];
  }
  const accepts = findKindFilter(command);
  if (accepts === undefined) return args.length === 0 ? (first?.argChoices ?? []) : [];
  const objectsOf = ({ kind }: Target): Promise<string[]> => lookup({ of: 'objects', kind });
  const [typed] = args;
  if (typed === undefined) {
    const [alias = '', name] = current.split('/');
    if (name === undefined) return listKinds(accepts, current, first?.name().endsWith('/name') ? '/' : '');
    return (await objectsOf(parseTarget([alias]))).map((each) => `${alias}/${each}`);
  }
  if (args.length === 1 && !typed.includes('/')) return await objectsOf(parseTarget(args));
  if (!second?.variadic) return [];
  const workload = args.slice(0, typed.includes('/') ? 1 : 2);
  return (await lookup({ of: 'containers', workload })).map((name) => `${name}=`);
}

/** Offers one name per kind: the first that matches. */
function listKinds(accepts: KindFilter, current: string, suffix: string): string[] {
  return KIND_ALIASES.filter(({ kind }) => accepts(kind))
    .flatMap(({ aliases }) => aliases.find((alias) => alias.startsWith(current)) ?? [])
    .map((alias) => `${alias}${suffix}`);
}
