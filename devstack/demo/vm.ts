/** The VM demo: boot a ComputeNode, write to its disk, stop it, start it and read the file back. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { stringify } from 'yaml';
import { quoteShellArg, writeEnvironmentFile } from '../environment.ts';
import type { Devstack } from '../stack.ts';
import { GuestVm, guestManifest } from '../vm/guest-vm.ts';
import { createCommandRunner, runHoldfast } from './environment.ts';

const NAME = 'db';

/** @throws Error if the restarted guest does not have the file. */
export async function runVmDemo(stack: Devstack, isUnattended: boolean): Promise<void> {
  const vm = await createVm(stack);
  const firstBoot = await vm.waitForBoot();
  await runHoldfast(stack, ['get', 'computenodes']);
  const note = `written at ${new Date().toISOString()}`;
  await runHoldfast(stack, ['vm', 'console', NAME], `echo ${note} >/data/note`);
  await runHoldfast(stack, ['vm', 'stop', NAME]);
  await runHoldfast(stack, ['get', 'computenodes']);
  await runHoldfast(stack, ['vm', 'start', NAME]);
  await vm.waitForBoot(firstBoot);
  await runHoldfast(stack, ['get', 'computenodes']);
  const output = await runHoldfast(stack, ['vm', 'console', NAME], 'cat /data/note');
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
