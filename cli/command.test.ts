import { expect, test } from 'vitest';
import { buildProgram } from './command.ts';

const commands = buildProgram()
  .commands.flatMap((command) => [command, ...command.commands])
  .map((command) => [command.name(), command] as const);

test.each(commands)('%s has a description for itself and for every argument and option', (_, command) => {
  expect(command.description()).not.toBe('');
  const undescribed = [...command.registeredArguments, ...command.options].filter(({ description }) => !description);
  expect(undescribed.map((item) => item.name())).toEqual([]);
});
