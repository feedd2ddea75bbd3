/** Renders the CLI reference from the `--help` output of each command. Options that many commands share appear once. */
import { type Command, Help, type Option } from 'commander';
import { escapeText } from './markdown.ts';

const HELP_WIDTH = 120;
/** An option of only two commands is easier to read in place. */
const MIN_SHARING_COMMANDS = 3;

export function renderCommands(program: Command): string {
  const shared = findSharedOptions(program);
  return [
    '# The holdfast command',
    'The command is also installed as the kubectl plugin `kubectl holdfast`.',
    helpBlock(program),
    '## Shared options',
    'Every command accepts `-h, --help`. The section of each command says which of these options it also accepts.',
    shared.join('\n'),
    ...renderSubcommands(program, 'holdfast', shared),
  ].join('\n\n');
}

const renderOption = (option: Option): string =>
  `- \`${option.flags}\`: ${escapeText(new Help().optionDescription(option))}`;

const ownOptions = (command: Command): Option[] => command.options.filter(({ hidden }) => !hidden);
const allOptions = (command: Command): Option[] => [...ownOptions(command), ...command.commands.flatMap(allOptions)];

/** Returns the rendered options. Commands refer to them by flag, so only one meaning of a flag can be shared. */
function findSharedOptions(program: Command): string[] {
  const options = allOptions(program);
  const lines = options.map(renderOption);
  const byFlag = new Map<string, string>();
  for (const option of options) {
    const line = renderOption(option);
    const isCommon = lines.filter((other) => other === line).length >= MIN_SHARING_COMMANDS;
    if (isCommon && !byFlag.has(option.name())) byFlag.set(option.name(), line);
  }
  return [...byFlag.values()];
}

function renderSubcommands(parent: Command, prefix: string, shared: string[]): string[] {
  const isShared = (option: Option): boolean => shared.includes(renderOption(option));
  return parent.commands.flatMap((command) => {
    const name = `${prefix} ${command.name()}`;
    const options = ownOptions(command);
    const flags = options.filter(isShared).map(({ long }) => `\`${long}\``);
    const note = flags.length === 0 ? [] : [`[Shared options](#shared-options): ${flags.join(', ')}.`];
    command.configureHelp({
      ...command.configureHelp(),
      visibleOptions: () => options.filter((option) => !isShared(option)),
    });
    return [`## ${name}`, helpBlock(command), ...note, ...renderSubcommands(command, name, shared)];
  });
}

/** `helpInformation()` would omit the examples, so this captures the output. */
function helpBlock(command: Command): string {
  const chunks: string[] = [];
  command.configureOutput({
    writeOut: (text) => chunks.push(text),
    getOutHelpWidth: () => HELP_WIDTH,
    getOutHasColors: () => false,
  });
  command.outputHelp();
  return `\`\`\`text\n${chunks.join('').trim()}\n\`\`\``;
}
