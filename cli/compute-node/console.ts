/** `holdfast vm console`: attaches to the serial port of a VM. */
import type { Command } from 'commander';
import { findConsolePod } from '../../client/compute-node/console-pod.ts';
import { readVm } from '../../client/compute-node/read.ts';
import { CONSOLE_EXEC, CONSOLE_LOG_EXEC } from '../../core/compute-node/pod/console.ts';
import { loadKubeConfig, type NamespaceFlags, withCluster } from '../cluster.ts';
import { addClusterOptions, addNamespaceOption, type ClusterFlags } from '../options.ts';
import { parseVmName } from '../targets.ts';
import { attach, printOutput } from './exec.ts';

interface ConsoleFlags extends NamespaceFlags {
  log?: boolean;
  clusterKubeconfig?: string;
  clusterContext?: string;
}

const HELP_FOOTER = `
You need the verbs get on pods, and get and create on pods/exec, in the cluster that runs the VM.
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
    .option('--cluster-context <name>', 'kubeconfig context of the cluster that runs the VM, if that is another one')
    .option('--cluster-kubeconfig <file>', 'kubeconfig file for that cluster (default: the same as --kubeconfig)')
    .addHelpText('after', HELP_FOOTER);
  addClusterOptions(addNamespaceOption(command)).action((name: string, flags: ConsoleFlags) =>
    openConsole(parseVmName(name), flags),
  );
}

async function openConsole(name: string, flags: ConsoleFlags): Promise<void> {
  const vm = await withCluster(flags, (client, namespace) => readVm(client, { namespace, name }));
  const cluster = vmClusterFlags(flags);
  const pod = await withCluster(cluster, (client) => findConsolePod(client, vm));
  const config = await loadKubeConfig(cluster);
  if (flags.log) await printOutput({ config, pod, ...CONSOLE_LOG_EXEC });
  else await attach({ config, pod, ...CONSOLE_EXEC }, `Connected to ${name}. Press Ctrl-] to disconnect.`);
}

/** `--context` names a context of `--kubeconfig`, so it does not apply to another file. */
const vmClusterFlags = ({ kubeconfig, context, clusterKubeconfig, clusterContext }: ConsoleFlags): ClusterFlags =>
  clusterKubeconfig === undefined
    ? { kubeconfig, context: clusterContext ?? context }
    : { kubeconfig: clusterKubeconfig, context: clusterContext };
