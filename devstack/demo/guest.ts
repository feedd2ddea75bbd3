/** What the VM demos share: they create the test guest with kubectl, and leave it running for the user. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { quoteShellArg, writeEnvironmentFile } from '../environment.ts';
import type { Devstack } from '../stack.ts';
import { GuestVm, guestManifest } from '../vm/guest-vm.ts';
import { createCommandRunner } from './environment.ts';

export const VM_NAME = 'db';

export async function createVm(stack: Devstack, spec?: object): Promise<GuestVm> {
  const path = join(stack.dir, `${VM_NAME}.yaml`);
  const manifest = stringify(guestManifest(VM_NAME, spec));
  await writeFile(path, manifest);
  console.log(`\n$ cat ${quoteShellArg(path)}\n${manifest.trimEnd()}`);
  const runCommand = createCommandRunner(stack);
  await runCommand('kubectl', 'apply', '-f', path);
  await runCommand('kubectl', 'wait', `computenode/${VM_NAME}`, '--for=condition=Ready', '--timeout=3m');
  return new GuestVm(stack, VM_NAME);
}

/** `action` says what the subcommand of `holdfast vm` does. */
export function printNextStep({ dir, env }: Devstack, action: string, subcommand: string): void {
  const envFile = join(dir, 'env');
  writeEnvironmentFile(envFile, env);
  console.log(`The VM is still running. ${action} in the dashboard, or from another terminal, as root:
  . ${quoteShellArg(envFile)}
  npm run -s holdfast -- vm ${subcommand} ${VM_NAME}
Workflow history: ${env.TEMPORAL_UI}`);
}
