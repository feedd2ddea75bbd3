/** Renders the CLI reference from the `--help` output of each command. */
import type { Command } from 'commander';

const HELP_WIDTH = 120;

export function renderCommands(program: Command): string {
  const sections = renderSubcommands(program, 'holdfast');
  const intro = 'The command is also installed as the kubectl plugin `kubectl holdfast`.';
  return ['# The holdfast command', intro, helpBlock(program), ...sections].join('\n\n');
}

function renderSubcommands(parent: Command, prefix: string): string[] {
  return parent.commands.flatMap((command) => {
    const name = `${prefix} ${command.name()}`;
    return [`## ${name}`, helpBlock(command), ...renderSubcommands(command, name)];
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
