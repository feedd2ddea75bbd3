/** The VM demo: boot a ComputeNode, write to its disk, stop it, start it and read the file back. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { stripVTControlCharacters } from 'node:util';
import { stringify } from 'yaml';
import { childEnvironment } from '../child-environment.ts';
import { quoteShellArg, writeEnvironmentFile } from '../environment.ts';
import { run } from '../run.ts';
import type { Devstack } from '../stack.ts';
import { GuestVm, guestManifest } from '../vm/guest-vm.ts';
import { createCommandRunner } from './environment.ts';

const NAME = 'db';
const CLI = join(import.meta.dirname, '..', '..', 'cli', 'main.ts');

/** @throws Error if the restarted guest does not have the file. */
export async function runVmDemo(stack: Devstack, isUnattended: boolean): Promise<void> {
  const vm = await createVm(stack);
  const firstBoot = await vm.waitForBoot();
  await holdfast(stack, ['get', 'computenodes']);
  const note = `written at ${new Date().toISOString()}`;
  await holdfast(stack, ['vm', 'console', NAME], `echo ${note} >/data/note`);
  await holdfast(stack, ['vm', 'stop', NAME]);
  await holdfast(stack, ['get', 'computenodes']);
  await holdfast(stack, ['vm', 'start', NAME]);
  await vm.waitForBoot(firstBoot);
  await holdfast(stack, ['get', 'computenodes']);
  const output = await holdfast(stack, ['vm', 'console', NAME], 'cat /data/note');
  if (!output.includes(note)) throw new Error('the guest did not print the file that it wrote');
  console.log('\nThe file survived the stop and start.\n');
  if (!isUnattended) await waitForUser(stack);
}

async function createVm(stack: Devstack): Promise<GuestVm> {
  const path = join(stack.dir, `${NAME}.yaml`);
  const manifest = stringify(guestManifest(NAME));
  await writeFile(path, manifest);
  console.log(`\n$ cat ${quoteShellArg(path)}\n${manifest.trimEnd()}`);
  const runCommand = createCommandRunner(stack);
  await runCommand('kubectl', 'apply', '-f', path);
  await runCommand('kubectl', 'wait', `computenode/${NAME}`, '--for=condition=Ready', '--timeout=3m');
  return new GuestVm(stack, NAME);
}

/** Prints the command and its output, and returns the output. */
async function holdfast(stack: Devstack, args: readonly string[], inputLine?: string): Promise<string> {
  const pipe = inputLine === undefined ? '' : `echo ${quoteShellArg(inputLine)} | `;
  console.log(`\n$ ${pipe}holdfast ${args.join(' ')}`);
  const options = { env: childEnvironment(stack.env), input: inputLine && `${inputLine}\n` };
  // The guest's shell asks for the cursor position, which the user's terminal would answer.
  const output = stripVTControlCharacters(await run(process.execPath, ['--', CLI, ...args], options));
  console.log(output.trimEnd());
  return output;
}

async function waitForUser({ dir, env }: Devstack): Promise<void> {
  const envFile = join(dir, 'env');
  writeEnvironmentFile(envFile, env);
  console.log(`The VM is still running. Open its console from another terminal, as root:
  . ${quoteShellArg(envFile)}
  npm run -s holdfast -- vm console ${NAME}
Workflow history: ${env.TEMPORAL_UI}
Press Enter to stop everything.`);
  await createInterface(process.stdin)[Symbol.asyncIterator]().next();
}
