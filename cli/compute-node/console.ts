/** `holdfast vm console`: attaches to the serial port of a VM. */
import type { Command } from 'commander';
import { CONSOLE_EXEC, CONSOLE_LOG_EXEC } from '../../core/compute-node/pod/console.ts';
import { parseVmName } from '../targets.ts';
import { attach, printOutput } from './attach.ts';
import { addVmPodOptions, loadVm, openVmSession, PERMISSIONS_HELP, type VmPodFlags } from './vm-pod.ts';

interface ConsoleFlags extends VmPodFlags {
  log?: boolean;
}

const HELP_FOOTER = `
${PERMISSIONS_HELP}
With piped input, the command ends when the input has ended and the guest has been silent for 2 seconds.

Examples:
  holdfast vm console db-1
  holdfast vm console db-1 --log
  holdfast vm console db-1 --cluster-context east-2`;

export function addConsoleCommand(parent: Command): void {
  const command = parent
    .command('console')
    .description('Connects the terminal to the serial port of a VM. Ctrl-] disconnects.')
    .argument('<name>', 'name of the ComputeNode')
    .option('--log', 'print the recent serial output and exit')
    .addHelpText('after', HELP_FOOTER);
  addVmPodOptions(command).action((name: string, flags: ConsoleFlags) => openConsole(parseVmName(name), flags));
}

async function openConsole(name: string, flags: ConsoleFlags): Promise<void> {
  const command = flags.log ? { ...CONSOLE_LOG_EXEC, stdin: false } : { ...CONSOLE_EXEC, stdin: true };
  const onStderr = (data: Buffer): void => void process.stderr.write(data);
  const session = await openVmSession(await loadVm(name, flags), flags, { ...command, onStderr });
  if (flags.log) await printOutput(session);
  else await attach(session, `Connected to ${name}. Press Ctrl-] to disconnect.`);
}
