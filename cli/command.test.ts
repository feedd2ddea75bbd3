import { expect, test } from 'vitest';
import { run } from '../devstack/run.ts';
import { buildProgram } from './command.ts';

const commands = (await buildProgram()).commands
  .flatMap((command) => [command, ...command.commands])
  .map((command) => [command.name(), command] as const);

test.each(commands)('%s has a description for itself and for every argument and option', (_, command) => {
  expect(command.description()).not.toBe('');
  const undescribed = [...command.registeredArguments, ...command.options].filter(({ description }) => !description);
  expect(undescribed.map((item) => item.name())).toEqual([]);
});

test('no command loads a client before it runs, because every start would pay for that', async () => {
  const printModules = `
    import { registerHooks } from 'node:module';
    registerHooks({ resolve(specifier, context, next) { console.log(specifier); return next(specifier, context); } });`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(printModules)}`;
  const modules = (await run(process.execPath, [preload, `${import.meta.dirname}/main.ts`, '--version'])).split('\n');
  expect(modules).toContain('commander');
  expect(modules.filter((name) => /@temporalio|@kubernetes|undici/.test(name))).toEqual([]);
});
