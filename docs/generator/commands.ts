/** Renders the CLI reference from the `--help` output of each command. What several commands share appears once. */
import { type Argument, type Command, Help, type Option } from 'commander';
import { code, escapeText } from './markdown.ts';

const HELP_WIDTH = 120;
/** An option of only two commands is easier to read in place. */
const MIN_SHARING_COMMANDS = 3;

/** Shared options that commands accept together, so that a command's section names only the group. */
const OPTION_GROUPS: Readonly<Record<string, readonly string[]>> = {
  cluster: ['--kubeconfig', '--context'],
  Temporal: ['--temporal-address', '--temporal-namespace'],
  sender: ['--by', '--via'],
  precondition: ['--version', '--stage', '--waiting-for', '--revision', '--step'],
};

/** Maps a command to an earlier one. The options that both have are described only there. */
const SUBSET_OF: Readonly<Record<string, string>> = { admission: 'controller' };

/** The rendered options, by flag. */
type Shared = Map<string, string>;

export function renderCommands(program: Command): string {
  const commands = listLeaves(program);
  const options = findShared(commands.flatMap(ownOptions).map((option) => [flagOf(option), renderOption(option)]));
  const grouped = Object.values(OPTION_GROUPS).flat();
  const list = (flags: readonly string[]): string => flags.map((flag) => options.get(flag)).join('\n');
  return [
    '# The holdfast command',
    'The command is also installed as the kubectl plugin `kubectl holdfast`. `holdfast COMMAND --help` also shows examples.',
    renderContents(program),
    codeBlock(captureHelp(program.configureHelp({ visibleCommands: () => [] }))),
    '## Shared options',
    'Every command accepts `-h, --help`. The section of each command says which of these options it also accepts.',
    list([...options.keys()].filter((flag) => !grouped.includes(flag))),
    ...Object.entries(OPTION_GROUPS).flatMap(([name, flags]) => [`The **${name}** options:`, list(flags)]),
    '## Arguments',
    'A workload is written as `gamedeployment/<name>` (`gd/<name>`), `gamestatefulset/<name>` (`gsts/<name>`) or `deployment/<name>` (`deploy/<name>`). ' +
      '`<workload/name>` is a workload, and `<kind/name>` is a workload or `release/<name>`. ' +
      'Where `[name]` follows, you can also write the kind and the name as two words. ' +
      'In the `vm` commands, `<name>` is the name of a ComputeNode, and `<backup>` that of a ComputeNodeBackup.',
    '## Environment variables',
    'A variable can replace each option of `controller`, `admission` and `allocator`, except the cluster and Temporal options. ' +
      'For example, `HOLDFAST_LOG_LEVEL` sets `--log-level`.',
    ...commands.flatMap((command) => renderCommand(command, options)),
  ].join('\n\n');
}

/** Links to the commands, in the groups of `holdfast --help`. */
function renderContents(program: Command): string {
  const listed = new Help().visibleCommands(program).filter((command) => program.commands.includes(command));
  return [...Map.groupBy(listed, (command) => command.helpGroup())]
    .map(([heading, commands]) => `- ${heading} ${commands.flatMap(listLeaves).map(linkTo).join(', ')}`)
    .join('\n');
}

/** A command such as `vm` only lists its subcommands, which have sections of their own. */
const listLeaves = (command: Command): Command[] =>
  command.commands.length === 0 ? [command] : command.commands.flatMap(listLeaves);

const fullName = (command: Command): string =>
  command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`;

const ownOptions = (command: Command): Option[] => command.options.filter(({ hidden }) => !hidden);
const flagOf = (option: Option): string => option.long ?? option.flags;

/** Leaves out the variable if the section "Environment variables" gives its name. */
function describeOption(option: Option): string {
  const variable = `HOLDFAST_${option.name().toUpperCase().replaceAll('-', '_')}`;
  return new Help().optionDescription(option).replace(`env: ${variable}, `, '').replace(` (env: ${variable})`, '');
}

const renderOption = (option: Option): string => `- \`${option.flags}\`: ${escapeText(describeOption(option))}`;

/** Commands refer to a shared option by its flag, so only the first common meaning of a flag is shared. */
function findShared(entries: [flag: string, line: string][]): Shared {
  const shared: Shared = new Map();
  for (const [flag, line] of entries) {
    const isCommon = entries.filter(([, other]) => other === line).length >= MIN_SHARING_COMMANDS;
    if (isCommon && !shared.has(flag)) shared.set(flag, line);
  }
  return shared;
}

/** Whether the section "Arguments" says all that the help does. */
const isExplainedAbove = ({ description }: Argument): boolean =>
  /^the workload, as .*[>)]$|, if the first argument is only a kind$|^name of the ComputeNode(Backup)?$/.test(
    description,
  );

function renderCommand(command: Command, shared: Shared): string[] {
  const options = ownOptions(command);
  const common = options.filter((option) => shared.get(flagOf(option)) === renderOption(option));
  const superset = command.parent?.commands.find((other) => other.name() === SUBSET_OF[command.name()]);
  const earlierLines = superset === undefined ? [] : ownOptions(superset).map(renderOption);
  const repeated = options.filter((option) => !common.includes(option) && earlierLines.includes(renderOption(option)));
  command.configureHelp({
    ...command.configureHelp(),
    commandUsage: () => new Help().commandUsage(command).replace(' [options]', ''),
    optionDescription: describeOption,
    visibleArguments: () => command.registeredArguments.filter((argument) => !isExplainedAbove(argument)),
    visibleOptions: () => options.filter((option) => !common.includes(option) && !repeated.includes(option)),
  });
  return [
    `## ${fullName(command)}`,
    codeBlock(withoutExamples(captureHelp(command))),
    ...(superset === undefined ? [] : [`As in ${linkTo(superset)}: ${nameOptions(repeated)}.`]),
    ...(common.length === 0 ? [] : [`[Shared options](#shared-options): ${nameOptions(common)}.`]),
  ];
}

function linkTo(command: Command): string {
  const name = fullName(command);
  return `[${code(name.replace('holdfast ', ''))}](#${name.replaceAll(' ', '-')})`;
}

/** Names a group instead of its flags, if the command has them all. */
function nameOptions(options: Option[]): string {
  const flags = options.map(flagOf);
  const groups = Object.entries(OPTION_GROUPS).filter(([, members]) => members.every((flag) => flags.includes(flag)));
  const single = flags.filter((flag) => !groups.some(([, members]) => members.includes(flag)));
  return [...single.map(code), ...groups.map(([name]) => `**${name}**`)].join(', ');
}

/** `--help` and the guides have the examples. */
const withoutExamples = (help: string): string => help.replace(/^Examples:\n(?: {2}.*\n)+\n?/m, '');

/** `helpInformation()` would omit the examples, so this captures the output. */
function captureHelp(command: Command): string {
  const chunks: string[] = [];
  command.configureOutput({
    writeOut: (text) => chunks.push(text),
    getOutHelpWidth: () => HELP_WIDTH,
    getOutHasColors: () => false,
  });
  command.outputHelp();
  return chunks.join('');
}

const codeBlock = (text: string): string => `\`\`\`text\n${text.trim()}\n\`\`\``;
