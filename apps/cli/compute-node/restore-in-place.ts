/** `holdfast vm restore --in-place` and `holdfast vm undo-restore`. */
import type { Command } from 'commander';
import type { RestoreCommandName } from '../../../core/compute-node/commands.ts';
import { formatUndoCommand } from '../../../core/compute-node/restore/earlier-disks.ts';
import { explainSecondRestore } from '../../../core/compute-node/restore/in-place.ts';
import { printable } from '../../../core/util/printable.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import type { AcceptedCommand } from '../../client/compute-node/commands.ts';
import { readVm } from '../../client/compute-node/read.ts';
import { waitForRecovery } from '../../client/compute-node/recovery.ts';
import { withCluster } from '../cluster.ts';
import { printWarnings } from '../output.ts';
import { parseVmName } from '../targets.ts';
import { listRestoreWarnings } from './recover.ts';
import {
  addRequestOptions,
  DEFAULT_TIMEOUT_SECONDS,
  type RequestFlags,
  readTimeoutSeconds,
  sendRequest,
} from './request.ts';

interface Waiting {
  flags: RequestFlags;
  timeoutSeconds: number;
}

const UNDO_HELP = `
It also cancels a restore that is under way or has failed. The restored disks are kept if the guest may have used them.
After a rebuild, it does what holdfast vm abort does.

Examples:
  holdfast vm undo-restore db`;

export function addUndoRestoreCommand(parent: Command): void {
  const command = parent
    .command('undo-restore')
    .description('Returns a VM to the disks that it had before its latest restore in place.')
    .argument('<name>', 'name of the ComputeNode');
  addRequestOptions(command, `${DEFAULT_TIMEOUT_SECONDS}s`)
    .addHelpText('after', UNDO_HELP)
    .action((name: string, flags: RequestFlags) => runUndo(parseVmName(name), flags));
}

async function runUndo(name: string, flags: RequestFlags): Promise<void> {
  const timeoutSeconds = readTimeoutSeconds(flags) ?? DEFAULT_TIMEOUT_SECONDS;
  await withCluster(flags, async (client, namespace) => {
    const vm = await readVm(client, { namespace, name });
    const command = await sendRequest(flags, vm, 'undoRestore', { reason: flags.reason });
    process.stdout.write(`computenode/${name} undo requested\n`);
    if (!flags.wait) return;
    const { status } = await follow(client, vm, command, timeoutSeconds);
    process.stdout.write(
      `computenode/${name} has ${status?.recovery?.cause === 'Rebuild' ? 'its previous image' : 'the disks from before the restore'}, and is ${status?.phase}\n`,
    );
  });
}

export async function restoreInPlace(
  client: KubernetesClient,
  vm: ComputeNode,
  backup: string,
  { flags, timeoutSeconds }: Waiting,
): Promise<void> {
  const name = `computenode/${vm.metadata.name}`;
  const command = await sendRequest(flags, vm, 'restore', { backup, reason: flags.reason });
  process.stdout.write(`${name} restore requested\n`);
  const overtaken = explainSecondRestore(vm);
  if (overtaken !== undefined) printWarnings([printable(overtaken)]);
  if (!flags.wait) return;
  const restored = await follow(client, vm, command, timeoutSeconds);
  process.stdout.write(`${name} restored from ${backup}, and is ${restored.status?.phase}\n`);
  process.stdout.write(`To return to its earlier disks, run: ${formatUndoCommand(vm)}\n`);
  printWarnings(listRestoreWarnings(restored));
}

function follow(
  client: KubernetesClient,
  vm: ComputeNode,
  command: AcceptedCommand<RestoreCommandName>,
  timeoutSeconds: number,
): Promise<ComputeNode> {
  return waitForRecovery(client, vm, command, {
    failure: `computenode/${vm.metadata.name} did not return to ${command.name === 'restore' ? 'the backup' : 'its earlier disks'}`,
    timeoutSeconds,
    onProgress: (message) => process.stdout.write(`  ${message}\n`),
  });
}
