/** Parses a `holdfast` command line with the real program, whose actions are replaced by a check of the format and the kind. */
import { type Command, CommanderError } from 'commander';
import { findKindFilter } from '../../../../apps/cli/argument-kinds.ts';
import { buildProgram } from '../../../../apps/cli/command.ts';
import { FORMATS } from '../../../../apps/cli/options.ts';
import { parseStatusTarget, parseTarget } from '../../../../apps/cli/targets.ts';
import { isDynamic } from './shell-words.ts';

const program = await buildProgram();
// Otherwise the program takes the `--version` of its commands.
program.enablePositionalOptions();
disarm(program);

function disarm(command: Command): void {
  command.configureOutput({ writeOut: () => {}, writeErr: () => {} });
  if (command.commands.length === 0) command.action(() => assertValid(command));
  for (const each of command.commands) disarm(each);
}

/** The real actions check these two. */
function assertValid(command: Command): void {
  const { output = 'table' } = command.opts();
  if (!FORMATS.includes(output) && !isDynamic(output)) throw new Error(`unknown output format ${output}`);
  const [target] = command.args;
  const accepts = findKindFilter(command);
  if (accepts === undefined || target === undefined || isDynamic(target)) return;
  for (const kind of target.replace(/\/.*/, '').split(',')) {
    if (command.name() === 'status') parseStatusTarget([kind, 'any']);
    else if (!accepts(parseTarget([kind]).kind)) throw new Error(`the command does not take the kind ${kind}`);
  }
}

export function checkHoldfast(args: string[]): string[] {
  if (isDynamic(args[0] ?? '')) return [];
  try {
    program.parse(args, { from: 'user' });
    return [];
  } catch (error) {
    const { message } = error as Error;
    const isHelp = error instanceof CommanderError && error.exitCode === 0;
    const isAboutVariable = /(argument|value) '[^']*\$[^']*' is invalid/.test(message);
    return isHelp || isAboutVariable ? [] : [message];
  }
}
