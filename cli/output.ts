/** The `-o` option: prints the output of a command as a table, JSON or YAML. */
import type { Command } from 'commander';
import { toYaml } from '../client/yaml.ts';
import { UserFacingError } from '../core/errors.ts';

export const FORMATS = ['table', 'json', 'yaml'] as const;
export type Format = (typeof FORMATS)[number];

export interface OutputFlags {
  output: string;
}

/** `text` is printed for `-o table`, and `data` for JSON and YAML. */
export interface CliOutput {
  text: string;
  data: unknown;
}

export const addOutputOption = (command: Command): Command =>
  command.option('-o, --output <format>', `output format: ${FORMATS.join(', ')}`, 'table');

/** @throws UserFacingError with exit code 2 if the format is unknown. */
export function readFormat({ output }: OutputFlags): Format {
  const format = FORMATS.find((each) => each === output);
  if (format !== undefined) return format;
  throw new UserFacingError(`-o ${output}: must be ${FORMATS.join(', ')}`, { exitCode: 2 });
}

/** If `data` is null, returns the text regardless of the format. */
export function formatOutput({ text, data }: CliOutput, format: Format): string {
  switch (data === null ? 'table' : format) {
    case 'json':
      return `${JSON.stringify(data, null, 2)}\n`;
    case 'yaml':
      return toYaml(data);
    case 'table':
      return `${text}\n`;
  }
}

export function printWarnings(warnings: readonly string[]): void {
  for (const warning of warnings) process.stderr.write(`holdfast: warning: ${warning}\n`);
}
