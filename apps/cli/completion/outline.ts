/**
 * The names, flags and arguments of all commands. The npm package holds them as JSON, so that a completion need not load
 * the command's code, which takes longer than all the rest.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Argument, Command, Option } from 'commander';

/** Relative to `dist`. */
export const PREBUILT_OUTLINE = 'apps/cli/outline.json';

interface Outline {
  name: string;
  options: { flags: string; choices?: string[] }[];
  args: { name: string; isVariadic: boolean; choices?: string[] }[];
  commands: Outline[];
}

export const toOutline = (command: Command): Outline => ({
  name: command.name(),
  options: command.options.map(({ flags, argChoices }) => ({ flags, choices: argChoices })),
  args: command.registeredArguments.map((arg) => ({
    name: arg.name(),
    isVariadic: arg.variadic,
    choices: arg.argChoices,
  })),
  commands: command.commands.map(toOutline),
});

/** The result has no actions and no help. */
export function fromOutline({ name, options, args, commands }: Outline): Command {
  const command = new Command(name);
  for (const { flags, choices } of options) command.addOption(new Option(flags).choices(choices ?? []));
  for (const arg of args)
    command.addArgument(new Argument(`[${arg.name}${arg.isVariadic ? '...' : ''}]`).choices(arg.choices ?? []));
  for (const each of commands) command.addCommand(fromOutline(each));
  return command;
}

/** Undefined in a checkout. */
export function readPrebuiltOutline(): Command | undefined {
  const path = join(import.meta.dirname, '..', '..', '..', PREBUILT_OUTLINE);
  return existsSync(path) ? fromOutline(JSON.parse(readFileSync(path, 'utf8')) as Outline) : undefined;
}
